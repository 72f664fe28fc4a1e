/** Which members a start waits for before it counts as confirmed (I1152). */
import { expect, test } from "vitest";
import { Scope } from "../../../src/base/scope.js";
import { wait } from "../../../src/base/task.js";
import { CloneCheck } from "../../../src/node/boot/clone-check.js";
import type { StartAnswer } from "../../../src/wire/start-messages.js";
import { Timeline } from "../timeline.js";

test("a start waits again for a member that has come up after it could not be reached", () => {
  const timeline = new Timeline();
  const clock = { monotonicMs: () => timeline.nowMs, wallMs: () => 0, after: timeline.after.bind(timeline) };
  const asked = new Map<string, (answer: StartAnswer | undefined) => void>();
  const check = new CloneCheck(
    {
      clock,
      scope: new Scope(clock),
      others: () => ["n1", "n2"],
      addressOf: (name) => `${name}:7401`,
      isCaughtUp: () => true,
      ask: (name) => wait((done) => void asked.set(name, done)),
      onClaim: () => {},
      onOver: () => {},
    },
    true,
  );
  const answer = (name: string, said: StartAnswer | undefined) => asked.get(name)!(said);
  check.begin();
  for (const name of ["n1", "n2"]) answer(name, undefined);

  // Both come up. Only n1 knows of a later start, and n2 is quicker.
  for (const name of ["n1", "n2"]) check.heardFrom(name);
  check.ask();
  answer("n2", "fine");
  expect([check.isConfirmed, check.mayShareWith("n1")]).toEqual([false, false]);
  answer("n1", "later");
  expect(check.isConfirmed).toBe(false);
});
