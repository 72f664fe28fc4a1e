/**
 * Implements World (world.ts) with virtual time, a simulated network and simulated disks. Its seed and the calls determine everything that happens.
 */
import {
  isRegister,
  keyIdOf,
  keyIdOfBytes,
  limits,
  Rng,
  type ClientPuts,
  type ClientWatch,
  type GetCommand,
  type Image,
  type KeyId,
  type Message,
  type Node,
  type Transact,
} from "@kvorum/core";
import type { Primitives, PutCommand } from "@kvorum/core";
import { RunDigest } from "../digest.js";
import { Chronicle } from "./chronicle.js";
import { ClientHost } from "./client-host.js";
import { Distortion } from "./distortion.js";
import type { Member, Surroundings, Weighting } from "./member.js";
import { SimNetwork } from "./network.js";
import { Operator } from "./operator.js";
import { OwnersSoFar } from "./owners-so-far.js";
import type { Weather } from "./path.js";
import { Roster } from "./roster.js";
import { hasLaterMark } from "./ticks.js";
import type { WorldShape } from "./shape.js";
import { describeSlowness, type Slowness } from "./slowness.js";
import { Timeline } from "./timeline.js";
import { REGISTERS, TOTALS, type CrashKind, type World, type WorldListener } from "./world.js";

export interface WorldOptions {
  readonly seed: number;
  readonly primitives: Primitives;
  readonly shape: WorldShape;
  readonly extend?: Surroundings["extend"];
  /** Linked sites share one. */
  readonly timeline?: Timeline;
}

const DIAL_TIMEOUT_MS = 1_000;
const STALL_MS = 1_500;
const SETTLE_MS = 60_000;
/** How often the members' agreement is checked, since each check takes some time. */
export const SETTLED_LOOK_MS = 50;

export class SimulatedWorld implements World {
  readonly digest: RunDigest;
  readonly timeline: Timeline;
  readonly chronicle: Chronicle;
  readonly primitives: Primitives;
  readonly shape: WorldShape;
  readonly extend: Surroundings["extend"];
  readonly network: SimNetwork;
  readonly roster: Roster;
  readonly ownersSoFar = new OwnersSoFar();
  /** The partitions of which a member was asked for a single key. */
  readonly askedPartitions = new Set<number>();
  readonly #operator: Operator;
  readonly #rng: Rng;
  /** The member that sent invalid messages, also after it has ended that: some may still be on their way. */
  #erring: string | undefined;
  readonly #clients = new Map<string, ClientHost>();
  /** By bucket, then by key. Checkers ask for the same few keys again and again. */
  readonly #keys = new Map<string, Map<string, KeyId>>();

