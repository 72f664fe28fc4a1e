/**
 * A whole cluster in one process: real nodes with memory networks and stores. Virtual time passes only while a test
 * calls `run`, `until` or `wait`.
 */
import { onTestFinished, vi } from "vitest";
import { createHmac } from "node:crypto";
import { HybridClock, stampAt, type Stamp } from "../../src/base/hlc.js";
import type { Outcome } from "../../src/base/failure.js";
import { Rng } from "../../src/base/rng.js";
import type { Access } from "../../src/node/access/access.js";
import type { ChangeView, RemovalView } from "../../src/node/api/api.js";
import type { Request } from "../../src/node/api/request.js";
import { Node } from "../../src/node/node.js";
import { defaultSettings, type NodeSettings } from "../../src/node/api/settings.js";
import type { AccessOptions, StartOptions } from "../../src/node/start/start-options.js";
import { Starter } from "../../src/node/start/starter.js";
import { MemoryNetwork, type MemoryEndpoint } from "../../src/ports/memory-network.js";
import type { Clock } from "../../src/ports/clock.js";
import { ReadersStates } from "../../src/node/requests/readers-states.js";
import type { RecordKey } from "../../src/ports/storage.js";
import { valued, type KeyState } from "../../src/versions/key-state.js";
import type { GetCommand, Got, PutCommand, PutDone } from "../../src/wire/messages.js";
import { keyIdOfBytes } from "../../src/base/key-id.js";
import { testPrimitives } from "../primitives.js";
import { TestStorage } from "./test-storage.js";
import { Timeline } from "./timeline.js";

export { HybridClock };

/** The tests of requests run a second time with the fast path off (vitest.config.ts). */
export const hasFastPath = process.env["KVORUM_TEST_GENERAL_PATH"] === undefined;

export interface Member {
  readonly name: string;
  readonly address: string;
  readonly storage: TestStorage;
  /** How many milliseconds its wall clock is ahead. */
  skewMs: number;
  endpoint: MemoryEndpoint | undefined;
  node: Node | undefined;
  fatal: string | undefined;
  access?: Access | undefined;
  /** Whether it has left the cluster on request. */
  departed?: boolean;
  alive: boolean;
  /** While it is paused: the timers and messages that wait for it. */
  waiting?: (() => void)[] | undefined;
  /** The timers that it has set, and that have neither fired nor been cancelled. */
  readonly timers: Set<() => void>;
  /** How many messages it has sent of its own accord. */
  sent: number;
}

function inProcess(member: Member, run: () => unknown): void {
  if (member.waiting !== undefined) member.waiting.push(() => inProcess(member, run));
  else if (member.alive) run();
}

export class TestCluster {
  /** By address, what the network gives as the reason why connections fail. */
  readonly obstacles = new Map<string, string>();
  readonly network = new MemoryNetwork({
    text: testPrimitives.text,
    defer: (run) => this.timeline.after(1, run),
  });
  readonly members = new Map<string, Member>();
  readonly #rng: Rng;
  readonly log: string[] = [];
  /** Makes members prove who they are. Set it before any member starts. */
  access: ((name: string) => Pick<AccessOptions, "isWanted" | "joinToken">) | undefined;
  /** Further options of every member, such as functions. Set them before any member starts. */
  more: Partial<StartOptions> = {};
  /** The members that refuse new keys, as if their memory were full. */
  readonly outOfMemory = new Set<string>();
  /** How many records each member has reported as removed to its `KeyRoom`. */
  readonly released = new Map<string, number>();
  /** Is told of each node before it begins. The timers of its clock end with its process. */
  onNode: ((node: Node, clock: Clock) => void) | undefined;
  /** The files with the key by which members know each other, by member. */
  readonly memberKeys = new Map<string, Uint8Array>();

  constructor(
    seed: number,
    readonly settings: Partial<NodeSettings> = {},
    readonly founding: { partitions: number; replicas: number } = { partitions: 64, replicas: 3 },
    /** The time that every member's store takes for a read; with 0 it answers before the call returns. */
    readonly readDelayMs = 0,
    readonly timeline = new Timeline(),
  ) {
    this.#rng = new Rng(seed);
  }

