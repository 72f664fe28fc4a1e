/**
 * A cluster of real nodes in the simulator's world, whose time passes only when it is told to. It may pass in pieces of any
 * size: the states depend only on what is done, and at which virtual time.
 */
import { decodeRecord, versionsOf, type KeyId, type Node, type Primitives, type Sibling } from "@kvorum/core";
import { calmShape, SimulatedWorld, type WorldShape } from "@kvorum/simulator/browser";
import { BUCKET, CART_KEY } from "./cart.js";
import { Labels } from "./labels.js";
import { Traffic } from "./traffic.js";

export const NODES_MIN = 3;
export const NODES_MAX = 9;
export const REPLICAS = 3;
/** The fewest that a ring can have, so that each one can be drawn. */
export const PARTITIONS = 64;
export const DELAY_MS_MAX = 28;

/** For chapters in which a comparison of hash trees must not repair a key first. */
export const WITHOUT_TREES = { hints: true, readRepair: true, antiEntropy: false };

/** Something that takes virtual time. It yields each condition that it waits for. */
export type Script<Result = void> = Generator<() => boolean, Result, void>;

/** Nothing that a chapter waits for takes so long. */
const PATIENCE_MS = 120_000;
const STEP_MS_MAX = 5_000;
/** Enough for a node to flush its disk and to send what follows. */
const REACTION_MS = 4;

const shape: WorldShape = {
  ...calmShape,
  replicas: REPLICAS,
  partitions: PARTITIONS,
  gossipIntervalMs: 1_000,
  // As between cities. In a data centre, flushes and timers would take longer than the messages, which are the subject.
  delayMinMs: 22,
  delayMaxMs: DELAY_MS_MAX,
};

export class Cluster {
  readonly world: SimulatedWorld;
  readonly traffic: Traffic;
  readonly cartKey: KeyId;
  readonly labels = new Labels();
  /** The nodes that reach each other, but none of the rest. */
  cutOff: readonly string[] = [];
  /** The reader's time begins here, after the preparations. */
  openedAtMs = 0;
  readonly #waits = new Map<Script<unknown>, () => boolean>();
  /** Formats are the same on all nodes, and the codec outlives its process. */
  readonly #states: Node["states"];
  #owners: readonly (readonly string[])[] = [];
  #heal = (): void => {};

  constructor(primitives: Primitives, changes: Partial<WorldShape>) {
    this.world = SimulatedWorld.founded({ seed: 1, primitives, shape: { ...shape, ...changes } });
    this.traffic = new Traffic(this.world);
    this.cartKey = this.world.keyOf(BUCKET, CART_KEY);
    this.#states = this.node("n1").states;
    this.world.on((event) => {
      if (event.kind === "thrown") throw new Error(`${event.node} has failed: ${event.error}`);
    });
  }

  // ── Time ──

  get isBusy(): boolean {
    return this.#waits.size > 0;
  }

  begin(script: Script<unknown>): void {
    let next = script.next();
    while (next.done !== true && next.value()) next = script.next();
    if (next.done === true) this.#waits.delete(script);
    else this.#waits.set(script, next.value);
  }

  *sleep(forMs: number): Script {
    let isOver = false;
    this.world.after(forMs, () => (isOver = true));
    yield () => isOver;
  }

  /** Lets `forMs` pass, but stops at the event after which `shouldStop` holds. */
  advance(forMs: number, shouldStop: () => boolean): void {
    const { timeline } = this.world;
    const untilMs = timeline.nowMs + forMs;
    while (!shouldStop()) {
      if (!timeline.step(untilMs)) return timeline.run(untilMs - timeline.nowMs);
      this.traffic.land();
      for (const [script, isOver] of this.#waits) if (isOver()) this.begin(script);
    }
  }

  /** Lets time pass until the next followed message has arrived and its receiver has reacted, or until `shouldStop` holds. */
  step(shouldStop: () => boolean): void {
    const { arrivals } = this.traffic;
    this.advance(STEP_MS_MAX, () => this.traffic.arrivals > arrivals || shouldStop());
    const untilNext = this.traffic.flying.map(({ arrivesAtMs }) => arrivesAtMs - this.world.nowMs);
    this.advance(Math.min(REACTION_MS, Math.min(...untilNext) / 2), shouldStop);
  }

  /** Lets time pass until all scripts have ended. */
  finish(): void {
    this.advance(PATIENCE_MS, () => !this.isBusy);
    if (this.isBusy) throw new Error("the cluster did not get to the expected state");
  }

  /** Runs what has to happen before the reader comes. */
  prepare(script: Script<unknown>): void {
    this.begin(script);
    this.finish();
    this.openedAtMs = this.world.nowMs;
  }

  // ── What can be done to it ──

  /** Starts a further node, and returns its name. */
  add(): string {
    const name = `n${this.world.names.length + 1}`;
    this.world.start(name);
    this.cut(this.cutOff);
    return name;
  }

  /** Cuts the network between these nodes and the others, in place of an earlier cut. Clients still reach all. */
  cut(names: readonly string[]): void {
    const healEarlier = this.#heal;
    const others = this.world.names.filter((name) => !names.includes(name));
    this.cutOff = names;
    this.#heal = this.world.partition(names, others, "both");
    healEarlier();
  }

  // ── What can be seen of it ──

  /** @throws Error if the node does not run. */
  node(name: string): Node {
    const node = this.world.node(name);
    if (node === undefined) throw new Error(`${name} does not run`);
    return node;
  }

  /** The owners of each partition. Running nodes may disagree for a while; then the latest assignment counts. */
  owners(): readonly (readonly string[])[] {
    const nodes = this.world.names.flatMap((name) => this.world.node(name) ?? []);
    if (nodes.length === 0) return this.#owners;
    return (this.#owners = Array.from({ length: PARTITIONS }, (_, partition) => {
      const placements = nodes.map((node) => node.placement(partition));
      return placements.reduce((latest, each) => (each.epoch > latest.epoch ? each : latest)).reads;
    }));
  }

  versionsIn(body: Uint8Array): readonly Sibling[] {
    const versions = body.length === 0 ? [] : versionsOf(this.#states.decode(body));
    this.labels.learn(versions);
    return versions;
  }

  /** The versions of a cart on a node's disk, whether the node runs or not. */
  versionsOn(name: string, key = CART_KEY): readonly Sibling[] {
    const bytes = this.world.stored(name, BUCKET, key);
    const record = bytes && decodeRecord(this.world.primitives, this.world.keyOf(BUCKET, key).hash, bytes);
    return record === undefined ? [] : this.versionsIn(record.body);
  }

  isWiped(name: string): boolean {
    return this.world.member(name).disk.visible.metaNames("identity").length === 0;
  }

  /** The nodes for which this one keeps writes. */
  hintsOn(name: string): readonly string[] {
    return this.world.node(name)?.hints.queue.targets.map((target) => target.name) ?? [];
  }
}
