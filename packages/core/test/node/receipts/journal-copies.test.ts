/** A send reports success only when the member has every deduplication record that existed when it was called (I590). */
import { expect, it } from "vitest";
import { Scope } from "../../../src/base/scope.js";
import { JournalCopies, type JournalCopiesOptions } from "../../../src/node/receipts/journal-copies.js";
import { Timeline } from "../timeline.js";

const PARTITION = 7;

/** Each record is one byte of the journal's newest chunk. */
function sender() {
  const timeline = new Timeline();
  const clock = {
    monotonicMs: () => timeline.nowMs,
    wallMs: () => timeline.nowMs,
    after: (delayMs, run) => timeline.after(delayMs, run),
  };
  const records = [1];
  const dot = {
    kind: "dot",
    changesIn: () => records.length,
    pagesOf: () => [],
    chunksOf: () => [{ atMs: 0, madeByMs: 0, entries: records }],
  };
  const unanswered: { entries: number[]; reply: (message: object) => void }[] = [];
  const scope = new Scope(clock);
  const copies = new JournalCopies({
    scope,
    journal: { clock, dot, volumes: [dot] },
    memberTable: { instanceOf: (name) => name },
    budget: { spend: (_kind, _bytes, done) => done() },
    peers: { askWithin: (_to, { pages }, _ms, reply) => unanswered.push({ entries: [...pages[0].entries], reply }) },
  } as unknown as JournalCopiesOptions);

  const results: Record<string, boolean> = {};
  const send = (caller: string, to = "n2") =>
    scope.start(copies.send(to, PARTITION), (isKept) => (results[caller] = isKept));
  /** Answers the oldest message, and returns its records. */
  const answer = (status = "durable") => {
    const message = unanswered.shift();
    message?.reply({ kind: "stored", status });
    return message?.entries;
  };
  return { records, results, send, answer };
}

it("callers share one copy while no record is added, and later callers need none", () => {
  const { results, send, answer } = sender();
  for (const caller of ["first", "second"]) send(caller);
  expect(results).toEqual({});
  expect(answer()).toEqual([1]);
  send("later");
  expect([answer(), results]).toEqual([undefined, { first: true, second: true, later: true }]);
});

it("a caller that arrives after a new record waits for a copy that has it", () => {
  const { records, results, send, answer } = sender();
  send("first");
  records.push(2);
  send("second");
  expect([answer(), results]).toEqual([[1], { first: true }]);
  expect([answer(), results]).toEqual([[1, 2], { first: true, second: true }]);
});

it("a record that was added during a copy is sent for the next caller", () => {
  const { records, send, answer } = sender();
  send("first");
  records.push(2);
  answer();
  send("second");
  expect(answer()).toEqual([1, 2]);
});

it("a refused copy fails all its callers, and the next caller sends it again", () => {
  const { results, send, answer } = sender();
  for (const caller of ["first", "second"]) send(caller);
  answer("refused");
  send("third");
  expect([answer(), results]).toEqual([[1], { first: false, second: false, third: true }]);
});

it("a copy to one member does not count for another", () => {
  const { send, answer } = sender();
  send("first", "n2");
  answer();
  send("second", "n3");
  expect(answer()).toEqual([1]);
});
