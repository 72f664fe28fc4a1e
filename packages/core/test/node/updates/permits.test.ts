/** One member at a time writes a partition's documents, however the messages overtake each other (I912). */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Permits, type RoundPermit } from "../../../src/node/updates/functions/permits.js";
import { count } from "../../counts.js";

const NAMES = ["a", "b", "c"];

/** Members whose messages and rounds end only when the test says so. `owners`: those that each member knows. */
function members(owners: (name: string) => readonly string[] = () => NAMES) {
  const steps: (() => void)[] = [];
  const timers = new Set<{ atMs: number; run: () => void }>();
  const state = { running: [] as string[], done: 0, asked: 0, overlaps: 0, down: new Set<string>() };
  /** `refusing` members answer with a failure. `unheard` ones are up, but seem down until they ask for a permit. */
  const faults = { refusing: new Set<string>(), unheard: new Set<string>() };
  const entries: RoundPermit[] = [];
  const abandoned = new Set<number>();
  const permitsOf = (self: string): Permits => {
    const placement = { epoch: 1, all: owners(self) };
    const ask = (name: string, message: never, _: number, done: (reply: object) => void): number => {
      const id = ++state.asked;
      const answer = (reply: object): void => void steps.push(() => abandoned.has(id) || done(reply));
      if (faults.refusing.has(name)) answer({ kind: "failed" });
      else if (!state.down.has(name)) steps.push(() => all.get(name)?.handle(message, self, answer));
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
      membership: {
        seemsAlive: (name: string) => !state.down.has(name) && !faults.unheard.has(name),
        heardFrom: (name: string) => faults.unheard.delete(name),
      },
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
  /** Begins a round that ends only when the test makes it leave. The list gets its permit when it runs. */
  const enter = (name: string, deadlineAtMs = 10_000): RoundPermit[] => {
    const granted: RoundPermit[] = [];
    all.get(name)?.enter({ key: { partition: 0 }, deadlineAtMs } as never, (entry) => granted.push(entry));
    return granted;
  };
  const fire = (ms: number): void => {
    for (const timer of [...timers]) if (timer.atMs === ms && timers.delete(timer)) timer.run();
  };
  return { state, faults, entries, timers, write, enter, fire, step, settle };
}

test.each([
  ["agree on the owners", () => NAMES],
  ["have missed a new owner", (name: string) => (name === "c" ? NAMES : ["a", "b"])],
])("rounds of two members never overlap, and all of them run, if members %s", async (_, owners) => {
  const moves = fc.array(fc.oneof(fc.constantFrom(...NAMES), fc.nat(20), fc.nat(20)), { size: "medium" });
  await fc.assert(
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

test("a member that was passed over has given no permit, however many rounds run without it", () => {
  const { state, entries, write, settle } = members();
  state.down.add("a");
  for (let round = 0; round < 2; round++) {
    write("b");
    settle();
  }
  expect(entries.map(({ isAlone }) => isAlone)).toEqual([false, false]);
});

test("a failure is no permit, and its member is asked again for the next round", () => {
  const { faults, entries, write, settle } = members();
  faults.refusing.add("a");
  write("b");
  settle();
  faults.refusing.clear();
  write("b");
  settle();
  expect(entries.map(({ isAlone }) => isAlone)).toEqual([false, true]);
});

test("a member that seems down is not passed over after it has asked for a permit", () => {
  const { faults, enter, settle } = members();
  faults.unheard.add("a");
  const first = enter("a");
  settle();
  const second = enter("b");
  settle();
  expect([first.length, second.length]).toEqual([1, 0]);
});

test("a member whose question has failed is not passed over after it has asked for a permit", () => {
  const { faults, enter, step, settle } = members();
  faults.refusing.add("a");
  const second = enter("b");
  step();
  faults.refusing.clear();
  const first = enter("a");
  settle();
  expect(first.length + second.length).toBe(1);
});

test("a permit waits until the last write has reached all owners, or for a short time, and does so each time", () => {
  const { enter, fire, settle } = members();
  for (const isSpread of [false, true]) {
    const first = enter("a");
    settle();
    const spread = first[0]?.spread();
    first[0]?.leave();
    const second = enter("b");
    settle();
    expect(second).toHaveLength(0);
    if (isSpread) spread?.();
    else fire(250);
    settle();
    expect(second).toHaveLength(1);
    if (!isSpread) spread?.();
    second[0]?.leave();
  }
});

test("a permit that arrives after its member has been given it back does not count", () => {
  const { enter, fire, step, settle } = members(() => ["a", "b"]);
  const impatient = enter("a", 100);
  fire(50);
  impatient[0]?.leave();
  // The first question reaches b, whose answer is then overtaken by its own question.
  step();
  const second = enter("b");
  step(1);
  settle();
  const third = enter("a");
  settle();
  expect([second.length, third.length]).toEqual([1, 0]);
});

test("a member that has taken a permit is waited for while it is up, although it is no owner here", () => {
  const { enter, fire, settle } = members((name) => (name === "c" ? NAMES : ["a", "b"]));
  const first = enter("c");
  settle();
  const second = enter("a");
  settle();
  fire(1_000);
  settle();
  expect([first.length, second.length]).toEqual([1, 0]);
});

test("a member that is asked for a permit begins no further round before it has given it", () => {
  const { enter, settle } = members();
  for (let round = 0; round < 3; round++) {
    const earlier = enter("a");
    settle();
    earlier[0]?.leave();
  }
  const running = enter("a");
  const other = enter("b");
  settle();
  const next = enter("a");
  settle();
  expect(next).toHaveLength(0);
  running[0]?.leave();
  settle();
  expect([other.length, next.length]).toEqual([1, 0]);
});
