/** The order in which contending updates may read a register (I385). */
import { expect, test } from "vitest";
import { fail, ok, type Outcome } from "../../../src/base/failure.js";
import type { KeyId } from "../../../src/base/key-id.js";
import { UpdateTurns } from "../../../src/node/requests/update-turns.js";
import type { Clock } from "../../../src/ports/clock.js";
import type { Got, PutCommand } from "../../../src/wire/messages.js";

function line() {
  const timers = new Set<() => void>();
  const after: Clock["after"] = (_, run) => (timers.add(run), () => void timers.delete(run));
  const turns = new UpdateTurns({ after, monotonicMs: () => 1_000 } as Clock);
  const answered: string[] = [];
  const key = { found: ok({ version: "1" } as Got) as Outcome<Got> };
  return {
    answered,
    key,
    timers,
    ask: (name: string, lostForMs: number, deadlineAtMs = 2_000) =>
      turns.read(
        { key: { hash: 7n } as KeyId, deadlineAtMs },
        lostForMs,
        (reply) => reply(key.found),
        () => answered.push(name),
      ),
    write: (from: string, to: string) => {
      key.found = ok({ version: to } as Got);
      turns.written(7n, { ifMatch: [from] } as unknown as PutCommand);
    },
    lapse: () => [...timers].forEach((run) => run()),
  };
}

test("nothing waits until an update has lost; then each write lets the oldest read", () => {
  const { ask, write, answered, timers } = line();
  ask("a", 0);
  ask("b", 0);
  ask("loser", 5);
  ask("new", 0);
  ask("young", 10);
  ask("old", 500);
  ask("too late", 900, 1_000);
  expect(answered.splice(0)).toEqual(["a", "b", "loser"]);
  write("1", "2");
  // A second writer with the same version has lost, and ends no further turn.
  write("1", "2");
  expect(answered).toEqual(["too late", "old"]);
  for (const version of [2, 3, 4]) write(String(version), String(version + 1));
  ask("later", 0);
  expect([answered, timers.size]).toEqual([["too late", "old", "young", "new", "later"], 0]);
});

test("updates that do not write hold the others up only briefly, and a failed read not at all", () => {
  const { ask, lapse, answered, key } = line();
  for (let at = 0; at < 100; at++) ask("", 1);
  const counts = [1, 2].map(() => (lapse(), answered.length));
  key.found = fail("quorum-not-met", "");
  lapse();
  expect([...counts, answered.length]).toEqual([5, 21, 100]);
});
