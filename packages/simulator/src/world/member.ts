/** A member's machine. Its disk and wall clock persist while processes come and go; each process is the real node over simulated ports. */
import {
  adviceForCopy,
  beginNewCluster,
  defaultSettings,
  refusalKindOf,
  reinstate,
  Starter,
  type Envelope,
  type Link,
  type Node,
  type RecordKey,
  type Rng,
  type StartOptions,
  type Storage,
  type Tick,
  type NodeSettings,
} from "@kvorum/core";
import { reporting } from "./batch-answers.js";
import type { Chronicle } from "./chronicle.js";
import { Disk, PROMPT, type DiskCopy, type OrderDamage } from "./disk.js";
import { DiskStorage, type FlushWatch } from "./disk-storage.js";
import { LogDisk } from "./log-disk.js";
import { LogDiskStorage } from "./log-disk-storage.js";
import { Endpoint } from "./endpoint.js";
import type { SimNetwork } from "./network.js";
import { KnownIndexes } from "./ordered.js";
import { Process } from "./process.js";
import { recorderOf } from "./stream.js";
import { settingsOf } from "./settings.js";
import type { WorldShape } from "./shape.js";
import type { Slowness } from "./slowness.js";
import { lastTickIn } from "./ticks.js";
import { WallClock } from "./wall-clock.js";
import type { CrashKind } from "./world.js";

/** What a process runs beside its node. */
export interface Extension {
  readonly options: Partial<StartOptions>;
  onNode(node: Node): void;
  onEnd(): void;
}

/** What a member knows of the world. */
export interface Surroundings {
  readonly network: SimNetwork;
  readonly shape: WorldShape;
  readonly chronicle: Chronicle;
  readonly extend?: ((name: string, process: Process) => Extension) | undefined;
}

/** When a copy of a folder was made. */
export interface CopiedMoment {
  /** How many processes the member had had. */
  readonly boots: number;
  /** Undefined unless it ran. */
  readonly instance: number | undefined;
  readonly tick: Tick | undefined;
}

const BELIEVED = "no other member could confirm";
/** How long it takes until a process that has ended by itself is started again. */
const RESTART_MS = 400;
/** Longer than any run. */
const HANG_MS = 86_400_000;

const firstStepIn = (advice: string): string | undefined => /reinstate|empty/.exec(advice)?.[0];

export type Weighting = Pick<NodeSettings, "weight" | "changesWeight">;

export class Member {
  readonly disk: Disk;
  readonly wall: WallClock;
  readonly indexes = new KnownIndexes();
  extension: Extension | undefined;
  startedAtMs = 0;
  /** The settings of the weight with which its next process starts. */
  weighting: Weighting = {};
  /** Whether it refuses new keys, as a real node does whose memory is full. Records that may use the reserve are stored. */
  isMemoryFull = false;
  #address: string;
  /** The member should run: if its process ends by itself, it is started again. */
  #wanted = false;
  #process: Process | undefined;
  #endpoint: Endpoint | undefined;
  #storage: Storage | undefined;
  #node: Node | undefined;
  #boots = 0;
  /** The process that was told to stop. */
  #stopping: Process | undefined;
  /** A damaged fact or record may make the node refuse this folder. */
  #isFolderDamaged = false;
  #copy: { readonly of: DiskCopy; readonly isDamaged: boolean; readonly moment: CopiedMoment } | undefined;
  /** The disk holds an old copy that was put back. */
  #isOldCopy = false;
  #mayGoOn = false;
  /** The disks of all members were put back, so the operator does not know which has the only copy of a write. */
  #isRecovering = false;
  #reinstatesNext = false;
  /** An earlier folder may have joined under this name, through a member that the next one does not reach. */
  #wasWiped = false;

