/** A cluster in virtual time in which each member serves tables as a real one does, with a catalogue of its own. */
import { ampleMemory, limits, type Clock, type InjectedBug, type Log, type Node, type Rng } from "@kvorum/core";
import { TestCluster } from "../../../../core/test/node/cluster.js";
import { testPrimitives as primitives } from "../../../../core/test/primitives.js";
import { Expirer } from "../../../src/doors/dynamodb/items/expirer.js";
import { ReadRoom } from "../../../src/http/reading.js";
import { Catalogue } from "../../../src/tables/catalogue.js";
import { activateIndexes } from "../../../src/tables/index-activation.js";
import { Registry } from "../../../src/tables/registry.js";
import { TableSizes } from "../../../src/tables/sizes.js";
import { type Answer, ask, type Attempt, type Door, tableOptions } from "../virtual-door.js";

/** A run that takes longer hangs. */
const RUN_MS_MAX = 900_000;

export class Doors {
  readonly cluster: TestCluster;
  /** What must not happen in any run, such as an error in the log of the work in the background. */
  readonly errors: string[] = [];
  readonly #catalogues = new Map<string, Catalogue>();
  readonly #doors = new Map<string, Door>();
  /** Breaks the connections of each member's clients. */
  readonly #resets = new Map<string, Set<() => void>>();

  constructor(
    rng: Rng,
    members: number,
    private readonly bugs: readonly InjectedBug[],
  ) {
    this.cluster = new TestCluster(rng.u32(), { gossipIntervalMs: 500 }, undefined, rng.pick([0, 0, 1]));
    this.cluster.onNode = (node, clock) => this.#open(node, clock);
    for (let n = 1; n <= members; n++) this.start(`n${n}`);
    this.cluster.settle();
  }

  get nowMs(): number {
    return this.cluster.timeline.nowMs;
  }

  /** The members that a load balancer would choose from. */
  get open(): string[] {
    return [...this.#doors].filter(([, { node }]) => node.ready()).map(([name]) => name);
  }

  start(name: string, disk: "same" | "empty" = "same"): void {
    const catalogue = new Catalogue();
    this.#catalogues.set(name, catalogue);
    this.cluster.more = { ...tableOptions(() => catalogue), injectedBugs: new Set(this.bugs) };
    this.cluster.start(name, disk === "empty" ? this.cluster.emptyStorage() : undefined);
  }

  end(name: string, how: "kill" | "cutPower"): void {
    this.cluster[how](name);
    this.#doors.delete(name);
    for (const reset of this.#resets.get(name) ?? []) reset();
  }

  /** Undefined if the member is down, or dies before it answers. */
  ask(name: string, operation: string, request: object, attempt: Attempt): Promise<Answer | undefined> {
    const [door, resets] = [this.#doors.get(name), this.#resets.get(name)];
    return new Promise((resolve, reject) => {
      if (door === undefined || resets === undefined) return resolve(undefined);
      const reset = (): void => resolve(undefined);
      resets.add(reset);
      ask(door, operation, request, attempt)
        .finally(() => resets.delete(reset))
        .then(resolve, reject);
    });
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.cluster.timeline.after(ms, resolve));
  }

  /** Lets time pass until the promise is settled. */
  async run<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settle = (): boolean => (isSettled = true);
    void promise.then(settle, settle);
    while (this.nowMs < RUN_MS_MAX) {
      await new Promise(setImmediate);
      if (isSettled) return promise;
      this.cluster.timeline.runNext();
    }
    throw new Error(`the run has not ended after ${RUN_MS_MAX} ms`);
  }

  #open(node: Node, clock: Clock): void {
    const catalogue = this.#catalogues.get(node.self) as Catalogue;
    const log: Log = (level, event, about) => {
      if (level === "error") this.errors.push(`${node.self}: ${event} ${JSON.stringify(about)}`);
    };
    catalogue.follow(node.tableBuckets, log);
    const options = { node, primitives, catalogue, log, clock, timeoutMs: limits.requestTimeoutMs };
    const registry = new Registry(options);
    const [sizes, reads] = [
      new TableSizes(node, clock, primitives),
      new ReadRoom(ampleMemory.httpReadsBytesMax, clock),
    ];
    this.#doors.set(node.self, { node, clock, catalogue, registry, sizes, reads });
    this.#resets.set(node.self, new Set());
    new Expirer(options).start();
    activateIndexes({ ...options, registry });
  }
}
