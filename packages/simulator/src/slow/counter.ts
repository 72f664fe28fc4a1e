/** Callers at all entrances update counters that have no merge rule, while members pause for up to half a second. */
import { KvorumError } from "@kvorum/client";
import type { RunSummary } from "../run/result.js";
import { callerAt, clientOver, type Caller } from "./callers.js";
import { ownersOf } from "./requests.js";
import { Stage, type SlowOptions } from "./stage.js";

const BUCKET = "counters";
const KEYS = ["first", "second"];
const ACTIVE_MS = 15_000;
const THINK_MAX_MS = 200;
const PAUSE_MAX_MS = 500;
/** Between two pauses. With less, they would add up to a longer one. */
const BREATH_MS = 100;
/** A member is paused so many times in a row: once, as by a garbage collection, or until the others find it slow. */
const PAUSES_IN_A_ROW = [1, 1, 3, 10];
const REST_MS = 2_000;

interface Counter {
  readonly count: number;
}

export function runCounter(seed: number, options: SlowOptions): Promise<RunSummary> {
  const stage = new Stage(seed, options);
  return stage.play(async () => {
    const { world } = stage;
    const callers = [
      ...(await Promise.all([1, 2].map((number) => clientOver(world, "tcp", `tcp${number}`)))),
      ...(await Promise.all([1, 2].map((number) => clientOver(world, "urls", `urls${number}`)))),
      ...stage.rng
        .shuffle(world.names)
        .slice(0, 3)
        .map((member) => callerAt(world, member)),
    ];
    const counters = KEYS.map((key) => new WatchedCounter(stage, key));
    const reader = callers[0] as Caller;
    for (const counter of counters) await counter.increment(reader);
    const endMs = world.nowMs + ACTIVE_MS;
    const work = async (caller: Caller): Promise<void> => {
      const rng = stage.rng.fork(caller.name);
      for (; world.nowMs < endMs; await stage.sleep(rng.float() * THINK_MAX_MS))
        await rng.pick(counters).increment(caller);
    };
    await Promise.all([pauseMembers(stage, endMs), ...callers.map(work)]);
    await stage.sleep(REST_MS);
    for (const counter of counters) await counter.checkEnd(reader);
  });
}

/** One member at a time, most often an owner of a counter, and most often its first. */
async function pauseMembers(stage: Stage, endMs: number): Promise<void> {
  const { world } = stage;
  const rng = stage.rng.fork("pauses");
  while (world.nowMs < endMs) {
    const owners = ownersOf(world, BUCKET, rng.pick(KEYS));
    const victim = rng.pick(rng.pick([owners.slice(0, 1), owners, world.names]));
    const forMs = rng.chance(0.5) ? PAUSE_MAX_MS : rng.float() * PAUSE_MAX_MS;
    for (let left = rng.pick(PAUSES_IN_A_ROW); left > 0; left--) {
      world.pause(victim, forMs);
      await stage.sleep(forMs + BREATH_MS);
    }
    await stage.sleep(rng.pick([0, 1_000]) * rng.float());
  }
}

class WatchedCounter {
  /** The results of the acknowledged updates. */
  readonly #results = new Set<number>();
  #acknowledged = 0;
  #unknown = 0;

  constructor(
    readonly stage: Stage,
    readonly key: string,
  ) {}

  async increment({ name, kv }: Caller): Promise<void> {
    const { writes } = this.stage;
    try {
      const counters = kv.documents<Counter>(BUCKET, { initial: { count: 0 } });
      const { value, questions } = await counters.update(this.key, ({ count }) => ({ count: count + 1 }));
      this.#acknowledged++;
      writes.acknowledged++;
      this.stage.tell(`${name} has raised ${this.key} to ${value.count}`);
      if (questions.length > 0) this.#report("pauses-make-no-conflict", `${name} is shown a conflict`);
      if (this.#results.has(value.count))
        this.#report("a-counter-stays-exact", `${name} is the second to reach ${value.count}`);
      this.#results.add(value.count);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      this.#unknown += Number(error.effect === "unknown");
      writes.unknown += Number(error.effect === "unknown");
      this.#report("no-call-fails", `an update of ${name} fails with ${error.code}: ${error.message}`);
    }
  }

  async checkEnd({ kv }: Caller): Promise<void> {
    const found = await kv.documents<Counter>(BUCKET).get(this.key, { r: "all" });
    const count = found?.value.count ?? 0;
    if (found?.questions.length !== 0) this.#report("pauses-make-no-conflict", "a conflict remains");
    if (count < this.#acknowledged || count > this.#acknowledged + this.#unknown)
      this.#report(
        "a-counter-stays-exact",
        `it is ${count} after ${this.#acknowledged} updates, and ${this.#unknown} of unknown outcome`,
      );
  }

  #report(invariant: string, what: string): void {
    const { world, violations } = this.stage;
    const owners = ownersOf(world, BUCKET, this.key).join(" ");
    violations.report(invariant, `${BUCKET}/${this.key} (${owners}) at ${(world.nowMs / 1_000).toFixed(3)} s: ${what}`);
  }
}