  constructor(options: WorldOptions) {
    this.timeline = options.timeline ?? new Timeline(new RunDigest());
    this.digest = this.timeline.digest;
    this.chronicle = new Chronicle(this.digest);
    this.primitives = options.primitives;
    this.shape = options.shape;
    this.extend = options.extend;
    this.#rng = new Rng(options.seed);
    this.digest.word(options.seed);
    this.roster = new Roster(this, (meaning) => this.rng(meaning));
    this.#operator = new Operator(this.roster, this.timeline, this.chronicle);
    this.chronicle.on((event) => {
      if (event.kind === "ring" || event.kind === "up") this.ownersSoFar.learn(this.node(event.node)?.ring);
      if (event.kind === "asked") this.askedPartitions.add(this.keyOfId(event.message.id).partition);
      if (event.kind === "departed") this.roster.depart(event.node);
      // The member died after it had left but before it could report that. Its next start reports it.
      if (event.kind === "fatal" && event.cause === "identity" && this.roster.isLeaving(event.node)) {
        this.roster.depart(event.node);
        this.member(event.node).rest();
      }
    });
    const { delayMinMs, delayMaxMs, queueBytesMax } = options.shape;
    this.network = new SimNetwork(this.timeline, this.rng("network"), this.digest, {
      primitives: options.primitives,
      delayMinMs,
      delayMaxMs,
      queueBytesMax,
      frameBytesMax: limits.frameBytesMax,
      dialTimeoutMs: DIAL_TIMEOUT_MS,
      stallMs: options.shape.isAsShipped === true ? limits.stallTimeoutMs : STALL_MS,
      onWeather: (kind) => this.chronicle.bit(kind),
      onFull: () => this.chronicle.bit("queue-full"),
      onMalformed: (path, reason) => {
        // The receiver reports it, on its path to the sender.
        if (this.#erring !== undefined && path.name.endsWith(`>${this.#erring}`))
          return this.chronicle.bit("refused-lie");
        this.chronicle.tell({ kind: "thrown", node: path.name, error: `malformed: ${reason}` });
      },
    });
  }

  /** A world with a founded cluster. @throws Error if the founding does not settle. */
  static founded(options: WorldOptions): SimulatedWorld {
    const world = new SimulatedWorld(options);
    if (!world.found()) throw new Error("the founding did not settle");
    return world;
  }

  /** Founds the cluster and lets its members join. Returns false if they do not agree in time. */
  found(): boolean {
    for (let i = 1; i <= this.shape.nodes; i++) this.start(`n${i}`);
    return this.untilSettled(SETTLE_MS);
  }

  /** Whether every remaining member is up and all agree on a ring of exactly these. */
  get settled(): boolean {
    return this.roster.settled;
  }

  /** Returns false if that did not happen within `limitMs`. */
  untilSettled(limitMs: number): boolean {
    return this.until(() => this.settled, limitMs, SETTLED_LOOK_MS);
  }

  // ── Time and chance ──

  get nowMs(): number {
    return this.timeline.nowMs;
  }

  rng(meaning: string): Rng {
    return this.#rng.fork(meaning);
  }

  after(delayMs: number, run: () => void): () => void {
    return this.timeline.after(delayMs, run);
  }

  run(forMs: number): void {
    this.timeline.run(forMs);
  }

  until(condition: () => boolean, limitMs: number, everyMs?: number): boolean {
    return this.timeline.until(condition, limitMs, everyMs);
  }

  // ── Members, looked at ──

  get names(): readonly string[] {
    return this.roster.names;
  }

  /** The members in this zone. */
  inZone(zone: string): readonly string[] {
    return this.roster.all.filter((member) => member.zone === zone).map(({ name }) => name);
  }

  get standing(): readonly string[] {
    return this.roster.standing;
  }

  member(name: string): Member {
    return this.roster.member(name);
  }

  isUp(name: string): boolean {
    return this.roster.isUp(name);
  }

  isAbsent(name: string): boolean {
    return this.roster.absent.has(name);
  }

  node(name: string): Node | undefined {
    return this.member(name).node;
  }

  keyOf(bucket: string, key: string): KeyId {
    const keys = this.#keys.getOrInsertComputed(bucket, () => new Map());
    const known = keys.get(key);
    if (known !== undefined) return known;
    const made = keyIdOf(
      this.primitives,
      this.shape.partitions,
      bucket,
      key,
      bucket === REGISTERS || bucket === TOTALS ? "consistent" : "plain",
    );
    keys.set(key, made);
    return made;
  }

  keyOfId(id: Uint8Array): KeyId {
    return keyIdOfBytes(this.primitives, this.shape.partitions, id);
  }

  flushed(name: string, bucket: string, key: string): Uint8Array | undefined {
    return this.member(name).disk.proven.get(recordKey(this.keyOf(bucket, key)));
  }

  stored(name: string, bucket: string, key: string): Uint8Array | undefined {
    return this.member(name).disk.visible.get(recordKey(this.keyOf(bucket, key)));
  }

  registers(name: string): { readonly key: KeyId; readonly bytes: Uint8Array }[] {
    return this.records(name, isRegister);
  }

  records(name: string, matches: (id: Uint8Array) => boolean): { readonly key: KeyId; readonly bytes: Uint8Array }[] {
    const { visible } = this.member(name).disk;
    const records = [...visible.records()].filter(
      ({ partition, key }) => partition < this.shape.partitions && matches(key),
    );
    return records.map((record) => ({ key: this.keyOfId(record.key), bytes: visible.get(record) as Uint8Array }));
  }

  withOrder(name: string): Image {
    return this.member(name).disk.withOrder();
  }

  // ── Clients ──

  request(
    client: string,
    node: string,
    message: GetCommand | PutCommand | ClientPuts | Transact | ClientWatch,
    timeoutMs: number,
    done: (reply: Message | undefined) => void,
  ): void {
    this.#client(client).request(this.member(node).address, message, timeoutMs, done);
  }

  // ── What can be done to them ──

  start(name: string, weighting?: Weighting): void {
    this.roster.start(name, weighting);
  }

  depart(name: string): void {
    this.chronicle.fault("depart", name);
    this.roster.depart(name);
  }

  leave(name: string, by: string, cancelAfterMs?: number): void {
    this.#operator.leave(name, by, cancelAfterMs);
  }

  remove(name: string, by: string): void {
    this.#operator.remove(name, by);
  }

  /** Whether the member was asked to leave and has not left yet. */
  isLeaving(name: string): boolean {
    return this.roster.isLeaving(name);
  }

  crash(name: string, how: CrashKind): void {
    this.chronicle.fault(how, name);
    if (this.member(name).isRunning) this.chronicle.bit(how);
    this.member(name).crash(how);
  }

  stop(name: string): void {
    this.chronicle.fault("stop", name);
    this.chronicle.bit("stop");
    this.member(name).stop();
  }

  pause(name: string, forMs: number): void {
    this.chronicle.fault("pause", name, `${Math.round(forMs)} ms`);
    this.member(name).process?.pause(forMs);
    this.chronicle.bit("pause");
  }

  slow(name: string, slowness: Slowness): () => void {
    this.chronicle.fault("slow", name, describeSlowness(slowness));
    this.chronicle.bit(slowness.kind);
    const end = this.member(name).slowDown(slowness);
    return () => {
      this.chronicle.fault("prompt", name);
      end();
    };
  }

  wipe(name: string): void {
    this.member(name).wipe();
  }

  /** Gives each of these members, which must be down, the address of the next one, and the last one that of the first. */
  rotateAddresses(names: readonly string[]): void {
    const members = names.map((name) => this.member(name));
    const addresses = members.map(({ address }) => address);
    members.forEach((member, i) => member.moveTo(addresses[(i + 1) % addresses.length] as string));
    this.chronicle.bit("swap-addresses");
  }

  takeCopy(name: string): void {
    this.member(name).takeCopy();
  }

  putBack(name: string, { mayGoOn = false } = {}): boolean {
    return this.member(name).putBack(mayGoOn);
  }

  /**
   * Whether the copy of the member's folder is outside the window that SPEC.md leaves open: every half of the other
   * members has one that knows of a later start, or has a later tick on its disk.
   */
  isCopyKnownAsOld(name: string): boolean {
    const { boots, copied } = this.member(name);
    if (copied === undefined) return false;
    if (copied.boots < boots) return this.isStartKnown(name);
    const { instance, tick } = copied;
    if (instance === undefined || tick === undefined) return false;
    const others = this.standing.filter((other) => other !== name);
    const knows = (other: string): boolean =>
      this.isUp(other) &&
      !this.isLeaving(other) &&
      hasLaterMark(this.primitives, this.member(other).disk.proven, instance, tick);
    return 2 * others.filter(knows).length > others.length;
  }

  /** Whether all other members are up and know of this member's current start. */
  isStartKnown(name: string): boolean {
    const own = this.node(name)?.membership.memberTable;
    const instance = own?.instanceOf(name);
    const boot = own?.bootOf(name);
    if (instance === undefined || boot === undefined) return false;
    const others = this.standing.filter((other) => other !== name);
    return others.every((other) => {
      const anotherStart = { instance, starts: [{ boot, start: -1 }] };
      return this.node(other)?.membership.memberTable.boots.judge(instance, anotherStart.starts) === "later";
    });
  }

  damageFact(name: string, pick: number): boolean {
    return this.member(name).damageFact(pick);
  }

  partition(from: readonly string[], to: readonly string[], direction: "one-way" | "both"): () => void {
    this.chronicle.fault("partition", from.join("+"), `${direction === "both" ? "<>" : ">"} ${to.join("+")}`);
    const heal = this.network.close(from, to, direction);
    return () => {
      this.chronicle.fault("heal", from.join("+"), to.join("+"));
      heal();
    };
  }

  clog(from: readonly string[], to: readonly string[]): () => void {
    this.chronicle.fault("clog", from.join("+"), `> ${to.join("+")}`);
    return this.network.clog(from, to);
  }

  storm(from: readonly string[], to: readonly string[], weather: Partial<Weather>): () => void {
    this.chronicle.fault("storm", from.join("+"), `> ${to.join("+")} ${JSON.stringify(weather)}`);
    return this.network.storm(from, to, weather);
  }

  healAll(): void {
    this.chronicle.fault("heal", "all");
    this.network.heal();
    for (const member of this.roster.all) member.heal();
  }

  /**
   * From now on, alters this share of the messages that a member sends to others. `holds`: whether it has a replica of a key. The returned function
   * ends it.
   */
  err(name: string, share: number, holds: (id: Uint8Array) => boolean): () => void {
    const distortion = new Distortion(this.primitives, this.shape.partitions, this.rng("distortion"), share, holds);
    this.#erring = name;
    this.chronicle.fault("err", name);
    this.network.alter = (path, frame) => {
      const [from, to = ""] = path.name.split(">");
      if (from !== name || !this.names.includes(to)) return undefined;
      const altered = distortion.alter(frame);
      if (altered !== undefined) this.chronicle.bit("lie");
      return altered;
    };
    return () => {
      this.chronicle.fault("err-no-more", name);
      this.network.alter = undefined;
    };
  }

  skew(name: string, byMs: number): void {
    // The clock first: checkers look at it when they hear of the fault.
    this.member(name).wall.jump(byMs);
    this.chronicle.fault("skew", name, `${Math.round(byMs)} ms`);
    this.chronicle.bit("skew");
  }

  setRight(name: string): void {
    this.member(name).wall.heal();
    this.chronicle.fault("clock-right", name);
  }

  clockErrorMs(name: string): number {
    return this.member(name).wall.errorMs;
  }

  damage(name: string, bucket: string, key: string): boolean {
    return this.damageRecord(name, this.keyOf(bucket, key));
  }

  damageRecord(name: string, key: KeyId): boolean {
    const isDone = this.member(name).damage(recordKey(key));
    if (isDone) {
      this.chronicle.fault("damage", name, this.primitives.text.decode(key.id, 0, key.id.length));
      this.chronicle.bit("damage");
    }
    return isDone;
  }

  fillDisk(name: string, full: boolean): void {
    this.chronicle.fault(full ? "disk-full" : "disk-free", name);
    this.member(name).disk.full = full;
  }

  fillMemory(name: string, full: boolean): void {
    this.chronicle.fault(full ? "memory-full" : "memory-free", name);
    this.member(name).isMemoryFull = full;
  }

  failFlush(name: string): void {
    this.chronicle.fault("fail-flush", name);
    this.member(name).disk.failNextFlush = true;
  }

  slowDisk(name: string, factor: number): void {
    this.chronicle.fault("slow-disk", name, `x${factor.toFixed(1)}`);
    this.member(name).disk.slowness = factor;
  }

  // ── Who looks on ──

  on(listener: WorldListener): () => void {
    return this.chronicle.on(listener);
  }

  get faults(): ReadonlyMap<string, number> {
    return this.chronicle.faults;
  }

  get peaks(): { readonly queueBytes: number; readonly frameBytes: number } {
    return this.network.peaks;
  }

  #client(name: string): ClientHost {
    const known = this.#clients.get(name);
    if (known !== undefined) return known;
    const client = new ClientHost(name, this.network, (error) => {
      // Clients are part of the test, so an exception there is a broken test, not a finding.
      throw error;
    });
    this.#clients.set(name, client);
    return client;
  }
}

function recordKey(key: KeyId): { partition: number; hash: bigint; key: Uint8Array } {
  return { partition: key.partition, hash: key.hash, key: key.id };
}
