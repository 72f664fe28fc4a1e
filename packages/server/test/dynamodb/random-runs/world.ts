/** What all kinds of runs share: a cluster, an SDK, and the time in which clients work during faults. */
import { type InjectedBug, Rng } from "@kvorum/core";
import { Doors } from "./doors.js";
import { strike } from "./faults.js";
import { Sdk } from "./sdk.js";

export interface Verdict {
  readonly violations: readonly string[];
  /** How many changes were judged. */
  readonly changes: number;
}

export interface Result extends Verdict {
  readonly faults: readonly string[];
}

interface WorkOptions {
  /** Runs once, at some time during the faults. */
  readonly beside?: (sdk: Sdk) => Promise<void>;
  readonly mayLoseDisk?: boolean;
}

const CLIENTS = 6;
const ACTIVE_MS = 20_000;
/** After the faults, for intents, outboxes, hints and the TTL. */
const REST_MS = 40_000;

export class World {
  readonly rng: Rng;
  readonly doors: Doors;
  readonly sdk: Sdk;
  #faults: readonly string[] = [];

  constructor(seed: number, bugs: readonly InjectedBug[] = []) {
    this.rng = new Rng(seed);
    this.doors = new Doors(this.rng.fork("cluster"), this.rng.pick([3, 3, 4, 5]), bugs);
    this.sdk = new Sdk(this.doors, this.rng.fork("sdk"));
  }

  /** Lets time pass until `play` has its verdict. A member that has ended by itself is a violation too. */
  async run(play: () => Promise<Verdict>): Promise<Result> {
    const { cluster, errors } = this.doors;
    const { violations, changes } = await this.doors.run(play());
    const ended = [...cluster.members.values()].flatMap(({ name, fatal }) => (fatal ? `${name}: ${fatal}` : []));
    return { violations: [...violations, ...errors, ...ended], changes, faults: this.#faults };
  }

  /** Each client repeats `step`. Resolves when they and the faults have ended, and the cluster has rested. */
  async work(step: (rng: Rng) => Promise<unknown>, { beside, mayLoseDisk = true }: WorkOptions = {}): Promise<void> {
    const { rng, doors, sdk } = this;
    const endMs = doors.nowMs + ACTIVE_MS;
    sdk.lossShare = rng.pick([0, 0.05, 0.15]);
    const pauseMs = rng.pick([200, 600]);
    const clients = Array.from({ length: CLIENTS }, async (_, client) => {
      const own = rng.fork(`client ${client}`);
      while (doors.nowMs < endMs) await step(own).then(() => doors.sleep(own.below(pauseMs)));
    });
    const aside = doors.sleep(rng.below(ACTIVE_MS)).then(() => beside?.(sdk));
    [this.#faults] = await Promise.all([strike(doors, rng.fork("faults"), endMs, mayLoseDisk), aside, ...clients]);
    await sdk.calm();
    await doors.sleep(REST_MS);
  }
}