  /** Starts members n1…nCount, of which n1 founds the cluster, and waits until they agree. */
  static of(
    count: number,
    seed = 1,
    settings: Partial<NodeSettings> = {},
    more: Partial<StartOptions> = {},
  ): TestCluster {
    const cluster = new TestCluster(seed, settings);
    cluster.more = more;
    for (let i = 1; i <= count; i++) cluster.start(`n${i}`);
    cluster.settle();
    return cluster;
  }

  settle(): void {
    const nodes = (): Node[] =>
      [...this.members.values()].filter((member) => member.alive).map((member) => member.node as Node);
    this.timeline.until(
      () =>
        nodes().every(
          (node) => node?.membership.settled() && node.membership.memberTable.members().length === this.members.size,
        ),
      60_000,
      "settled",
      10,
    );
  }

  start(name: string, storage?: TestStorage, zone = "default"): Member {
    const known = this.members.get(name);
    const member: Member = {
      name,
      address: `${name}:7401`,
      storage: storage ?? known?.storage ?? this.emptyStorage(),
      skewMs: known?.skewMs ?? 0,
      endpoint: undefined,
      node: undefined,
      fatal: undefined,
      alive: true,
      timers: new Set(),
      sent: 0,
    };
    this.members.set(name, member);
    this.#launch(member, zone, name === "n1" ? [] : ["n1:7401"]);
    return member;
  }

  /**
   * Starts a further process, such as a copy of a member or a node of another cluster. `settle` and `member` ignore it.
   */
  launchAs(name: string, address: string, storage: TestStorage, seeds: readonly string[] = ["n1:7401"]): Member {
    const member: Member = {
      name,
      address,
      storage,
      skewMs: 0,
      endpoint: undefined,
      node: undefined,
      fatal: undefined,
      alive: true,
      timers: new Set(),
      sent: 0,
    };
    this.#launch(member, "default", seeds);
    return member;
  }

  stampNow(): Stamp {
    return stampAt(1_700_000_000_000 + this.timeline.nowMs);
  }

  emptyStorage(): TestStorage {
    const storage = new TestStorage((delayMs, run) => void this.timeline.after(delayMs, run));
    storage.readDelayMs = this.readDelayMs;
    return storage;
  }

