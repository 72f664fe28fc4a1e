/**
 * Lets other members record how far this node's data has advanced, so that they notice if its disk is replaced by an
 * earlier snapshot (I1150, decision 25). After its data has changed, the node raises a counter on its disk, the *tick*.
 * It then sends the tick with a signature (a *mark*) to a few members, its *witnesses*. If a witness has a mark that is
 * ahead of the tick on the disk, the disk has gone back in time.
 */
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { first, IDLE, Signal, sleep, type Task } from "../../base/task.js";
import type { Tick, TickMark } from "../../wire/start-messages.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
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
  readonly proof: StartProof;
  /** The number of the node's current start. */
  readonly boot: number;
  /** The last tick (the counter of data changes) of each earlier start of the node, as found on disk at this start. */
  readonly earlier: readonly Tick[];
  readonly isInQuestion: () => boolean;
  /**
   * Whether the node's start with this number is known not to have run on an old copy of its data directory. Either
   * other members have confirmed that, or the operator has declared the directory valid with `kvorum reinstate`.
   */
  readonly isAccepted: (boot: number) => boolean;
  /** Called when the member `witness` has proved that this node's disk was replaced by an earlier snapshot. */
  readonly onWentBack: (witness: string) => void;
  /**
   * Called instead of `onWentBack` if this node's disk has gone back to an earlier snapshot, but that was noticed only
   * after a start on that disk had been confirmed (or declared valid by the operator). The disk may by now hold the
   * only copies of newer writes, so the node keeps running, although it may lack earlier ones.
   */
  readonly onLackingWrites: (witness: string) => void;
}

export class Ticks {
  readonly #options: TicksOptions;
  /**
   * The current value of the *tick*, the counter that this node raises after its data has changed. It has been passed
   * to the store, but may not be on disk yet.
   */
  #counted = 0;
  /** The last tick (the counter of data changes) that is safely on disk, and so may be sent to other members. */
  #flushed = 0;
  /**
   * The store's number of data changes (`storage.changes`) when this node last raised its tick, the counter that tells
   * other members how far its data has advanced. A new tick is due when the store's number differs from this one. It
   * begins as -1, so that a tick is due at once: the previous process may have ended between a change and its tick.
   */
  #covered = -1;
  #isRefused = false;
  /**
   * The last tick (the counter of data changes) of each earlier start of this node. If another member has kept a higher
   * tick for one of these starts, this disk has lost writes.
   *
   * If the node keeps running after such a loss, it fetches the lost writes from the other owners. It then drops from
   * this list all starts before its latest confirmed one, so that the same loss is not found again.
   */
  #earlier: readonly Tick[];
  /** For each member that keeps this node's ticks, by instance id, the last tick that it has confirmed as stored. */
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
      // Wait for the right moment to store the next tick. `storage.changed` wakes this task just before a batch of data
      // is applied, so the tick is written in that batch and needs no fsync of its own. If a tick is already due, the
      // wait for such a batch has a timeout.
      const isBusy = this.#isDue && this.#flushed > 0;
      if (this.#isDue) yield* flush.next();
      else yield* storage.changed.wait(IDLE);
      this.#isRefused = !(yield* this.#count());
      if (!this.#isRefused) {
        if (isBusy) this.#askOneAndTellOthers();
        else this.sendToAll();
      }
      this.#progress.wake();
      yield* sleep(clock, this.#isRefused ? settings.gossipIntervalMs : limits.tickIntervalMs, IDLE);
    }
  }

