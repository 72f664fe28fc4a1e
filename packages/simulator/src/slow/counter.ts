/** Callers at all entrances update counters that have no merge rule, while members pause or restart. */
import type { RunSummary } from "../run/result.js";
import { callerAt, clientOver, type Caller } from "./callers.js";
import { Stage, type SlowOptions } from "./stage.js";
import { WatchedCounter, type Tolerance } from "./watched-counter.js";

const KEYS = ["first", "second"];
const ACTIVE_MS = 15_000;
/** Each run draws the longest time that a caller rests between two updates. */
const THINK_MAX_MS = [200, 200, 30];
/** On a busy machine, a process needs this long for each message, timer and answer of its disk. */
const TASK_MS = [0, 0.5, 2];
const PAUSE_MAX_MS = 500;
/** Between two pauses of one member. With less, they would add up to a longer one. */
const BREATH_MS = 100;
/** A member is paused so many times in a row: once, as by a garbage collection, or until the others find it slow. */
const PAUSES_IN_A_ROW = [1, 1, 3, 10];
const TURN_MS = { min: 300, max: 450 };
/** On a busy machine, a member that stops or starts stands still for up to this long. */
const STALL_MAX_MS = 1_500;
const REST_MS = 2_000;

/** Causes faults until `endMs`. */
type Trouble = (stage: Stage, counters: readonly WatchedCounter[], endMs: number) => Promise<void>;

export function runCounter(seed: number, options: SlowOptions): Promise<RunSummary> {
  return count(new Stage(seed, options), pauseMembers, 3);
}

export function runTurns(seed: number, options: SlowOptions): Promise<RunSummary> {
  return count(new Stage(seed, options), pauseInTurn, 0, { retries: true, failures: 1 });
}

export function runRestarts(seed: number, options: SlowOptions): Promise<RunSummary> {
  return count(new Stage(seed, options), restartInTurn, 0, { retries: true, failures: Infinity, conflicts: true });
}

/** `boundCallers` is the number of callers that know only one member, beside the four clients. */
function count(stage: Stage, trouble: Trouble, boundCallers: number, tolerance?: Tolerance): Promise<RunSummary> {
  return stage.play(async () => {
    const { world } = stage;
    const callers = [
      ...(await Promise.all([1, 2].map((number) => clientOver(world, "tcp", `tcp${number}`)))),
      ...(await Promise.all([1, 2].map((number) => clientOver(world, "urls", `urls${number}`)))),
      ...stage.rng
        .shuffle(world.names)
        .slice(0, boundCallers)
        .map((member) => callerAt(world, member)),
    ];
    const counters = KEYS.map((key) => new WatchedCounter(stage, key, tolerance));
    const reader = callers[0] as Caller;
    for (const counter of counters) await counter.increment(reader);
    const thinkMaxMs = stage.rng.fork("think").pick(THINK_MAX_MS);
    let goesOn = true;
    const work = async (caller: Caller): Promise<void> => {
      const rng = stage.rng.fork(caller.name);
      for (; goesOn; await stage.sleep(rng.float() * thinkMaxMs)) await rng.pick(counters).increment(caller);
    };
    const working = callers.map(work);
    await trouble(stage, counters, world.nowMs + ACTIVE_MS);
    goesOn = false;
    await Promise.all(working);
    await stage.sleep(REST_MS);
    for (const counter of counters) await counter.checkEnd(reader);
  });
}

/** One member at a time, most often an owner of a counter, and most often its first. */
const pauseMembers: Trouble = async (stage, counters, endMs) => {
  const { world } = stage;
  const rng = stage.rng.fork("pauses");
  while (world.nowMs < endMs) {
    const { owners } = rng.pick(counters);
    const victim = rng.pick(rng.pick([owners.slice(0, 1), owners, world.names]));
    const forMs = rng.chance(0.5) ? PAUSE_MAX_MS : rng.float() * PAUSE_MAX_MS;
    for (let left = rng.pick(PAUSES_IN_A_ROW); left > 0; left--) {
      world.pause(victim, forMs);
      await stage.sleep(forMs + BREATH_MS);
    }
    await stage.sleep(rng.pick([0, 1_000]) * rng.float());
  }
};

/** The three owners of a counter pause one after another, so that each of them is found slow. */
const pauseInTurn: Trouble = async (stage, counters, endMs) => {
  const { world } = stage;
  const rng = stage.rng.fork("turns");
  const owners = rng.shuffle(rng.pick(counters).owners);
  const gapMaxMs = rng.pick([0, 0, 50, 300]);
  const taskMs = rng.pick(TASK_MS);
  for (const member of owners) world.member(member).process?.crawl(taskMs);
  while (world.nowMs < endMs) {
    for (const victim of owners) {
      const forMs = TURN_MS.min + rng.float() * (TURN_MS.max - TURN_MS.min);
      world.pause(victim, forMs);
      await stage.sleep(forMs + rng.float() * gapMaxMs);
    }
  }
};

/** Each member stops in order as soon as the one before it is ready again. Some stall as they stop, or after their start. */
const restartInTurn: Trouble = async (stage, counters, endMs) => {
  const { world } = stage;
  const rng = stage.rng.fork("restarts");
  stage.stopsMembers = true;
  const taskMs = rng.pick(TASK_MS);
  const mayStall = (member: string): void => {
    if (rng.chance(0.5)) world.pause(member, rng.float() * STALL_MAX_MS);
  };
  while (world.nowMs < endMs) {
    for (const member of rng.pick(counters).owners) {
      world.stop(member);
      mayStall(member);
      while (world.member(member).isRunning) await stage.sleep(10);
      await stage.sleep(rng.pick([100, 1_000]) * rng.float());
      world.start(member);
      world.member(member).process?.crawl(taskMs);
      while (world.node(member)?.ready() !== true) await stage.sleep(10);
      await stage.sleep(rng.float() * 300);
      mayStall(member);
      while (world.member(member).process?.paused === true) await stage.sleep(10);
    }
  }
};
