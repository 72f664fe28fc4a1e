/** A register's operations, round by round. Each test is a transcript: what was asked, and what was answered. */
import { describe, expect, it } from "vitest";
import { Writer } from "../../src/base/bytes.js";
import { stampAt } from "../../src/base/hlc.js";
import type { Condition } from "../../src/consensus/conditions.js";
import { READ, WRITE } from "../../src/consensus/functions.js";
import type { Answer } from "../../src/consensus/operation.js";
import { latest, receiptsLeaving } from "../../src/consensus/past.js";
import { countOf, fromJournal, type Receipt } from "../../src/consensus/receipts.js";
import {
  encodeRegister,
  NO_REGISTER,
  reapableAtMs,
  receiveRegister,
  type Register,
} from "../../src/consensus/register.js";
import type { Attempt } from "../../src/consensus/retries.js";
import { Round } from "../../src/consensus/round.js";
import { testPrimitives as primitives } from "../primitives.js";

const MINUTE = 60_000;

/** One key at its proposer. Its state has room for three receipts, and passes through its bytes after each round. */
class Key {
  register: Register = NO_REGISTER;
  nowMs = 1_700_000_000_000;
  term = 1;
  #n = 0;

  /** Without a journal, the receipts that leave the state are given up, as in the states that release 0.2 has stored. */
  constructor(readonly journal?: Receipt[]) {}