  /**
   * Sends the last tick to each live witness (a member that keeps this node's ticks) that has not confirmed it yet. Such
   * a member has only just become a witness, has missed the message, or was not asked for a response. Call this in each
   * round of gossip.
   */
  look(): void {
    // If the data has changed again, the next tick is about to go to every witness anyway.
    const isNextComing = this.#isDue && !this.#isRefused;
    for (const name of this.#liveWitnesses()) {
      const stored = this.#storedBy(name);
      if (stored < this.#flushed && !(isNextComing && stored > 0)) this.#options.scope.start(this.#send(name));
    }
    this.#progress.wake();
  }

  /**
   * Sends this node's last tick to all its witnesses. Each responds with the highest ticks that it has stored for this
   * node. If one of those is ahead of this node's own, the node has gone back in time. So this also detects that the
   * running process was resumed from a snapshot of its memory and disk.
   */
  sendToAll(): void {
    for (const name of this.#witnesses()) this.#options.scope.start(this.#send(name));
  }

  /**
   * Checks whether this node's disk has gone back to an earlier snapshot. That is so if the member `witness` has kept a
   * signed tick of this node (the counter of its data changes) that is ahead of the ticks on the disk. Returns false in
   * that case, and the node must exit.
   *
   * There is one exception. Suppose that the witness's tick is from start 5, and that start 6 has already run on the
   * snapshot and was confirmed, because this witness was down. The disk may then hold the only copies of newer writes.
   * So the node keeps running, and fetches the lost writes from the other owners of its partitions (I1533).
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
    // `accepted` is the number of this node's latest start that the members or the operator have declared valid, and
    // the disk lacks writes from earlier starts. The node now fetches all its partitions from the other owners, which
    // restores those writes. So forget the ticks of the earlier starts, or the same loss would be found again. Setting
    // `#covered` to -1 makes the node store its ticks again soon, which removes those from the disk too.
    this.#earlier = this.#earlier.filter(({ boot }) => boot >= accepted);
    this.#covered = -1;
    return true;
  }

  /**
   * Waits until at least half of the live witnesses (the members that keep this node's ticks) have stored a tick that
   * follows all changes so far. They would then recognize any earlier snapshot of this disk (I1151). Returns false
   * after a timeout. It does not wait if the disk has no room for a tick.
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

  /**
   * Raises the tick and stores it. Returns false if the disk refuses it. The tick is written twice, with an fsync each,
   * because recovery discards a damaged last write. If the only copy of a tick that others know were lost that way, the
   * disk would look like an old snapshot (see start/folder-boot.ts).
   */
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

  /**
   * Sends the last tick to all witnesses, but asks only one live witness, in turn, for a response. While writes keep
   * coming, each response would wake this process only to confirm a tick that the next one is about to replace.
   */
  #askOneAndTellOthers(): void {
    const { peers, scope } = this.#options;
    const live = this.#liveWitnesses();
    const asked = live[this.#flushed % live.length];
    const mark = this.#mark();
    for (const name of this.#witnesses()) {
      if (name === asked) scope.start(this.#send(name));
      else peers.tell(name, { kind: "tick", mark });
    }
  }

  #mark(): TickMark {
    const { environment, proof, boot } = this.#options;
    return proof.tickMark(environment.identity.clusterId, { boot, tick: this.#flushed });
  }

  *#send(name: string): Task {
    const { peers, membership } = this.#options;
    const mark = this.#mark();
    const instance = membership.memberTable.instanceOf(name);
    const reply = yield* ask(peers, name, { kind: "tick", mark }, limits.tickAskMs);
    if (reply.kind !== "start-said" || !this.agreeWith(name, reply.ticks) || reply.answer !== "fine") return;
    this.#stored.set(instance, Math.max(mark.tick, this.#stored.get(instance) ?? 0));
    this.#progress.wake();
  }

  #storedBy(name: string): number {
    return this.#stored.get(this.#options.membership.memberTable.instanceOf(name)) ?? 0;
  }

  /**
   * Returns this node's *witnesses*: the few members to which it sends its ticks (the counter of its data changes), so
   * that they can recognize an earlier snapshot of its disk. They are those that follow this node in the list of
   * members, with preference for those that seem alive.
   */
  #witnesses(): string[] {
    const { environment, membership } = this.#options;
    const names = membership.memberTable.members().map(({ name }) => name);
    const at = names.indexOf(environment.self);
    if (at < 0) return [];
    const others = [...names.slice(at + 1), ...names.slice(0, at)];
    const live = others.filter((name) => membership.seemsAlive(name));
    return [...new Set([...live, ...others])].slice(0, limits.tickWitnessesMax);
  }

  #liveWitnesses(): string[] {
    return this.#witnesses().filter((name) => this.#options.membership.seemsAlive(name));
  }
}

/**
 * Whether a tick that another member has kept (`mark`) shows writes that this node's disk lacks. `own` has the disk's
 * last tick of each start, sorted by start. There are two such cases:
 *
 * - `mark` is higher than the disk's last tick of the same start.
 * - `mark` is from a start that the disk has skipped, such as start 4 if the disk has 3 and 5. The disk then has none
 *   of that start's writes.
 */
function isAhead(mark: Tick, own: readonly Tick[]): boolean {
  const at = own.findIndex(({ boot }) => boot >= mark.boot);
  return own[at]?.boot === mark.boot ? own[at].tick < mark.tick : at > 0;
}
