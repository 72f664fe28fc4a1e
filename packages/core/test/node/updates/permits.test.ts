/** One member at a time writes a partition's documents, however the messages overtake each other (I912). */
import fc from "fast-check";
import { expect, test } from "vitest";
import { Permits, type RoundPermit } from "../../../src/node/updates/functions/permits.js";
import { count } from "../../counts.js";

const NAMES = ["a", "b", "c"];

/** Members whose messages and rounds end only when the test says so. `owners`: those that each member knows. */
function members(owners: (name: string) => readonly string[] = () => NAMES) {
  const steps: (() => void)[] = [];
  const timers = new Set<{ atMs: number; run: () => void }>();
  const state = { running: [] as string[], done: 0, asked: 0, overlaps: 0, down: new Set<string>() };
  const entries: RoundPermit[] = [];
  const abandoned = new Set<number>();
  const permitsOf = (self: string): Permits => {
    const placement = { epoch: 1, all: owners(self) };
    const ask = (name: string, message: never, _: number, done: (reply: object) => void): number => {
      const id = ++state.asked;
      const answer = (reply: object): void => void steps.push(() => abandoned.has(id) || done(reply));
      if (!state.down.has(name)) steps.push(() => all.get(name)?.handle(message, self, answer));
      return id;
    };
    const at = (atMs: number, run: () => void) => {
      const timer = { atMs, run };
      timers.add(timer);
      return { cancel: () => timers.delete(timer) };
    };
    return new Permits({
      self,
      clock: { monotonicMs: () => 0 },
      deadlines: { at },
      placements: { of: () => placement },
      peers: { ask, abandon: (id: number) => abandoned.add(id) },
      membership: { seemsAlive: (name: string) => !state.down.has(name), heardFrom: () => {} },
      releases: { protocolOf: () => 4 },
      slowMembers: { isSilent: () => false, of: () => ({ heardFrom: () => {} }), whenSilent: () => () => {} },
    } as never);
  };
  const all = new Map(NAMES.map((name) => [name, permitsOf(name)]));
  const write = (name: string): void =>
    all.get(name)?.enter({ key: { partition: 0 }, deadlineAtMs: 1_000 } as never, (entry) => {
      if (state.running.some((other) => other !== name)) state.overlaps++;
      state.running.push(name);
      entries.push(entry);
      steps.push(() => {
        state.running.splice(state.running.indexOf(name), 1);
        state.done++;
        entry.leave();
      });
    });
  const step = (pick = 0): void => steps.splice(pick % Math.max(1, steps.length), 1)[0]?.();
  const settle = (): void => {
    for (let left = 10_000; steps.length > 0 && left > 0; left--) step();
  };
  return { state, entries, timers, write, step, settle };
}

test.each([
  ["agree on the owners", () => NAMES],
  ["have missed a new owner", (name: string) => (name === "c" ? NAMES : ["a", "b"])],
])("rounds of two members never overlap, and all of them run, if members %s", (_, owners) => {
  const moves = fc.array(fc.oneof(fc.constantFrom(...NAMES), fc.nat(20), fc.nat(20)), { size: "medium" });
  fc.assert(
    fc.property(moves, (list) => {
      const { state, write, step, settle } = members(owners);
      for (const move of list) {
        if (typeof move === "string") write(move);
        else step(move);
      }
      settle();
      expect(state).toMatchObject({ overlaps: 0, done: list.filter((move) => typeof move === "string").length });
    }),
    { numRuns: count(500, 50_000) },
  );
});

test("a member that has the permits writes at once, without a message", () => {
  const { state, write, settle } = members();
  write("a");
  settle();
  write("a");
  expect(state).toMatchObject({ asked: 2, running: ["a"] });
});

test("a member that is down is passed over, and is asked again when it returns", () => {
  const { state, entries, timers, write, settle } = members();
  state.down.add("a");
  write("b");
  settle();
  state.down.clear();
  write("b");
  for (const { atMs, run } of [...timers]) if (atMs === 1_000) run();
  settle();
  expect(entries.map(({ isAlone }) => isAlone)).toEqual([false, true]);
});

test("a round waits for half of its time at most", () => {
  const { state, entries, timers, write } = members();
  write("a");
  for (const { atMs, run } of [...timers]) if (atMs === 500) run();
  expect([state.running, entries[0]?.isAlone]).toEqual([["a"], false]);
});
