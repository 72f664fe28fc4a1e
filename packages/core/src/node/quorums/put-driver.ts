/**
 * Brings one new state of a key to W disks (Dynamo §4.5, §4.6). The coordinator applies the write to its own state, which
 * creates the dot. It sends the resulting state to the other owners, and responds to the client when W members have it on
 * disk. It does not send the request itself, because then each owner would create a dot.
 *
 * In a sloppy write, a fallback keeps the state for each owner that seems down, fails or does not respond. For an owner that
 * lacks the state at the end, this node keeps a hint. quorum/put-accumulator.ts counts the replies.
 *
 * Every write has a driver, so it is written with callbacks, which are faster than a task. Its methods are in the order of its phases.
 */
import { fail, ok, type Effect, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { NONE } from "../../base/none.js";
import type { QuorumArg } from "../../base/quorum-arg.js";
import { PutAccumulator, type PutReply } from "../../quorum/put-accumulator.js";
import type { InFlightEpoch } from "../../replication/in-flight-epochs.js";
import type { Message } from "../../wire/messages.js";
import type { ByAssignment } from "../../wire/ring-messages.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { CallRecord, Request } from "../api/request.js";
import { SharedStore, type SharedReply, type StoreListener } from "../fast-path/shared-stores.js";
import type { Change, Held, Replacement } from "../replica/held.js";
import { isBusy, tooBusy } from "../rpc/busy.js";
import type { Deadline } from "../rpc/deadlines.js";
import type { OtherOwner } from "../rpc/shared-calls.js";
import type { PutParts } from "./collaborators.js";
import { Fallbacks } from "./fallbacks.js";
import { OwnerCall } from "./owner-call.js";
import { PutHints } from "./put-hints.js";
import { writeQuorum, type WriteQuorum } from "./quorum-plan.js";

/**
 * ```
 * preparing ──► replicating ──► draining ──► finished
 *     └───────► refused ─────────────────────┘
 * ```
 *
 * - `preparing`: the driver waits for this node's record, and computes the new state. Nothing has been written or sent.
 * - `replicating`: the state is on its way to this node's disk and to the other owners. The client waits for W of them.
 * - `draining`: the client has its response, a success or a failure. Later replies only decide which owners need a hint.
 * - `refused`: the client was told that nothing was written, so nothing may be written any more.
 * - `finished`: the hints are taken care of, and the driver holds nothing.
 */
type Phase = "preparing" | "replicating" | "draining" | "refused" | "finished";

/** The result of a successful write. */
export interface WriteResult<T> {
  /** The data for the client's response, such as the new context, which was computed together with the new state. */
  readonly value: T;
  readonly needed: number;
  readonly received: number;
  readonly fallbacks: number;
}

export type WriteDone<T> = (outcome: Outcome<WriteResult<T>>) => void;

/**
 * Applies the write to the node's own copy. Returns the state to store and send, with the result for the client; or the
 * reason why the write is refused.
 */
export type Decide<T> = (held: Held) => Outcome<{ readonly change: Change; readonly value: T }>;

export interface PutOrder {
  readonly request: Request;
  readonly w: QuorumArg;
  /** Whether a fallback that stores the state for an owner counts toward W. */
  readonly sloppy: boolean;
  /**
   * Whether the write succeeds with a single copy on disk, if W are out of reach or still missing after `quorumWaitMs` (I470).
   * Only functions that ask for less than a quorum set this, such as the writes of an eventually consistent DynamoDB table.
   */
  readonly isOneEnough?: boolean;
  /** Called when the driver finishes, with whether every owner has the state on its own disk, and not only at a fallback. */
  readonly onSpread?: ((isOnAllOwners: boolean) => void) | undefined;
}

export class PutDriver<T> implements StoreListener {
  #phase: Phase = "preparing";
  /**
   * The encoded new state. It is freed once the client has its response, because no further member is sent the state
   * after that.
   */
  #body: Uint8Array = NOTHING;
  /**
   * The data for the client's response that was computed together with the new state. It becomes `value` in the
   * {@link WriteResult}.
   */
  #value: T | undefined;

  /** The members that must be sent the state. While the partition moves, these are its old and its new owners. */
  #owners: readonly string[];
  /**
   * The epoch of the partition's assignment from which the list `#owners` was taken. A different epoch shows that the
   * owners have changed.
   */
  #epoch: number;
  /** The owners that have been sent the state. One that rejects the epoch is taken out, so that it is sent the state again. */
  #sentTo: readonly string[] = NONE;
  /** The calls that have no reply yet, at most one for each member. */
  readonly #calls: (OwnerCall | SharedStore)[] = [];
  readonly #accumulator: PutAccumulator;
  readonly #fallbacks: Fallbacks;
  readonly #hints: PutHints;
  /** How the write to this node's own disk has ended; undefined until it has. */
  #ownStatus: StoredStatus | undefined;
  /**
   * Whether this node's copy is on disk, but does not count toward W yet. A node that has just joined may have an
   * outdated assignment of the partition, and so may wrongly take itself for an owner. Reads would not look for the
   * write here. So its copy counts only once another owner has accepted a request with the same epoch (see `#count`).
   */
  #isOwnCopyUncounted = false;

  /**
   * The timer for the current wait. Before the response, it ends the wait for W replies. After the response, it ends
   * the wait for the remaining replies.
   */
  #deadline: Deadline;
  /** When a write that lacks W replies fails: at the request's deadline, or sooner once W is out of reach. */
  #failAtMs: number;
  #silenceTimer: Deadline | undefined;
  #quorumTimer: Deadline | undefined;
  /**
   * Set once a write that may succeed with a single copy (`isOneEnough`) has waited `quorumWaitMs` for W replies. One
   * copy is enough from then on.
   */
  #isQuorumOverdue = false;

  /**
   * Registers the write as in flight until it finishes. The key's state that this write sends to other members may be
   * older than a delete that happens meanwhile. If that delete's tombstone were removed before the state arrives, the
   * deleted value would come back. So the removal of tombstones waits for registered writes.
   */
  readonly #inFlight: InFlightEpoch;
  /**
   * Only a limited number of writes may wait for their remaining replies after the response. This function gives up
   * this write's place among them.
   */
  #leaveDraining: (() => void) | undefined;

  constructor(
    readonly node: PutParts,
    readonly order: PutOrder,
    readonly done: WriteDone<T>,
  ) {
    const { request, sloppy } = order;
    const quorum = this.#currentQuorum();
    this.#epoch = quorum.ok ? quorum.value.epoch : 0;
    this.#owners = quorum.ok ? request.placement.all : NONE;
    this.#accumulator = new PutAccumulator(quorum.ok ? quorum.value.sets : []);
    this.#fallbacks = new Fallbacks(node, request.key.partition, sloppy);
    this.#inFlight = node.epochs.enter();
    this.#hints = new PutHints(node.hints, request.key);
    request.enter();
    this.#failAtMs = request.deadlineAtMs;
    this.#deadline = node.deadlines.at(request.deadlineAtMs, () => this.#stopWaiting());
  }

  get #hasResponded(): boolean {
    return this.#phase !== "preparing" && this.#phase !== "replicating";
  }

  /** Reads the partition's owners as this node knows them now, and turns `w` into numbers. */
  #currentQuorum(): Outcome<WriteQuorum> {
    const { request, w } = this.order;
    request.placement = this.node.placements.of(request.key.partition);
    return writeQuorum(request.placement, w, this.node.identity.replicas);
  }

  // Preparing: compute the new state, and hand it to this node's disk and to the other owners at the same time.

  /** Locks and reads this node's record, and lets `decide` compute the new state from it. */
  start(decide: Decide<T>): void {
    const call = this.#traceOwnCall();
    this.node.replica.modify(
      this.order.request.key,
      (held) => {
        // If the request has timed out while the key's record was being read, the client was told that nothing was
        // written. So nothing may be written now.
        if (this.#phase !== "preparing") return undefined;
        const decided = decide(held);
        if (!decided.ok) return this.#respond(decided);
        const { change, value } = decided.value;
        this.#value = value;
        this.#body = change.body;
        const refusal = this.#keepAsFallback();
        if (refusal !== undefined) return this.#respond(refusal);
        const { body, state, merged, incomplete, lifetime, reaped, discardings } = change;
        this.#replicate(this.node.clock.monotonicMs());
        return { body, state, merged, incomplete, lifetime, reaped, discardings, meta: this.#hints.meta };
      },
      (status) => this.#onOwnCopyStored(call, status),
    );
  }

  /** Like {@link start}, for a state that the fast path has computed already. This node must be an owner. */
  startWith(replacement: Replacement, value: T): void {
    const call = this.#traceOwnCall();
    this.#value = value;
    this.#body = replacement.body;
    this.#replicate(call.askedAtMs);
    const done = (status: StoredStatus): void => this.#onOwnCopyStored(call, status);
    this.node.replica.writer.replace(this.order.request.key, replacement, this.#hints.meta, done);
  }

  #traceOwnCall(): CallRecord {
    const { self, clock } = this.node;
    const askedAtMs = clock.monotonicMs();
    const call: CallRecord = { member: self, asked: "store", askedAtMs, endedAtMs: 0, answer: "none" };
    this.order.request.calls.push(call);
    return call;
  }

  /**
   * If this node does not own the key, it keeps the state as a fallback for the first owner that seems down. Returns a
   * refusal if it cannot keep a hint. A strict write gets here too, if this node has ceased to be an owner since the request
   * arrived; its copy then does not count toward W.
   */
  #keepAsFallback(): Outcome<never> | undefined {
    const { self, hints, membership } = this.node;
    if (this.#owners.includes(self)) return undefined;
    // This node stands in for one of the owners whose join it has heard of, because it cannot keep a hint for any
    // other. If there is none, it refuses the write: its copy would be deleted for lack of a hint before any owner had
    // it (I33).
    const known = hints.targetsOf(this.#owners).map(({ name }) => name);
    const owner = known.find((each) => !membership.seemsAlive(each)) ?? known[0];
    if (owner === undefined) return OWNERS_UNKNOWN;
    if (this.#fallbacks.isAllowed) this.#accumulator.addFallback(self, owner);
    return this.#hints.addWithCopy(this.#body, [owner]) ? undefined : NO_ROOM;
  }

  // Replicating: send the state, count the replies, and replace owners that fail by fallbacks.

  /** Sends the state to all other owners. For one that seems down it also asks a fallback, or else keeps a hint itself. */
  #replicate(nowMs: number): void {
    const { self, membership, stableOwners, settings } = this.node;
    const { request } = this.order;
    // While the partition's owners are not changing, the state can travel in one message with those of other writes.
    const stable = request.placement.all === this.#owners ? stableOwners.othersOf(request, nowMs) : undefined;
    let withoutFallback: readonly string[] = NONE;
    let at = 0;
    this.#phase = "replicating";
    this.#sentTo = this.#owners;
    for (const owner of this.#owners) {
      if (owner === self) continue;
      const other = stable?.[at++];
      if (!(other?.isAlive ?? membership.seemsAlive(owner))) {
        this.#accumulator.presumeSilent(owner);
        if (this.#accumulator.needsFallback(owner) && !this.#askFallbackFor(owner))
          withoutFallback = [...withoutFallback, owner];
      }
      if (other === undefined) this.#sendTo(owner);
      else this.#sendSharedTo(other, nowMs);
    }
    if (settings.hints) this.#hints.addWithCopy(this.#body, withoutFallback);
    this.#watchForSilence(nowMs);
    if (this.order.isOneEnough === true) this.#limitWaitForQuorum(nowMs);
  }

  #sendTo(owner: string): void {
    // Sending to one owner may fail synchronously, and so end the write in the middle of a loop over the owners. The
    // remaining owners are then skipped.
    if (this.#hasResponded) return;
    const { id } = this.order.request.key;
    const body = this.#body;
    if (!this.#sentTo.includes(owner)) this.#sentTo = [...this.#sentTo, owner];
    this.#call(owner, "store", (by) => ({ kind: "store", id, body, complete: false, ...by }));
  }

  #sendSharedTo(owner: OtherOwner, nowMs: number): void {
    const call = new SharedStore(this, this.node.clock, this.order.request, owner, this.#body, nowMs);
    this.#calls.push(call);
    this.node.stores.ask(owner, call);
  }

  /** Asks the next fallback to keep the state for an owner. Returns false if no fallback is left. */
  #askFallbackFor(owner: string): boolean {
    const [target] = this.node.hints.targetsOf([owner]);
    const fallback = target && this.#fallbacks.next();
    if (target === undefined || fallback === undefined) return false;
    this.#accumulator.addFallback(fallback, owner);
    const { id } = this.order.request.key;
    const body = this.#body;
    this.#call(fallback, "hint", () => ({ kind: "store-hint", id, body, ...target }));
    return true;
  }

  #call(name: string, asked: "store" | "hint", message: (by: ByAssignment) => Message): void {
    // If the owners have changed, the member may have an open call as an owner and be a fallback now, or the other way round.
    // The reply to that call must not count for this one.
    const earlier = this.#calls.find(({ member }) => member === name);
    earlier?.cancel();
    if (earlier !== undefined) this.#forget(earlier);
    const call: OwnerCall = new OwnerCall(this.node.calling, this.order.request, name, asked, message, (reply) => {
      this.#forget(call);
      if (reply.kind === "moved") this.#onEpochRejected(name);
      else if (reply.kind === "stored") this.#onReply(name, reply.status);
      else this.#onReply(name, isBusy(reply) ? "busy" : "unreachable");
    });
    this.#calls.push(call);
    if (asked === "store") return call.start();
    // This node first notes on its disk that the fallback may hold a copy. A tombstone can be removed only after all members
    // with such a copy have been asked.
    this.node.notes.before(this.order.request.key.partition, name, (isNoted) => (isNoted ? call.start() : call.fail()));
  }

  #forget(call: OwnerCall | SharedStore): void {
    const calls = this.#calls;
    calls[calls.indexOf(call)] = calls.at(-1) as OwnerCall | SharedStore;
    calls.pop();
  }

  /** An owner's reply to a shared message. `again` means that the state must be sent to it in a message of its own. */
  sharedReply(call: SharedStore, reply: SharedReply): void {
    this.#forget(call);
    if (reply !== "again") this.#onReply(call.member, reply);
    else if (this.#hasResponded) this.#onReply(call.member, "refused");
    else this.#sendTo(call.member);
  }

  #onOwnCopyStored(call: CallRecord, status: StoredStatus): void {
    call.endedAtMs = this.node.clock.monotonicMs();
    call.answer = status;
    this.#ownStatus = status;
    this.#hints.onCopyStored(status);
    this.#onReply(this.node.self, status);
  }

  /** Every reply passes here, in any phase: those of owners, of fallbacks, and of this node's own disk. */
  #onReply(from: string, reply: PutReply): void {
    this.#count(from, reply);
    if (this.#phase === "replicating") {
      this.#followAssignment();
      if (reply !== "durable") this.#replaceByFallback(from);
    }
    this.#respondIfDecided();
    if (this.#hasResponded && this.#hasAllReplies) this.#finish();
  }

  get #hasAllReplies(): boolean {
    return this.#calls.length === 0 && this.#ownStatus !== undefined;
  }

  /**
   * Counts a reply toward W. If this node has only just joined, its assignments come from the member that admitted it,
   * and may be out of date. So until it has received the partition, its own copy counts only once another owner has
   * stored a write that carried the same epoch (I312).
   */
  #count(from: string, reply: PutReply): void {
    const { fence, self } = this.node;
    const { partition } = this.order.request.key;
    const isEpochUnproven = reply === "durable" && (this.#isOwnCopyUncounted || !fence.isVouchedFor(partition));
    if (isEpochUnproven && from === self) this.#isOwnCopyUncounted = true;
    else this.#accumulator.reply(from, reply);
    if (!isEpochUnproven || from === self) return;
    fence.vouch(partition, from);
    if (this.#isOwnCopyUncounted && fence.isVouchedFor(partition)) this.#accumulator.reply(self, "durable");
  }

  /**
   * A member has rejected the write because it was sent with an outdated epoch, and this node has since learned the newer
   * assignment. If that member is still an owner, it is sent the state again.
   */
  #onEpochRejected(name: string): void {
    this.#sentTo = this.#sentTo.filter((owner) => owner !== name);
    if (this.#hasResponded || !this.#followAssignment()) return this.#onReply(name, "refused");
    if (this.#owners.includes(name) && !this.#sentTo.includes(name)) this.#sendTo(name);
    this.#respondIfDecided();
  }

  /**
   * Switches to a newer assignment of the partition, if there is one. The write needs W of the members that are owners at
   * its *end*: otherwise only former owners might have it. Returns false if the new owners are too few for W.
   */
  #followAssignment(): boolean {
    if (this.node.placements.of(this.order.request.key.partition).epoch === this.#epoch) return true;
    const quorum = this.#currentQuorum();
    if (!quorum.ok) return false;
    this.#epoch = quorum.value.epoch;
    this.#owners = this.order.request.placement.all;
    this.#accumulator.ownersChanged(quorum.value.sets);
    for (const owner of this.#owners)
      if (owner !== this.node.self && !this.#sentTo.includes(owner)) this.#sendTo(owner);
    return true;
  }

  /** The member, an owner or a fallback, has failed or is silent. The next fallback is asked to keep the state in its place. */
  #replaceByFallback(name: string): void {
    const owner = this.#hasResponded ? undefined : this.#accumulator.ownerOf(name);
    if (owner !== undefined && this.#accumulator.needsFallback(owner)) this.#askFallbackFor(owner);
  }

  /**
   * Treats members that do not respond for a while as down, long before the deadline. Gossip may need longer than this
   * write to notice a dead member.
   */
  #watchForSilence(nowMs: number): void {
    if (!this.#fallbacks.isAllowed) return;
    const { clock, deadlines } = this.node;
    const { deadlineAtMs } = this.order.request;
    const afterMs = Math.min(limits.fallbackAfterMs, (deadlineAtMs - nowMs) / 4);
    if (afterMs <= 0) return;
    this.#silenceTimer = deadlines.at(nowMs + afterMs, () => {
      const silent = this.#calls
        .filter((call) => !(call instanceof SharedStore && call.isQueued(nowMs, deadlineAtMs)))
        .map(({ member }) => member);
      for (const name of silent) this.#accumulator.presumeSilent(name);
      for (const name of silent) this.#replaceByFallback(name);
      if (!this.#hasResponded) this.#watchForSilence(clock.monotonicMs());
    });
  }

  #limitWaitForQuorum(nowMs: number): void {
    const waitMs = Math.min(limits.quorumWaitMs, (this.order.request.deadlineAtMs - nowMs) / 2);
    this.#quorumTimer = this.node.deadlines.at(nowMs + waitMs, () => {
      this.#isQuorumOverdue = true;
      this.#respondIfDecided();
    });
  }

  // Responding: acknowledge the write at W copies, or fail it.

  /**
   * The write is acknowledged here, as soon as the accumulator has counted W members with the state on disk. The one
   * exception is a write with `isOneEnough`, such as that of an eventually consistent DynamoDB table, which settles for
   * one copy to stay writable. Puts, patches and documents never do.
   */
  #respondIfDecided(): void {
    if (this.#hasResponded) return;
    const { progress } = this.#accumulator;
    if (progress === "impossible") this.#failSoon();
    else if (progress === "done" || (this.#isQuorumOverdue && this.#accumulator.received > 0)) this.#acknowledge();
  }

  #acknowledge(): void {
    const { needed, received } = this.#accumulator;
    const fallbacks = this.order.sloppy ? this.#accumulator.fallbacks : 0;
    this.#respond(ok({ value: this.#value as T, needed, received, fallbacks }));
  }

  /** W is out of reach. The driver waits briefly for the pending replies, so that the error says how many copies exist. */
  #failSoon(): void {
    const atMs = this.node.clock.monotonicMs() + limits.failureGraceMs;
    if (this.#accumulator.outstanding === 0) return this.#fail();
    if (atMs >= this.#failAtMs) return;
    this.#failAtMs = atMs;
    this.#deadline.cancel();
    this.#deadline = this.node.deadlines.at(atMs, () => this.#stopWaiting());
  }

  /** Too few members have confirmed the write. Once it was sent, some may have it on disk anyway, so its effect is unknown. */
  #fail(): void {
    const { needed, received } = this.#accumulator;
    const wasSent = this.#phase === "replicating";
    const effect: Effect = wasSent ? "unknown" : "none";
    const full = this.#accumulator.count("full");
    if (full > this.#owners.length - needed) {
      const detail = `${full} of the key's ${this.#owners.length} replicas have no space`;
      return this.#respond(fail("storage-full", detail, effect, { needed, received }));
    }
    const busy = this.#accumulator.count("busy");
    if (busy > 0 && received + busy >= needed) return this.#respond(tooBusy(busy, effect));
    if (this.order.isOneEnough === true && wasSent && received > 0) return this.#acknowledge();
    const detail = `a write needs ${needed} of ${this.#owners.length} replicas and ${received} have it on disk; try again, or ask for fewer with w`;
    this.#respond(fail("quorum-not-met", detail, effect, { needed, received }));
  }

  /** Gives up on the replies that are missing. Before the response, that fails the write. */
  #stopWaiting(): void {
    for (const call of this.#calls.splice(0)) call.cancel();
    if (this.#hasResponded) this.#finish();
    else this.#fail();
  }

  #respond(outcome: Outcome<WriteResult<T>>): undefined {
    this.#phase = this.#phase === "preparing" ? "refused" : "draining";
    const { request } = this.order;
    request.answeredAtMs = this.node.clock.monotonicMs();
    if (request.isTold(request.answeredAtMs)) request.count(this.#accumulator.counted);
    this.#silenceTimer?.cancel();
    this.#quorumTimer?.cancel();
    this.#deadline.cancel();
    this.#body = NOTHING;
    this.done(outcome);
    this.#drain();
  }

  // Draining: wait for the remaining replies, and keep hints for the owners that lack the state.

  /**
   * After the response, waits for the replies of the remaining members, to learn which owners need a hint. It waits at
   * most `hintWaitMs`, and not at all if too many writes are waiting already.
   */
  #drain(): void {
    const { deadlines, hints, settings } = this.node;
    const isWorthWaiting = this.#phase === "draining" && settings.hints && !this.#hasAllReplies;
    this.#leaveDraining = isWorthWaiting ? hints.waits.enter(0) : undefined;
    if (this.#leaveDraining === undefined) return this.#stopWaiting();
    this.#deadline = deadlines.at(this.order.request.answeredAtMs + limits.hintWaitMs, () => this.#stopWaiting());
  }

  #finish(): void {
    this.#deadline.cancel();
    this.#leaveDraining?.();
    this.#leaveDraining = undefined;
    // Handoff delivers a hinted write from this node's own record, so no hint can be stored before that record is on
    // disk. If this node's disk has not replied yet, its reply calls this method again.
    if (this.#phase === "finished" || (this.#phase === "draining" && this.#ownStatus === undefined)) return;
    this.#phase = "finished";
    const { epochs, self } = this.node;
    const { request, onSpread } = this.order;
    epochs.leave(this.#inFlight);
    if (this.#ownStatus === "durable" && !this.#accumulator.isComplete)
      this.#hints.addAfterwards(
        this.#owners.filter((owner) => owner !== self && !this.#accumulator.isStoredFor(owner)),
      );
    this.#hints.close();
    if (request.isTold(request.answeredAtMs))
      request.hints = [...this.#accumulator.hinted, ...this.#hints.owners.map((owner) => ({ for: owner, on: self }))];
    onSpread?.(this.#accumulator.isComplete);
    request.leave();
  }
}

const NOTHING = new Uint8Array();

const OWNERS_UNKNOWN = fail(
  "quorum-not-met",
  "this node does not know the key's new replicas yet; try again, or use another node",
  "none",
  { needed: 1, received: 0 },
);
const NO_ROOM = fail(
  "overloaded",
  "none of the key's replicas can be reached and this node cannot store any more hints; try another node",
  "none",
  { retryAfterMs: 1_000 },
);
