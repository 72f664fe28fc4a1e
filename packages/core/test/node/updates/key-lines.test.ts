/** The order in which contending updates may read a register (I385). */
import { expect, test } from "vitest";
import { fail, ok, type Outcome } from "../../../src/base/failure.js";
import type { KeyId } from "../../../src/base/key-id.js";
import { KeyLines } from "../../../src/node/updates/key-lines.js";
import type { Clock } from "../../../src/ports/clock.js";
import type { Got } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import { Bank } from "../transactions/bank.js";
import { updateAtOnce } from "../transactions/updaters.js";

function line() {
  const timers = new Map<() => void, number>();
  const after: Clock["after"] = (ms, run) => (timers.set(run, ms), () => void timers.delete(run));
  const turns = new KeyLines({ after, monotonicMs: () => 1_000 } as Clock, testPrimitives);
  const answered: string[] = [];
  const key = { found: ok({ version: "1" } as Got) as Outcome<Got> };
  return {
    answered,
    key,
    timers,
    ask: (name: string, lostForMs: number, deadlineAtMs = 2_000) =>
      turns.update(
        { key: { hash: 7n } as KeyId, deadlineAtMs },
        lostForMs,
        (reply) => reply(key.found),
        () => answered.push(name),
      ),
    write: (from: string, to: string) => {
      key.found = ok({ version: to } as Got);
      turns.written(7n, ({ version }) => version === from);
    },
    lapse: () => [...timers].forEach(([run, ms]) => ms <= 100 && run()),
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
  expect(answered.splice(0)).toEqual(["a", "b", "loser", "too late"]);
  write("1", "2");
  // A second writer with the same version has lost, and ends no further turn.
  write("1", "2");
  expect(answered).toEqual(["old"]);
  for (const version of [2, 3, 4]) write(String(version), String(version + 1));
  ask("later", 0);
  expect([answered, timers.size]).toEqual([["old", "young", "new", "later"], 0]);
});

test("in a crowd, each client loses only before the line has begun", () => {
  const { attempts, successes } = updateAtOnce(new Bank(), 16, 4, () => 1);
  expect(attempts - successes).toBeLessThanOrEqual(16);
});

test("updates that do not write hold the others up only briefly, and a failed read not at all", () => {
  const { ask, lapse, answered, key } = line();
  for (let at = 0; at < 100; at++) ask("", 1);
  const counts = [1, 2].map(() => (lapse(), answered.length));
  key.found = fail("quorum-not-met", "");
  lapse();
  expect([...counts, answered.length]).toEqual([5, 21, 100]);
});
