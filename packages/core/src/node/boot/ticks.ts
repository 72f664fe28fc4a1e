/**
 * Lets other members see how far this node's disk has come, so that a snapshot of it is noticed when it is put back
 * (I1150, decision 25). After its data has changed, the node counts a *tick* on its disk, and then sends a signed mark
 * of it to a few members, its *witnesses*. A mark that is ahead of the disk proves that the disk has gone back in time.
 */
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { first, IDLE, Signal, sleep, type Task } from "../../base/task.js";
import type { Tick, TickMark } from "../../wire/start-messages.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Releases } from "../membership/members/releases.js";
import type { StartProof } from "../membership/facts/start-proof.js";
import type { WatchedStorage } from "../replica/watched-storage.js";
import type { Peers } from "../rpc/peers.js";
import { ask } from "../rpc/waits.js";
import type { SharedFlush } from "./shared-flush.js";
import { encodeOwnTicks } from "./tick-records.js";

export interface TicksOptions {
  readonly environment: Environment;
  readonly scope: Scope;
  readonly storage: WatchedStorage;
  readonly flush: SharedFlush;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly releases: Releases;
  readonly proof: StartProof;
  /** The number of this start. */
  readonly boot: number;
  /** The last tick of each earlier start, as this start has found it on disk. */
  readonly earlier: readonly Tick[];
  readonly isInQuestion: () => boolean;
  /** Whether the start with this number was confirmed by other members, or stands for the operator's `reinstate`. */
  readonly isAccepted: (boot: number) => boolean;
  /** The member `witness` has proved that this node's disk has gone back in time. */
  readonly onWentBack: (witness: string) => void;
  /** The same, but the folder was accepted after it had gone back. So the node goes on, and may lack earlier writes. */
  readonly onLackingWrites: (witness: string) => void;
}

export class Ticks {
  readonly #options: TicksOptions;
  /** The last tick that was given to the store, and the last that may be sent. */
  #counted = 0;
  #flushed = 0;
  /** The store's count of changes that the last tick covers. At first none, because the last process may have ended before its tick. */
  #covered = -1;
  #isRefused = false;
  /** The earlier starts against which marks can still prove something. */
  #earlier: readonly Tick[];
  /** The last tick that each witness has stored, by instance. */
  readonly #stored = new Map<number | undefined, number>();
  readonly #progress = new Signal();

  constructor(options: TicksOptions) {
    this.#options = options;
    this.#earlier = options.earlier;
  }