  round(...attempts: Attempt[]): string[] {
    const { nowMs, register: before } = this;
    const round = new Round(before, {
      wallMs: nowMs,
      monotonicMs: 0,
      earliestMs: nowMs,
      latestMs: nowMs,
      stamp: stampAt(nowMs),
      receiptsMax: 3,
      primitives,
      nextBallot: () => ({ epoch: 1, round: this.term, n: ++this.#n }),
      isBaseChosen: before.ballot.round === this.term,
      searched: () => ({ receipts: this.journal ?? [], isComplete: true }),
    });
    const answers = attempts.map((attempt) => textOf(round.apply(attempt)));
    const writer = new Writer(primitives.text);
    encodeRegister(writer, round.proposal);
    this.register = receiveRegister(primitives.text, writer.take());
    this.journal?.push(...receiptsLeaving(before, this.register).map(fromJournal));
    const { spans, dropped } = this.register;
    if (this.journal === undefined && spans.length > 0)
      this.register = { ...this.register, spans: [], dropped: spans.reduce(latest, dropped) };
    return answers;
  }

  /** Other clients write the key, each in a round of its own. */
  busy(writes: number): void {
    for (let i = 0; i < writes; i++) this.round(put(1_000 + this.#n));
  }
}

function textOf(answer: Answer): string {
  if (answer.kind === "done") return `version ${answer.ballot.n}`;
  if (answer.kind === "refused") return answer.failure.code;
  return answer.seen.content.value === undefined ? "absent" : `has version ${answer.seen.content.version.n}`;
}

const read: Attempt = { operation: { function: READ, argument: undefined }, isRetry: false, beganAtMs: 0 };
const ifAbsent = { noneMatch: "any" } as const;
const ifVersion = (n: number) => ({ match: [{ epoch: 1, round: 1, n }] });

function put(client: number, condition: Partial<Condition> = {}, expiresAtMs?: number): Attempt {
  return write(client, condition, { bytes: Uint8Array.of(client), contentType: "", expiresAtMs, writer: undefined });
}

function write(client: number, condition: Partial<Condition> = {}, value?: Register["content"]["value"]): Attempt {
  const argument = { condition: { match: undefined, noneMatch: undefined, ...condition }, value };
  return {
    operation: { function: WRITE, argument, name: { id: BigInt(client), check: 7 } },
    isRetry: false,
    beganAtMs: 0,
  };
}

const remove = (client: number): Attempt => write(client);
const retry = (attempt: Attempt, ageMs = 100): Attempt => ({ ...attempt, isRetry: true, beganAtMs: -ageMs });

describe("a round", () => {
  it("I511: refuses only the operations whose function throws", () => {
    const running = (client: number, apply: () => unknown): Attempt => {
      const attempt = put(client);
      return { ...attempt, operation: { ...attempt.operation, function: { ...WRITE, apply } as typeof WRITE } };
    };
    const tooLong = running(2, () => "x".repeat(2 ** 40));
    const mistaken = running(3, () => JSON.parse(""));
    expect(new Key().round(put(1), tooLong, mistaken, read, put(4))).toEqual([
      "version 1",
      "too-large",
      "unpatchable",
      "has version 1",
      "version 5",
    ]);
  });

  it("I351: applies its operations in order, each with a version of its own", () => {
    const key = new Key();
    expect(
      key.round(read, put(1, ifAbsent), put(2, ifAbsent), put(3, ifVersion(2)), put(4, ifVersion(2)), read),
    ).toEqual(["absent", "version 2", "exists", "version 4", "condition-failed", "has version 4"]);
  });

  it("I346: gives the state a new ballot and keeps its version if it only reads", () => {
    const key = new Key();
    key.round(put(1));
    key.round(read);
    expect(key.register).toMatchObject({ ballot: { n: 2 }, content: { version: { n: 1 } } });
  });

  it("I347: deletes an expired value, so that a proposer with a slower clock does not show it again", () => {
    const key = new Key();
    key.round(put(1, {}, key.nowMs + 1_000));
    key.nowMs += 1_000;
    expect(key.round(read)).toEqual(["absent"]);
    key.nowMs -= 500;
    expect(key.round(read, put(2, ifVersion(1)))).toEqual(["absent", "condition-failed"]);
  });
});

describe("I348: a retry", () => {
  it("is not told that its condition has failed because of its own write", () => {
    const key = new Key();
    const create = put(1, ifAbsent);
    expect(key.round(create, retry(create))).toEqual(["version 1", "version 1"]);
    expect(key.round(remove(2), retry(create), read)).toEqual(["version 3", "version 1", "absent"]);
  });

  it("keeps its receipt however many others are refused", () => {
    const key = new Key([]);
    key.round(put(1, ifAbsent));
    for (let client = 2; client < 50; client++) expect(key.round(retry(put(client, ifAbsent)))).toEqual(["exists"]);
    expect(key.round(retry(put(1, ifAbsent)))).toEqual(["version 1"]);
  });

  it("is refused if its id belongs to another write", () => {
    const key = new Key();
    const { operation } = put(1);
    key.round(put(1));
    expect(key.round({ ...retry(put(1)), operation: { ...operation, name: { id: 1n, check: 8 } } })).toEqual([
      "idempotency-mismatch",
    ]);
  });

  it("is unknown if its receipt may have been dropped, and runs if that was long before it began", () => {
    const key = new Key();
    key.round(put(1, ifAbsent));
    key.busy(3);
    expect(key.round(retry(put(1, ifAbsent)), retry(put(2)))).toEqual(["outcome-unknown", "outcome-unknown"]);
    key.nowMs += 2 * MINUTE;
    expect(key.round(retry(put(2), 2 * MINUTE), retry(put(3), 5_000))).toEqual(["outcome-unknown", "version 8"]);
  });

  it("is settled without a clock if it names a version that is newer than the dropped receipts", () => {
    const key = new Key();
    key.busy(10);
    expect(key.round(retry(put(1, ifVersion(7))), retry(put(2, ifVersion(8))), retry(put(3, ifVersion(10))))).toEqual([
      "outcome-unknown",
      "condition-failed",
      "version 13",
    ]);
  });

  it("is what a first attempt becomes that has waited long", () => {
    const key = new Key();
    key.round(retry(put(1)));
    key.busy(3);
    expect(key.round({ ...put(1), beganAtMs: -3_000 }, put(2))).toEqual(["outcome-unknown", "version 6"]);
  });
});

describe("I349: a first attempt that arrives after its retry", () => {
  it("does not create a key that the retry found taken", () => {
    const key = new Key();
    expect(key.round(put(1), retry(put(2, ifAbsent)), remove(3))).toEqual(["version 1", "exists", "version 3"]);
    expect(key.round(put(2, ifAbsent), read)).toEqual(["exists", "absent"]);
  });

  it("does not delete what was written after the retry found nothing", () => {
    const key = new Key();
    key.round(retry(remove(1)), put(2));
    expect(key.round(remove(1), read)).toEqual(["version 1", "has version 2"]);
  });
});

describe("receipts", () => {
  it("keep the retry of a delete that has found nothing from deleting a later value", () => {
    const key = new Key();
    key.round(remove(1), put(2));
    expect(key.round(retry(remove(1)), read)).toEqual(["version 1", "has version 2"]);
  });

  it("end after their time, and a tombstone stays until then", () => {
    const key = new Key();
    key.round(put(1), remove(2));
    expect(reapableAtMs(key.register)).toBeGreaterThan(key.nowMs + 10 * MINUTE);
    key.nowMs += 12 * MINUTE;
    expect(key.round(retry(put(3), 10 * MINUTE))).toEqual(["version 3"]);
    expect(countOf(key.register.receipts)).toBe(1);
    expect(key.round(retry(put(4), 10 * MINUTE))).toEqual(["version 4"]);
  });
});

describe("with a journal", () => {
  it("I595: each receipt and refusal is either there or in the state, and answers all further attempts", () => {
    const key = new Key([]);
    const writes = Array.from({ length: 40 }, (_, n) => put(n, n % 3 === 1 ? ifAbsent : {}));
    const answers = writes.flatMap((each, n) => {
      key.term = 1 + Math.floor(n / 7);
      return key.round(retry(each));
    });
    const { receipts, refusals, dropped } = key.register;
    expect([countOf(receipts) + countOf(refusals), dropped]).toEqual([40 - (key.journal?.length ?? 0), undefined]);
    expect(key.journal?.length).toBeGreaterThan(33);
    key.round(remove(100));
    expect(key.round(...writes, read)).toEqual([...answers, "absent"]);
  });

  it("I596: the first round of a term drops no receipt, and adds none to a crowded state", () => {
    const key = new Key([]);
    for (; key.term <= 8; key.term++) key.round(...Array.from({ length: 64 }, (_, n) => put(key.term * 64 + n)));
    expect([...key.round(put(1)), countOf(key.register.receipts)]).toEqual(["overloaded", 512]);
    expect([...key.round(put(1)), countOf(key.register.receipts)]).toEqual(["version 514", 2]);
  });

  it("I597: a receipt does not count that has gone with the key's bucket in the same term", () => {
    const key = new Key([]);
    key.round(put(1));
    key.busy(9);
    key.register = NO_REGISTER;
    key.busy(10);
    expect(key.round(retry(put(1)))).toEqual(["version 21"]);
  });

  it("a term leaves the state with its receipts' time, and old receipts do not go to the journal", () => {
    const key = new Key([]);
    key.busy(10);
    key.journal?.splice(0);
    key.nowMs += 12 * MINUTE;
    key.busy(1);
    expect([key.register.spans, key.journal]).toEqual([[], []]);
    expect(key.round(retry(put(1), 10 * MINUTE))).toEqual(["version 12"]);
  });

  it("I348: a retry is unknown if the state has had no room for its term", () => {
    const key = new Key([]);
    key.round(put(1));
    for (; key.term < 300; key.term++) key.busy(2);
    expect([key.register.spans.length, ...key.round(retry(put(1)))]).toEqual([256, "outcome-unknown"]);
  });
});