  constructor(
    readonly name: string,
    readonly zone: string,
    readonly world: Surroundings,
    readonly rng: Rng,
    /** Addresses to join through. Empty for the founder's first start. `isEmpty`: the disk does not say which member this is. */
    readonly seeds: (isFirstStart: boolean, isEmpty: boolean) => readonly string[],
    /** The name of its machine. A copy of a member runs on another one. */
    readonly host = name,
  ) {
    this.#address = addressOf(host);
    this.disk =
      world.shape.engine === "log"
        ? new LogDisk(rng.fork("disk"), world.network.options.primitives, {
            ...world.shape.logSizes,
          })
        : new Disk(rng.fork("disk"));
    this.wall = new WallClock(world.network.timeline, world.shape.clockOffsetMs);
  }

  /** The address of its current process, or of the next one. */
  get address(): string {
    return this.#address;
  }

  /** The address of its next process. */
  moveTo(address: string): void {
    if (this.isRunning) throw new Error(`${this.name} runs: only a dead member changes its address`);
    this.world.chronicle.fault("move", this.name, `to ${address}`);
    this.#address = address;
  }

  /** The node, once its start is complete. */
  get node(): Node | undefined {
    return this.#node;
  }

  /** How many processes it has had. */
  get boots(): number {
    return this.#boots;
  }

  get isRunning(): boolean {
    return this.#process !== undefined;
  }

  get process(): Process | undefined {
    return this.#process;
  }