  *run(): Task {
    const { environment, storage, flush, isInQuestion } = this.#options;
    const { clock, settings } = environment;
    for (;;) {
      while (isInQuestion() || this.#witnesses().length === 0) yield* this.#progress.wait(IDLE);
      // The first change after a pause wakes this task before its batch is applied, so the tick becomes part of it.
      if (this.#isDue) yield* flush.next();
      else yield* storage.changed.wait(IDLE);
      this.#isRefused = !(yield* this.#count());
      if (!this.#isRefused) this.sendToAll();
      this.#progress.wake();
      yield* sleep(clock, this.#isRefused ? settings.gossipIntervalMs : limits.tickIntervalMs, IDLE);
    }
  }

  /** To be called at each round of gossip: a witness may be new, or may have missed the last tick. */
  look(): void {
    for (const name of this.#liveWitnesses())
      if (this.#storedBy(name) < this.#flushed) this.#options.scope.start(this.#send(name));
    this.#progress.wake();
  }

  /** Each witness responds with the marks that it has, so this also finds out whether the process has gone back with its disk. */
  sendToAll(): void {
    for (const name of this.#witnesses()) this.#options.scope.start(this.#send(name));
  }

  /**
   * Compares the marks that a member has of this node with its disk. Returns false if they prove that it has gone back,
   * and must end. A folder that was accepted since may hold the only copies of newer writes, so it goes on (I1533).
   */
  agreeWith(witness: string, marks: readonly TickMark[] = []): boolean {
    const { environment, proof, isAccepted, onWentBack, onLackingWrites } = this.#options;
    const own = this.#own();
    const ahead = marks.filter((mark) => isAhead(mark, own) && proof.isTickMark(environment.identity.clusterId, mark));
    if (ahead.length === 0) return true;
    const accepted = own.findLast(({ boot }) => isAccepted(boot))?.boot ?? 0;
    if (ahead.some(({ boot }) => boot >= accepted)) {
      onWentBack(witness);
      return false;
    }
    onLackingWrites(witness);
    // One merge makes up for all those starts. The next tick takes them off the disk too.
    this.#earlier = this.#earlier.filter(({ boot }) => boot >= accepted);
    this.#covered = -1;
    return true;
  }

  /**
   * Waits until half of the live witnesses can tell the disk as it is now from every earlier snapshot (I1151). Gives
   * false if that takes too long. It does not wait for a disk that has no room for a tick, nor for members of 0.4.
   */
  *untilWitnessed(): Task<boolean> {
    const needed = this.#counted + (this.#isDue ? 1 : 0);
    const isDone = (): boolean => {
      const live = this.#liveWitnesses();
      return this.#isRefused || 2 * live.filter((name) => this.#storedBy(name) >= needed).length >= live.length;
    };
    const what = "other members to store its tick";
    if (!isDone())
      yield* first(this.#progress.until(what, isDone), sleep(this.#options.environment.clock, limits.tickAskMs, what));
    return isDone();
  }

  get #isDue(): boolean {
    return this.#covered !== this.#options.storage.changes;
  }

  #own(): Tick[] {
    return [...this.#earlier, { boot: this.#options.boot, tick: this.#counted }];
  }

  /** A tick is flushed twice, for the reason that start/folder-boot.ts gives for a start. Gives false if the disk refuses it. */
  *#count(): Task<boolean> {
    const { environment, storage, flush } = this.#options;
    this.#counted++;
    this.#covered = storage.changes;
    const record = encodeOwnTicks(environment.primitives, this.#own());
    if ((yield* flush.write(record)) === undefined) {
      yield* flush.next();
      if ((yield* flush.write(record)) === undefined) this.#flushed = this.#counted;
    }
    if (this.#flushed < this.#counted) this.#covered = -1;
    return this.#flushed === this.#counted;
  }

  *#send(name: string): Task {
    const { environment, peers, membership, proof, boot } = this.#options;
    const mark = proof.tickMark(environment.identity.clusterId, { boot, tick: this.#flushed });
    const instance = membership.memberTable.instanceOf(name);
    const reply = yield* ask(peers, name, { kind: "tick", mark }, limits.tickAskMs);
    if (reply.kind !== "start-said" || !this.agreeWith(name, reply.ticks) || reply.answer !== "fine") return;
    this.#stored.set(instance, Math.max(mark.tick, this.#stored.get(instance) ?? 0));
    this.#progress.wake();
  }

  #storedBy(name: string): number {
    return this.#stored.get(this.#options.membership.memberTable.instanceOf(name)) ?? 0;
  }

  /** The members that follow this one in the list of members, with those that seem alive first. */
  #witnesses(): string[] {
    const { environment, membership, releases } = this.#options;
    const names = membership.memberTable.members().map(({ name }) => name);
    const at = names.indexOf(environment.self);
    if (at < 0) return [];
    const others = [...names.slice(at + 1), ...names.slice(0, at)].filter((name) => releases.protocolOf(name) >= 5);
    const live = others.filter((name) => membership.seemsAlive(name));
    return [...new Set([...live, ...others])].slice(0, limits.tickWitnessesMax);
  }

  #liveWitnesses(): string[] {
    return this.#witnesses().filter((name) => this.#options.membership.seemsAlive(name));
  }
}

/** Whether the mark is of a tick that the folder has not counted, or of a start that it has skipped. `own` is sorted. */
function isAhead(mark: Tick, own: readonly Tick[]): boolean {
  const at = own.findIndex(({ boot }) => boot >= mark.boot);
  return own[at]?.boot === mark.boot ? own[at].tick < mark.tick : at > 0;
}