  #launch(member: Member, zone: string, seeds: readonly string[]): void {
    const { timeline } = this;
    const clock: Clock = {
      monotonicMs: () => timeline.nowMs,
      wallMs: () => 1_700_000_000_000 + timeline.nowMs + member.skewMs,
      after: (delayMs, run) => {
        let isCancelled = false;
        const cancel = timeline.after(delayMs, () => {
          member.timers.delete(cancel);
          inProcess(member, () => isCancelled || run());
        });
        member.timers.add(cancel);
        return () => {
          isCancelled = true;
          if (member.timers.delete(cancel)) cancel();
        };
      },
    };
    const rng = this.#rng.fork(`${member.name}/${member.address}/${timeline.nowMs}`);
    const starter: Starter = new Starter({
      primitives: testPrimitives,
      ...this.more,
      clock,
      rng,
      entropy: (count) => Uint8Array.from({ length: count }, () => rng.below(256)),
      storage: member.storage,
      network: {
        obstacleAt: (address) => this.obstacles.get(address),
        send: (to, envelope) => (member.alive && ++member.sent && member.endpoint?.send(to, envelope)) || "closed",
        atTurnsEnd: (run) => void clock.after(0, run),
        close: (done) => done(),
      },
      log: (level, event, about) =>
        void this.log.push(`${timeline.nowMs} ${member.name} ${level} ${event} ${JSON.stringify(about ?? {})}`),
      name: member.name,
      settings: {
        ...defaultSettings,
        fastPath: hasFastPath,
        gossipIntervalMs: 100,
        keyRoom: {
          admit: (isReserved) => isReserved || !this.outOfMemory.has(member.name),
          release: () => void this.released.set(member.name, (this.released.get(member.name) ?? 0) + 1),
        },
        ...this.settings,
        zone,
        seeds,
      },
      partitions: seeds.length === 0 ? this.founding.partitions : undefined,
      replicas: seeds.length === 0 ? this.founding.replicas : undefined,
      ...(this.access !== undefined && {
        access: {
          ...this.access(member.name),
          memberKey: this.memberKeys.get(member.name),
          hmac: (key, text) => createHmac("sha256", key).update(text).digest(),
          keepMemberKey: (key, done) => {
            this.memberKeys.set(member.name, key);
            done(true);
          },
        },
      }),
      onNode: (node, begin) => {
        member.node = node;
        member.access = starter.access;
        this.onNode?.(node, clock);
        begin({ address: member.address, http: `${member.name}:7400` });
      },
      onDeparted: () => {
        member.departed = true;
      },
      onFatal: (kind, reason) => {
        member.fatal = `${kind}: ${reason}`;
      },
    });
    const guarded = <A extends unknown[]>(run: (...args: A) => void) => {
      return (...args: A): void => inProcess(member, () => run(...args));
    };
    member.endpoint = this.network.endpoint(member.address, {
      hello: (to) => starter.hello(to),
      clusterId: () => starter.clusterId(),
      handler: {
        admit: (...greeting) => starter.admit(...greeting),
        doubt: (...answer) => starter.doubt(...answer),
        challenge: (hello) => starter.challenge(hello),
        prove: (own, answer) => starter.prove(own, answer),
        sought: (hello) => starter.sought(hello),
        markers: () => starter.markers(),
        receive: guarded((envelope, link) => starter.receive(envelope, link)),
        refused: guarded((address, reason, kind) => starter.refused(address, reason, kind)),
        lost: guarded((address, sent) => starter.lost(address, sent)),
      },
    });
    starter.start();
  }

  /** Ends the process at once, as `kill -9` does: its store keeps what was written, also without a flush. */
  kill(name: string): void {
    const member = this.member(name);
    member.alive = false;
    member.endpoint?.close(() => {});
  }

  restart(name: string): Member {
    return this.start(name);
  }

  /** Cuts a machine's power: its store loses everything that was not flushed. */
  cutPower(name: string): void {
    this.kill(name);
    const { storage } = this.member(name);
    storage.cutPower();
    const member = this.member(name);
    this.members.set(name, { ...member, storage: this.#sameDisk(storage) });
  }

  /** Stops a member in an orderly way, and waits until it has ended. */
  stop(name: string): void {
    this.wait<true>((done) => this.node(name).stop(() => done(true)));
    this.kill(name);
  }

  /** Asks `by` to let a member leave, waits until that is done, and ends the member. */
  leave(name: string, by = "n1"): void {
    const asked = this.wait<Outcome<ChangeView>>((done) => this.node(by).leave(name, done));
    if (!asked.ok) throw new Error(asked.failure.detail);
    this.timeline.until(() => this.member(name).departed === true, 60_000, `${name} has left`, 10);
    this.stop(name);
    this.members.delete(name);
  }

  /** Removes a member; `by` gets the request. */
  remove(name: string, by = "n1", force = false): Outcome<RemovalView> {
    const removed = this.wait<Outcome<RemovalView>>((done) => this.node(by).remove(name, { force }, done));
    if (removed.ok) this.members.delete(name);
    return removed;
  }

  /** Lets the member stand still, as SIGSTOP does. The result wakes it, and calls `first` before all that has waited. */
  pause(name: string): (first?: () => void) => void {
    const member = this.member(name);
    const waiting: (() => void)[] = (member.waiting = []);
    return (first) => {
      member.waiting = undefined;
      first?.();
      for (const run of waiting) run();
    };
  }

  /** Loses all frames between two members until `heal` is called. */
  cut(a: string, b: string): void {
    this.network.cut(this.member(a).address, this.member(b).address);
  }

  heal(a: string, b: string): void {
    this.network.heal(this.member(a).address, this.member(b).address);
  }

  #sameDisk(storage: TestStorage): TestStorage {
    const next = new TestStorage((delayMs, run) => void this.timeline.after(delayMs, run), storage.disk);
    next.readDelayMs = storage.readDelayMs;
    return next;
  }

  place(key: string): RecordKey {
    const { id, hash, partition } = keyIdOfBytes(testPrimitives, this.founding.partitions, this.id("b", key));
    return { partition, hash, key: id };
  }

  owners(key: string): readonly string[] {
    return this.node("n1").ring.owners(this.place(key).partition);
  }

  member(name: string): Member {
    const member = this.members.get(name);
    if (member === undefined) throw new Error(`no member ${name}`);
    return member;
  }

  node(name: string): Node {
    const { node } = this.member(name);
    if (node === undefined) throw new Error(`${name} is no node`);
    return node;
  }

  text(bytes: Uint8Array): string {
    return testPrimitives.text.decode(bytes, 0, bytes.length);
  }

  bytes(text: string): Uint8Array {
    const room = new Uint8Array(text.length * 3);
    return room.slice(0, testPrimitives.text.encodeInto(text, room, 0));
  }

  id(bucket: string, key: string): Uint8Array {
    return this.bytes(`${bucket}/${key}`);
  }

  /** Writes a key through the member `name`, and waits for the answer. */
  put(name: string, key: string, value: string | undefined, more: Partial<PutCommand> = {}): Outcome<PutDone> {
    return this.wait((done) => this.begin(name, key, value, done, more));
  }

  /** Writes a key through the member `name` without waiting for the answer. */
  begin(
    name: string,
    key: string,
    value: string | undefined,
    done: (outcome: Outcome<PutDone>) => void,
    more: Partial<PutCommand> = {},
  ): void {
    const command = this.putCommand(key, value, more);
    this.node(name).put(this.#request(name, command), command, done);
  }

  putCommand(key: string, value: string | undefined, more: Partial<PutCommand> = {}): PutCommand {
    return {
      kind: "put",
      id: this.id("b", key),
      value: value === undefined ? undefined : this.bytes(value),
      contentType: value === undefined ? "" : "text/plain",
      context: new Uint8Array(),
      w: undefined,
      sloppy: true,
      ifAbsent: false,
      operation: undefined,
      hops: 0,
      ...more,
    };
  }

  /** Reads a key through the member `name`, and waits for the answer. */
  get(name: string, key: string, more: Partial<GetCommand> = {}): Outcome<Got> {
    return this.wait((done) => this.beginGet(name, key, done, more));
  }

  beginGet(name: string, key: string, done: (outcome: Outcome<Got>) => void, more: Partial<GetCommand> = {}): void {
    const command: GetCommand = {
      kind: "get",
      id: this.id("b", key),
      r: undefined,
      sloppy: true,
      local: false,
      hops: 0,
      ...more,
    };
    this.node(name).get(this.#request(name, command), command, done);
  }

  #request(name: string, { id, explain = false }: GetCommand | PutCommand): Request {
    return this.node(name).request(id, { via: "client", timeoutMs: 2_000, explain });
  }

  stateOf(got: Outcome<Got>): KeyState {
    if (!got.ok) throw new Error(`get failed: ${got.failure.code} ${got.failure.detail}`);
    const node = [...this.members.values()][0]?.node as Node;
    return got.value.body.length === 0 ? node.states.stateOf(undefined) : node.states.decode(got.value.body);
  }

  /** The values of a key as the member `name` returns them, sorted. */
  values(name: string, key: string, more: Partial<GetCommand> = {}): string[] {
    return valued(this.stateOf(this.get(name, key, more)))
      .map((sibling) => this.text(sibling.value))
      .sort();
  }

  contextOf(name: string, key: string): Uint8Array {
    const got = this.get(name, key);
    if (!got.ok) throw new Error(got.failure.code);
    return got.value.context;
  }

  wait<T>(start: (done: (outcome: T) => void) => void): T {
    let outcome: { readonly value: T } | undefined;
    start((value) => (outcome = { value }));
    this.timeline.until(() => outcome !== undefined, 10_000, "an answer");
    return (outcome as { readonly value: T }).value;
  }
}

/** Until the test ends, reads return states as they are stored, with the receipts that readers do not get. */
export function showStoredStates(): void {
  const spy = vi.spyOn(ReadersStates.prototype, "of").mockImplementation((body) => body);
  onTestFinished(() => spy.mockRestore());
}