  start(): void {
    this.#wanted = true;
    if (this.#process !== undefined) return;
    this.#boots++;
    const process = new Process(this.world.network.timeline, this.wall, (error) => this.#threw(process, error));
    this.#process = process;
    this.startedAtMs = process.timeline.nowMs;
    this.extension = this.world.extend?.(this.name, process);
    this.#compose(process);
  }

  crash(how: CrashKind): void {
    this.#wanted = false;
    this.#end(how, how === "power");
  }

  /** Stops cleanly, in the order of the real runtime: the node, then the network, then the storage. */
  stop(): void {
    this.#wanted = false;
    const process = this.#process;
    const node = this.#node;
    const endpoint = this.#endpoint;
    const storage = this.#storage;
    if (process === undefined || node === undefined || storage === undefined) return this.#end("stop", false);
    // It is stopping already, because it has left the cluster or was told so before.
    if (this.#stopping === process) return;
    this.#stopping = process;
    process.run(() =>
      node.stop(() => endpoint?.close(() => storage.close(() => process.alive && this.#end("stop", false)))),
    );
  }

  /** The returned function ends it. A slow process is also over when the process is. */
  slowDown(slowness: Slowness): () => void {
    const process = this.#process;
    switch (slowness.kind) {
      case "late-disk":
        this.disk.lateness = slowness;
        return () => void (this.disk.lateness = PROMPT);
      case "slow-lines":
        return this.world.network.lag(this.name, slowness);
      case "limp":
        process?.limp(slowness.stillMs, slowness.everyMs);
        break;
      case "crawl":
        process?.crawl(slowness.taskMs);
        break;
      case "hang":
        process?.pause(HANG_MS);
    }
    return () => process?.recover();
  }

  /** Sets its clock right, mends its disk, and ends a pause or any other slowness. Connections that died unnoticed are closed, as keep-alive does it with time. */
  heal(): void {
    this.wall.heal();
    this.disk.heal();
    this.#process?.recover();
    this.#endpoint?.probeConnections();
  }

  /** Do not start the member again when its process has ended. */
  rest(): void {
    this.#wanted = false;
  }

  #end(how: string, isPowerCut: boolean): void {
    const process = this.#process;
    if (process === undefined) return;
    process.end();
    this.extension?.onEnd();
    this.#endpoint?.vanish(isPowerCut);
    const before = this.disk.unflushedBatches;
    if (isPowerCut) this.#powerGone();
    else if (how !== "stop") this.disk.loseHeld();
    if (isPowerCut && before > 0) this.world.chronicle.bit("unflushed-lost");
    this.#process = undefined;
    this.#node = undefined;
    this.world.chronicle.tell({ kind: "down", node: this.name, how });
    // The process ended by itself, or a new start was requested while it was still stopping.
    if (this.#wanted) this.#again();
  }

  #powerGone(): void {
    if (this.disk.lose()) this.world.chronicle.bit("torn");
  }

  #again(): void {
    this.world.network.timeline.after(RESTART_MS, () => {
      if (this.#wanted) this.start();
    });
  }

  #threw(process: Process, error: unknown): void {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.world.chronicle.tell({ kind: "thrown", node: this.name, error: text });
    if (process !== this.#process) return;
    this.#end("exception", false);
  }

  #fatal(process: Process, kind: string, reason: string): void {
    if (process !== this.#process) return;
    const { chronicle } = this.world;
    const isOfDamage = kind === "folder" && this.#isFolderDamaged;
    // A node can only take its own current folder for a copy because of a bug.
    const ofWhom = kind === "copy" ? "identity" : kind;
    const isOfCopy = ofWhom === "identity" && this.#isOldCopy;
    const isOfName = this.#wasWiped && refusalKindOf(reason) === "name-taken";
    const cause = isOfDamage ? "damage" : isOfCopy ? "copy" : isOfName ? "name" : ofWhom;
    chronicle.tell({ kind: "fatal", node: this.name, cause, reason });
    // The real runtime closes the store, so a refusal reaches the disk. Only that keeps an idle node's snapshot out later.
    if (kind === "copy" && this.host !== this.name) return this.stop();
    this.#end("fatal", false);
    if (kind === "copy" && this.#isRecovering && firstStepIn(adviceForCopy(reason, this.name)) === "reinstate")
      this.reinstate();
    // The other members have the data. For that case, the advice is to start with an empty folder.
    else if (isOfDamage || isOfCopy || isOfName) this.wipe();
  }

  /** Runs `kvorum reinstate` on the folder before its next start. */
  reinstate(): void {
    this.world.chronicle.fault("reinstate", this.name);
    this.#reinstatesNext = true;
  }

  /** Puts the copy back, as on all other members. If the node refuses it, the operator follows the first advice. */
  recover(): void {
    this.putBack(true);
    this.#isRecovering = true;
  }

  /** Empties the disk. No process may be running. */
  wipe(): void {
    if (this.isRunning) throw new Error(`${this.name} runs: only a dead member's disk is wiped`);
    this.#isFolderDamaged = false;
    this.#isOldCopy = false;
    this.#wasWiped = true;
    this.world.chronicle.fault("wipe", this.name);
    this.world.chronicle.bit("wipe");
    this.disk.wipe();
  }

  /**
   * Flips a bit of a record; returns false if it is missing. In the real log, this may hit the record's head, and then facts beside it may be lost
   * too.
   */
  damage(key: RecordKey): boolean {
    if (!this.disk.damage(key)) return false;
    if (this.disk instanceof LogDisk) this.#isFolderDamaged = true;
    return true;
  }

  /** Copies the folder. If a process runs on it, the copy is a snapshot: like the disk after a crash at this moment. */
  takeCopy(): void {
    const instance = this.#node?.membership.memberTable.instanceOf(this.name);
    const tick = lastTickIn(this.world.network.options.primitives, this.disk.visible);
    const moment = { boots: this.#boots, instance, tick };
    this.#copy = { of: this.disk.copy(), isDamaged: this.#isFolderDamaged, moment };
  }

  /** Undefined if there is no copy. */
  get copied(): CopiedMoment | undefined {
    return this.#copy?.moment;
  }

  /** Replaces the disk's content with the copy; false if there is none. `mayGoOn`: it is not ended when it goes on unconfirmed. */
  putBack(mayGoOn = false): boolean {
    if (this.#copy === undefined) return false;
    const { of, isDamaged, moment } = this.#copy;
    this.wipe();
    this.disk.putBack(of);
    this.#isFolderDamaged = isDamaged;
    this.#copy = undefined;
    this.#isOldCopy = true;
    this.#mayGoOn = mayGoOn;
    this.world.chronicle.fault("old-copy", this.name);
    this.world.chronicle.bit(moment.instance === undefined ? "old-copy" : "snapshot");
    return true;
  }

  /** Runs `kvorum restore --new-cluster` on its folder, and calls `done` when that has ended. No process may be running. */
  beginNewCluster(label: string, done: () => void): void {
    const { timeline, options } = this.world.network;
    const process = new Process(timeline, this.wall, (error) => this.#threw(process, error));
    const storage = this.#openStorage(process);
    const close = (): void =>
      storage.close(() => {
        process.end();
        done();
      });
    process.run(() => beginNewCluster(options.primitives, storage, label, process.clock.wallMs(), close));
  }

  /** Flips a bit of a fact that `pick` (0 to 1) selects. Returns false if there are no facts. */
  damageFact(pick: number): boolean {
    const names = this.disk.proven.metaNames("");
    const name = names[Math.floor(pick * names.length)];
    if (name === undefined || !this.disk.damageFact(name)) return false;
    this.#isFolderDamaged = true;
    this.world.chronicle.fault("damage-fact", this.name, name);
    this.world.chronicle.bit("damage-fact");
    return true;
  }

  /** Returns false if the disk has no such file. Except for a flipped bit, no process may be running. */
  damageOrder(how: OrderDamage): boolean {
    if (!this.disk.damageOrder(how)) return false;
    this.world.chronicle.fault("damage-order", this.name, how);
    this.world.chronicle.bit(how);
    return true;
  }

  #compose(process: Process): void {
    const { world, name, zone, address } = this;
    const { shape } = world;
    const boot = this.#boots;
    const rng = this.rng.fork(`boot/${boot}`);
    const storage = this.#openStorage(process);
    const seeds = this.seeds(boot === 1, this.disk.proven.metaNames("identity").length === 0);
    const starter: Starter = new Starter({
      primitives: world.network.options.primitives,
      clock: process.clock,
      storage,
      name,
      ...(shape.streams === true && { recorderOf: recorderOf(world.network.options.primitives) }),
      ...(shape.ordered === true && { indexesOf: this.indexes.of }),
      ...this.extension?.options,
      rng,
      entropy: (count) => Uint8Array.from({ length: count }, () => rng.below(256)),
      network: {
        send: (to, envelope) => (process.alive ? endpoint.send(to, envelope) : "closed"),
        atTurnsEnd: (run) => endpoint.atTurnsEnd(run),
        close: (done) => endpoint.close(done),
      },
      log: (level, text, about) => {
        world.chronicle.tell({ kind: "log", node: name, level, text, about: about ?? {} });
        // After this warning an operator ends an old copy, because other members have newer data (decision 25).
        if (this.#isOldCopy && !this.#mayGoOn && text.startsWith(BELIEVED)) this.#fatal(process, "copy", text);
        if (text.startsWith("the journal keeps less") && String(about?.["cause"]).startsWith("the disk is full"))
          world.chronicle.bit("journal-full");
        if (text === "ring") world.chronicle.tell({ kind: "ring", node: name, version: String(about?.["version"]) });
      },
      settings: {
        ...(shape.isAsShipped === true ? { ...defaultSettings, zone, seeds } : settingsOf(shape, zone, seeds)),
        ...this.weighting,
        keyRoom: { admit: (isReserved) => isReserved || !this.isMemoryFull, release: () => {} },
      },
      partitions: boot === 1 ? shape.partitions : undefined,
      replicas: boot === 1 ? shape.replicas : undefined,
      onNode: (node, begin) => {
        this.#node = node;
        this.extension?.onNode(node);
        begin({ address, http: `${name}:7400` });
        world.chronicle.tell({ kind: "up", node: name, boot });
      },
      onDeparted: () => {
        world.chronicle.tell({ kind: "departed", node: name });
        this.stop();
      },
      onFatal: (kind, reason) => this.#fatal(process, kind, reason),
    });
    const endpoint = new Endpoint(world.network, {
      name: this.host,
      address,
      process,
      hasShortTurns: shape.isAsShipped,
      hello: (to) => starter.hello(shape.hasFullGreetings === true ? to : undefined),
      clusterId: () => starter.clusterId(),
      handler: {
        admit: (hello) => starter.admit(hello),
        ...(shape.hasFullGreetings === true && {
          admit: (...greeting) => starter.admit(...greeting),
          doubt: (...answer) => starter.doubt(...answer),
        }),
        receive: (envelope, link) => this.#receive(starter, envelope, link),
        refused: (from, reason, kind) => {
          if (kind === "own-process") world.chronicle.bit("met-itself");
          starter.refused(from, reason, kind);
        },
        lost: (to, sent, lastRead) => starter.lost(to, sent, lastRead),
      },
    });
    this.#endpoint = endpoint;
    world.network.open(endpoint);
    process.run(() => {
      if (!this.#reinstatesNext) return starter.start();
      reinstate(world.network.options.primitives, storage, process.clock.wallMs(), () => {
        this.#reinstatesNext = false;
        starter.start();
      });
    });
  }

  #openStorage(process: Process): Storage {
    const { world, name, disk } = this;
    const watch: FlushWatch = {
      flushing: (batches) => world.chronicle.tell({ kind: "flushing", node: name, batches }),
      flushed: (batches) => world.chronicle.tell({ kind: "flushed", node: name, batches }),
      failed: () => world.chronicle.bit("flush-failed"),
      torn: () => world.chronicle.bit("torn"),
      refused: () => world.chronicle.bit("disk-full"),
      slowed: () => world.chronicle.bit("disk-slow"),
    };
    this.#storage =
      disk instanceof LogDisk
        ? new LogDiskStorage(disk, process, world.shape, watch)
        : new DiskStorage(disk, process, world.shape, watch, world.network.options.primitives);
    return this.#storage;
  }

  /** Passes messages to the node unchanged and reports some as events, for faults to aim at and for checkers. */
  #receive(starter: Starter, envelope: Envelope, link: Link): void {
    const { message } = envelope;
    const { name, world } = this;
    if (message.kind === "store" || message.kind === "stores") {
      const states = message.kind === "store" ? [message] : message.states;
      const among = states.length;
      starter.receive(envelope, link);
      for (const { id } of states) {
        world.chronicle.tell({ kind: "merging", node: name, from: link.hello.name, id, among });
      }
      return;
    }
    const node = this.#node;
    if (message.kind === "client-puts" && node !== undefined) {
      const isRunning = (): boolean => this.#node === node;
      return starter.receive(envelope, reporting(message, link, { chronicle: world.chronicle, node, isRunning }));
    }
    if (message.kind !== "put" && message.kind !== "get") return starter.receive(envelope, link);
    const isClient = link.hello.role === "client";
    if (isClient) world.chronicle.tell({ kind: "asked", node: name, client: link.hello.name, message });
    if (message.kind === "get") return starter.receive(envelope, link);
    const { id } = message;
    // A node that only forwarded the write repeats its coordinator's answer. Only the coordinator's own answer counts as the acknowledgement.
    const isOwner = (): boolean => this.#node?.ownsPartition(this.#node.keyOfId(id).partition) === true;
    // An owner stays the coordinator if it loses the key meanwhile.
    const hasBegunHere = message.hops > 0 || isOwner();
    const coordinates = (): boolean => hasBegunHere || isOwner();
    starter.receive(envelope, {
      hello: link.hello,
      hangup: link.hangup,
      reply: (requestId, reply) => {
        link.reply(requestId, reply);
        // If no owner can be reached, a member that owns nothing of the key coordinates as a fallback.
        if (reply.kind !== "put-done" || (!coordinates() && reply.fallbacks === 0)) return;
        const { needed, received, context } = reply;
        const to = link.hello.name;
        world.chronicle.tell({ kind: "acknowledged", node: name, to, message, needed, received, context });
      },
    });
  }
}

/** The first peer address of this member. Lists of seeds always contain these. */
export function addressOf(name: string): string {
  return `${name}:7401`;
}
