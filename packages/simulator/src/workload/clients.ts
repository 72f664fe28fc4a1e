/** The clients of a run. They start together once the buckets are configured, and report every attempt to the checkers. */
import { History, type Operation } from "../history.js";
import { Lens } from "../lens.js";
import { Sometimes } from "../sometimes.js";
import type * as parts from "../run/parts.js";
import type { World } from "../world/world.js";
import { Client } from "./client.js";
import type { Attempt, AttemptListener, Company } from "./company.js";
import type { Workload } from "./workload.js";

const ASK_AGAIN_MS = 200;

export class Clients implements parts.Clients, Company {
  readonly record = new History();
  readonly lens: Lens;
  readonly taken = new Sometimes();
  readonly #listeners: AttemptListener[] = [];
  #active: number;

  constructor(
    readonly world: World,
    readonly workload: Workload,
    /** A member that these clients do not use. */
    readonly avoided?: string,
  ) {
    this.lens = new Lens(world, this.record);
    this.#active = workload.clients.length;
  }

  get history(): readonly Operation[] {
    return this.record.operations;
  }

  get sometimes(): ReadonlyMap<string, number> {
    return this.taken.counts;
  }

  get finished(): boolean {
    return this.#active === 0;
  }

  /** `listener` is called when an attempt has ended, before its operation gets an outcome. */
  onAttempt(listener: AttemptListener): void {
    this.#listeners.push(listener);
  }

  start(): void {
    const startMs = this.world.nowMs;
    this.#configure(() => {
      for (const { name, steps, session } of this.workload.clients) {
        new Client(this, name, session).actOut(steps, startMs, () => this.#active--);
      }
    });
  }

  nodeAt(place: number): string | undefined {
    const { names } = this.world;
    for (let i = 0; i < names.length; i++) {
      const name = names[(place + i) % names.length];
      if (name !== undefined && name !== this.avoided && this.world.isUp(name)) return name;
    }
    return undefined;
  }

  heard(attempt: Attempt): void {
    for (const listener of this.#listeners) listener(attempt);
  }

  /** Configures the buckets on every member before the first write. Changing them under load is not tested here. */
  #configure(done: () => void): void {
    const expected = this.world.standing.filter((name) => !this.world.isAbsent(name));
    const waiting = this.workload.buckets.filter(({ name, conflicts }) =>
      expected.some((node) => this.world.node(node)?.bucketConfig(name).conflicts !== conflicts),
    );
    if (waiting.length === 0) return done();
    const node = this.world.standing.map((name) => this.world.node(name)).find((each) => each !== undefined);
    for (const { name, conflicts } of waiting) {
      if (node?.bucketConfig(name).conflicts !== conflicts) node?.setBucketConfig(name, { conflicts }, () => {});
    }
    this.world.after(ASK_AGAIN_MS, () => this.#configure(done));
  }
}
