/** Tasks, and the scopes that own them (I930). */
import { expect, it } from "vitest";
import { Scope } from "../../src/base/scope.js";
import { all, first, noteFailure, Signal, sleep, wait, type Task } from "../../src/base/task.js";
import { Jobs } from "../../src/node/jobs.js";

class TestClock {
  nowMs = 0;
  readonly timers = new Set<{ atMs: number; run: () => void }>();
  monotonicMs = (): number => this.nowMs;
  wallMs = (): number => 1_000 + this.nowMs;

  after(delayMs: number, run: () => void): () => void {
    const timer = { atMs: this.nowMs + delayMs, run };
    this.timers.add(timer);
    return () => void this.timers.delete(timer);
  }

  pass(ms: number): void {
    for (const end = this.nowMs + ms; this.nowMs < end;) {
      this.nowMs++;
      for (const timer of this.timers) if (timer.atMs <= this.nowMs && this.timers.delete(timer)) timer.run();
    }
  }
}

function world() {
  const clock = new TestClock();
  const told = [] as string[];
  function* nap(ms: number): Task<number> {
    try {
      yield* sleep(clock, ms, `${ms} ms`);
      return ms;
    } finally {
      told.push(`${ms} at ${clock.nowMs}`);
    }
  }
  return { clock, told, nap, scope: new Scope(clock) };
}

it("does not overflow the stack with answers that come at once", () => {
  function* count(): Task<number> {
    let sum = 0;
    for (let step = 0; step < 100_000; step++) sum += yield* wait<number>((done) => done(1));
    return sum;
  }
  const results: number[] = [];
  world().scope.start(count(), (sum) => results.push(sum));
  expect(results).toEqual([100_000]);
});

it("runs a limited number of tasks at a time, and gives the results in their order", () => {
  const { clock, told, nap, scope } = world();
  scope.start(all([5, 1, 2].map(nap), 2), (results) => told.push(results.join()));
  scope.start(all([]), () => told.push("none"));
  clock.pass(9);
  expect(told).toEqual(["none", "1 at 1", "2 at 3", "5 at 5", "5,1,2"]);
});

it("stops the losers of a race", () => {
  const { clock, told, nap, scope } = world();
  scope.start(first(nap(5), nap(2)), (ms) => told.push(`won ${ms}`));
  clock.pass(2);
  expect([told, clock.timers.size]).toEqual([["2 at 2", "5 at 2", "won 2"], 0]);
});

it("ends all tasks and timers of a stopped scope, and starts no more", () => {
  const { clock, told, nap, scope } = world();
  scope.start(all([3, 4, 5].map(nap), 2), () => told.push("done"));
  scope.child().start(nap(6));
  scope.after(7, () => told.push("timer"));
  scope.stop();
  scope.start(nap(8));
  scope.child().after(9, () => told.push("timer"));
  expect([told.sort(), clock.timers.size, scope.waits()]).toEqual([["3 at 0", "4 at 0", "6 at 0"], 0, []]);
});

it("ignores an answer that comes after the stop", () => {
  const { scope, told } = world();
  let answer = (): void => {};
  scope.start(
    wait((done) => (answer = done)),
    () => told.push("done"),
  );
  scope.stop();
  answer();
  expect(told).toEqual([]);
});

it("lets a task stop its own scope", () => {
  const { clock, told, nap, scope } = world();
  function* fatal(): Task {
    yield* nap(1);
    scope.stop();
    yield* nap(2);
    told.push("went on");
  }
  scope.start(fatal());
  clock.pass(1);
  expect([told, clock.timers.size]).toEqual([["1 at 1", "2 at 1"], 0]);
});

it("wakes a task until its condition holds", () => {
  const { scope, told } = world();
  const signal = new Signal();
  let count = 0;
  scope.start(
    signal.until("two", () => count === 2),
    () => told.push(`at ${count}`),
  );
  for (count = 1; count < 4; count++) signal.wake();
  expect(told).toEqual(["at 2"]);
});

it("shows what each job waits for, since when, and its last failure", () => {
  const { clock, nap } = world();
  const jobs = new Jobs(clock);
  function* retry(): Task {
    yield* nap(2);
    yield* noteFailure("n2 did not answer");
    yield* all([nap(5), nap(6)]);
  }
  jobs.add("repair", retry());
  jobs.scope("handoff");
  clock.pass(3);
  expect(jobs.view()).toEqual([
    { name: "handoff", waitsFor: null, since: null, tasks: 0, lastFailure: null },
    {
      name: "repair",
      waitsFor: "5 ms",
      since: 1_002,
      tasks: 2,
      lastFailure: { reason: "n2 did not answer", at: 1_002 },
    },
  ]);
  jobs.stop();
  jobs.add("late", retry());
  expect(clock.timers.size).toBe(0);
});
