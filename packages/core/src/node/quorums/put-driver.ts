/**
 * Runs one PUT or DELETE, alone or of a batch (Dynamo §4.5, §4.6). The coordinator applies the write to its own state,
 * which creates the dot. It sends the resulting state to the other owners, and answers the client when W members have
 * it on disk. It does not send the request itself, because then each owner would create a dot. In a sloppy write, a
 * fallback keeps the state for each owner that seems down, fails or does not answer. For an owner that lacks the write
 * at the end, this node keeps a hint. quorum/put-accumulator.ts counts the replies.
 */
import { fail, ok, type Effect, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import type { QuorumArg } from "../../base/quorum-arg.js";
import { PutAccumulator, type PutReply } from "../../quorum/put-accumulator.js";
import type { InFlightEpoch } from "../../replication/in-flight-epochs.js";
import type { Message } from "../../wire/messages.js";
import type { ByAssignment } from "../../wire/ring-messages.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { PutParts } from "./collaborators.js";
import type { CallRecord, Request } from "../api/request.js";
import type { Deadline } from "../rpc/deadlines.js";
import type { TakenHints } from "../handoff/hints.js";
import type { OtherOwner } from "../rpc/shared-calls.js";
import { SharedStore, type SharedReply, type StoreListener } from "../fast-path/shared-stores.js";
import { OwnerCall } from "./owner-call.js";
import { writeQuorum, type WriteQuorum } from "./quorum-plan.js";
import type { Change, Held, Replacement } from "../replica/held.js";
import { Fallbacks } from "./fallbacks.js";
import { isBusy, tooBusy } from "../rpc/busy.js";

/** The result of a successful write. */
export interface WriteResult<T> {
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
  /** Whether fallbacks count that keep the state for an owner. */
  readonly sloppy: boolean;
  /** Whether one disk will do if W are out of reach, or silent for `quorumWaitMs` (I470). */
  readonly isOneEnough?: boolean;
  /** Called after the answer, when no further reply is awaited. */
  readonly onSpread?: ((isOnAllOwners: boolean) => void) | undefined;
}

export class PutDriver<T> implements StoreListener {
  /** All members that are sent the state. */
  #owners: readonly string[];
  /** The epoch of the assignment that names these owners. */
  #epoch: number;
  readonly #accumulator: PutAccumulator;
  readonly #fallbacks: Fallbacks;
  /** Calls without a reply, at most one for each member. */
  readonly #calls: (OwnerCall | SharedStore)[] = [];
  /** Owners that were sent the state. */
  #given: readonly string[] = NONE;
  #deadline: Deadline;
  #patience: Deadline | undefined;
  #quorumWait: Deadline | undefined;
  #hasWaitedForQuorum = false;
  #body: Uint8Array = NOTHING;
  /** The state counts as in flight until it was sent to the last member. Until then tombstones are not removed. */
  readonly #epochInFlight: InFlightEpoch;
  /** This node's record of the key before the write. */
  #hints: TakenHints | undefined;
  #value: T | undefined;
  #started = false;
  /** Owners for which this node keeps a hint. */
  #owed: readonly string[] = NONE;
  /** The result of storing the state on this node; undefined until then. */
  #own: StoredStatus | undefined;
  /** This node has stored the state, but no other owner had accepted its epoch then. */
  #isOwnInDoubt = false;
  /** So few members can still confirm the write that W is out of reach. */
  #isLost = false;
  #answered = false;
  #isFinished = false;
  #leaveWait: (() => void) | undefined;

  constructor(
    readonly node: PutParts,
    readonly order: PutOrder,
    readonly done: WriteDone<T>,
  ) {
    const { request, sloppy } = order;
    const plan = this.#plan();
    this.#epoch = plan.ok ? plan.value.epoch : 0;
    this.#owners = plan.ok ? request.placement.all : NONE;
    this.#accumulator = new PutAccumulator(plan.ok ? plan.value.sets : []);
    this.#fallbacks = new Fallbacks(node, request.key.partition, sloppy);
    this.#epochInFlight = node.epochs.enter();
    node.hints.expect(request.key.partition);
    request.enter();
    this.#deadline = node.deadlines.at(request.deadlineAtMs, () => this.#expire());
  }

  /** Reads this node's copy, and lets `decide` compute the new state. */
  start(decide: Decide<T>): void {
    const call = this.#askSelf();
    this.node.replica.modify(
      this.order.request.key,
      (held) => {
        // The client was told that nothing was written, so nothing may be written now.
        if (this.#answered) return undefined;
        const decided = decide(held);
        if (!decided.ok) return this.#answer(decided);
        const { change, value } = decided.value;
        this.#value = value;
        this.#body = change.body;
        const refusal = this.#keepAsFallback();
        if (refusal !== undefined) return this.#answer(refusal);
        const { body, state, merged, incomplete, lifetime, reaped, discardings } = change;
        const meta = this.#spread(this.node.clock.monotonicMs());
        return { body, state, merged, incomplete, lifetime, reaped, discardings, meta };
      },
      (status) => this.#stored(call, status),
    );
  }

  /** Like {@link start}, for a state that this owner has computed already. */
  startWith(replacement: Replacement, value: T): void {
    const call = this.#askSelf();
    this.#value = value;
    this.#body = replacement.body;
    const meta = this.#spread(call.askedAtMs);
    const done = (status: StoredStatus): void => this.#stored(call, status);
    this.node.replica.writer.replace(this.order.request.key, replacement, meta, done);
  }

  #askSelf(): CallRecord {
    const { self, clock } = this.node;
    const askedAtMs = clock.monotonicMs();
    const call: CallRecord = { member: self, asked: "store", askedAtMs, endedAtMs: 0, answer: "none" };
    this.order.request.calls.push(call);
    return call;
  }

  #stored(call: CallRecord, status: StoredStatus): void {
    call.endedAtMs = this.node.clock.monotonicMs();
    call.answer = status;
    this.#own = status;
    this.#hints?.settled(status);
    this.#take(this.node.self, status);
  }

  /**
   * If this node does not own the key, it keeps the state for the first owner that seems down. Returns the reason if it
   * can keep no hint. It may have owned the key when the request came, so also a strict write gets here. Then its copy
   * does not count.
   */
  #keepAsFallback(): Outcome<never> | undefined {
    const { self, hints, membership } = this.node;
    if (this.#owners.includes(self)) return undefined;
    // An owner whose join this node has not heard of gets no hint, and a copy without a hint is swept away (I33).
    const known = hints.targetsOf(this.#owners).map(({ name }) => name);
    const owner = known.find((each) => !membership.seemsAlive(each)) ?? known[0];
    if (owner === undefined) return OWNERS_UNKNOWN;
    if (this.#fallbacks.isAllowed) this.#accumulator.addFallback(self, owner);
    return this.#takeHints([owner]) ? undefined : NO_ROOM;
  }

  /**
   * Sends the state to all owners. Returns hints for owners that are down and have no fallback; this node stores them
   * together with its own copy.
   */
  #spread(nowMs: number): TakenHints["meta"] {
    const { self, membership, stableOwners, settings } = this.node;
    const { request } = this.order;
    const atRest = request.placement.all === this.#owners ? stableOwners.othersOf(request, nowMs) : undefined;
    let missed = NONE;
    let at = 0;
    this.#started = true;
    this.#given = this.#owners;
    for (const owner of this.#owners) {
      if (owner === self) continue;
      const other = atRest?.[at++];
      if (!(other?.isAlive ?? membership.seemsAlive(owner))) {
        this.#accumulator.presumeSilent(owner);
        if (this.#accumulator.needsFallback(owner) && !this.#askFallbackFor(owner)) missed = [...missed, owner];
      }
      if (other === undefined) this.#give(owner);
      else this.#giveShared(other, nowMs);
    }
    if (settings.hints) this.#takeHints(missed);
    this.#waitForSilence(nowMs);
    if (this.order.isOneEnough === true) this.#waitForQuorum(nowMs);
    return this.#hints?.meta ?? NO_META;
  }

  /** Adds hints for these owners. Returns false if this node has no room for them. */
  #takeHints(names: readonly string[]): boolean {
    if (names.length === 0) return true;
    const { hints } = this.node;
    const taken = hints.take(this.order.request.key, this.#body, hints.targetsOf(names));
    if (taken === undefined) return false;
    const earlier = this.#hints;
    this.#hints = {
      meta: [...(earlier?.meta ?? []), ...taken.meta],
      settled: (status) => {
        earlier?.settled(status);
        taken.settled(status);
      },
    };
    this.#owed = [...this.#owed, ...names];
    return true;
  }

  /** A call may fail at once, and so answer the write while its caller still goes through the owners. */
  #give(owner: string): void {
    if (this.#answered) return;
    const { id } = this.order.request.key;
    const body = this.#body;
    if (!this.#given.includes(owner)) this.#given = [...this.#given, owner];
    this.#ask(owner, "store", (by) => ({ kind: "store", id, body, complete: false, ...by }));
  }

  #giveShared(owner: OtherOwner, nowMs: number): void {
    const call = new SharedStore(this, this.node.clock, this.order.request, owner, this.#body, nowMs);
    this.#calls.push(call);
    this.node.stores.ask(owner, call);
  }

  sharedReply(call: SharedStore, reply: SharedReply): void {
    this.#forget(call);
    if (reply !== "again") this.#take(call.member, reply);
    else if (this.#answered) this.#take(call.member, "refused");
    else this.#give(call.member);
  }

  #forget(call: OwnerCall | SharedStore): void {
    const calls = this.#calls;
    calls[calls.indexOf(call)] = calls.at(-1) as OwnerCall | SharedStore;
    calls.pop();
  }

  #ask(name: string, asked: "store" | "hint", message: (by: ByAssignment) => Message): void {
    // The member may still be answering what it got as an owner, and is a fallback now, or the other way round. That reply
    // must not count for this call.
    const earlier = this.#calls.find(({ member }) => member === name);
    earlier?.cancel();
    if (earlier !== undefined) this.#forget(earlier);
    const call: OwnerCall = new OwnerCall(this.node.calling, this.order.request, name, asked, message, (reply) => {
      this.#forget(call);
      if (reply.kind === "moved") this.#moved(name);
      else if (reply.kind === "stored") this.#take(name, reply.status);
      else this.#take(name, isBusy(reply) ? "busy" : "unreachable");
    });
    this.#calls.push(call);
    if (asked === "store") return call.start();
    this.node.notes.before(this.order.request.key.partition, name, (isNoted) => (isNoted ? call.start() : call.fail()));
  }

  /** The replica has refused an earlier epoch than this node has now. It gets the state again if it is still an owner. */
  #moved(name: string): void {
    this.#given = this.#given.filter((owner) => owner !== name);
    if (this.#answered || !this.#follow()) return this.#take(name, "refused");
    if (this.#owners.includes(name) && !this.#given.includes(name)) this.#give(name);
    this.#proceed();
  }

  /**
   * Uses a newer assignment, if there is one. The write needs W members in each set of the owners at its *end*:
   * otherwise only former owners might have it. Returns false if the new owners are too few for W.
   */
  #follow(): boolean {
    if (this.node.placements.of(this.order.request.key.partition).epoch === this.#epoch) return true;
    const now = this.#plan();
    if (!now.ok) return false;
    this.#epoch = now.value.epoch;
    this.#owners = this.order.request.placement.all;
    this.#accumulator.ownersChanged(now.value.sets);
    for (const owner of this.#owners) if (owner !== this.node.self && !this.#given.includes(owner)) this.#give(owner);
    return true;
  }

  #plan(): Outcome<WriteQuorum> {
    const { request, w } = this.order;
    request.placement = this.node.placements.of(request.key.partition);
    return writeQuorum(request.placement, w, this.node.identity.replicas);
  }

  /** Asks the next fallback to keep the state for an owner. Returns false if no fallback is left. */
  #askFallbackFor(owner: string): boolean {
    const [target] = this.node.hints.targetsOf([owner]);
    const fallback = target && this.#fallbacks.next();
    if (target === undefined || fallback === undefined) return false;
    this.#accumulator.addFallback(fallback, owner);
    const { id } = this.order.request.key;
    const body = this.#body;
    this.#ask(fallback, "hint", () => ({ kind: "store-hint", id, body, ...target }));
    return true;
  }

  #take(from: string, reply: PutReply): void {
    this.#count(from, reply);
    if (!this.#answered && this.#started) this.#follow();
    if (this.#started && reply !== "durable") this.#replace(from);
    this.#proceed();
    if (this.#answered && this.#calls.length === 0 && this.#own !== undefined) this.#finish();
  }

  /** This node's own copy counts only after another owner has accepted its epoch, if none has before (I312). */
  #count(from: string, reply: PutReply): void {
    const { fence, self } = this.node;
    const { partition } = this.order.request.key;
    const isInDoubt = reply === "durable" && (this.#isOwnInDoubt || !fence.isVouchedFor(partition));
    if (isInDoubt && from === self) this.#isOwnInDoubt = true;
    else this.#accumulator.reply(from, reply);
    if (!isInDoubt || from === self) return;
    fence.vouch(partition, from);
    if (this.#isOwnInDoubt && fence.isVouchedFor(partition)) this.#accumulator.reply(self, "durable");
  }

  /** The member will not store the state, so a fallback is asked to keep it. */
  #replace(name: string): void {
    const owner = this.#answered ? undefined : this.#accumulator.ownerOf(name);
    if (owner !== undefined && this.#accumulator.needsFallback(owner)) this.#askFallbackFor(owner);
  }

  /**
   * Treats members that do not answer for a while as down, long before the deadline. Gossip may need longer than this
   * write to notice a dead member.
   */
  #waitForSilence(now: number): void {
    if (!this.#fallbacks.isAllowed) return;
    const { clock, deadlines } = this.node;
    const { deadlineAtMs } = this.order.request;
    const afterMs = Math.min(limits.fallbackAfterMs, (deadlineAtMs - now) / 4);
    if (afterMs <= 0) return;
    this.#patience = deadlines.at(now + afterMs, () => {
      const silent = this.#calls
        .filter((call) => !(call instanceof SharedStore && call.isQueued(now, deadlineAtMs)))
        .map(({ member }) => member);
      for (const name of silent) this.#accumulator.presumeSilent(name);
      for (const name of silent) this.#replace(name);
      if (!this.#answered) this.#waitForSilence(clock.monotonicMs());
    });
  }

  #waitForQuorum(nowMs: number): void {
    const waitMs = Math.min(limits.quorumWaitMs, (this.order.request.deadlineAtMs - nowMs) / 2);
    this.#quorumWait = this.node.deadlines.at(nowMs + waitMs, () => {
      this.#hasWaitedForQuorum = true;
      this.#proceed();
    });
  }

  #proceed(): void {
    if (this.#answered) return;
    const { progress } = this.#accumulator;
    if (progress === "impossible") this.#refuseSoon();
    else if (progress !== "waiting" || (this.#hasWaitedForQuorum && this.#accumulator.received > 0)) this.#succeed();
  }

  #succeed(): void {
    const { needed, received } = this.#accumulator;
    const fallbacks = this.order.sloppy ? this.#accumulator.fallbacks : 0;
    this.#answer(ok({ value: this.#value as T, needed, received, fallbacks }));
  }

  /** W is out of reach. Wait briefly for pending replies, so that the error reports the right `received`. */
  #refuseSoon(): void {
    const atMs = this.node.clock.monotonicMs() + limits.failureGraceMs;
    if (this.#accumulator.outstanding === 0) return this.#refuse();
    if (this.#isLost || atMs >= this.order.request.deadlineAtMs) return;
    this.#isLost = true;
    this.#deadline.cancel();
    this.#deadline = this.node.deadlines.at(atMs, () => this.#expire());
  }

  /**
   * Too few members confirmed the write. Once it was sent, some may have it on disk anyway, so its effect is unknown.
   */
  #refuse(): void {
    const { needed, received } = this.#accumulator;
    const effect: Effect = this.#started ? "unknown" : "none";
    const full = this.#accumulator.count("full");
    if (full > this.#owners.length - needed) {
      const detail = `${full} of the key's ${this.#owners.length} replicas have no space`;
      this.#answer(fail("storage-full", detail, effect, { needed, received }));
      return;
    }
    const busy = this.#accumulator.count("busy");
    if (busy > 0 && received + busy >= needed) return this.#answer(tooBusy(busy, effect));
    if (this.order.isOneEnough === true && this.#started && received > 0) return this.#succeed();
    const detail = `a write needs ${needed} of ${this.#owners.length} replicas and ${received} have it on disk; try again, or ask for fewer with w`;
    this.#answer(fail("quorum-not-met", detail, effect, { needed, received }));
  }

  /** The deadline for the answer has passed, or, after the answer, that for the remaining replies. */
  #expire(): void {
    for (const call of this.#calls.splice(0)) call.cancel();
    if (!this.#answered) this.#refuse();
    else this.#finish();
  }

  #answer(outcome: Outcome<WriteResult<T>>): undefined {
    this.#answered = true;
    const { request } = this.order;
    request.answeredAtMs = this.node.clock.monotonicMs();
    if (request.isTold(request.answeredAtMs)) request.count(this.#accumulator.counted);
    this.#patience?.cancel();
    this.#quorumWait?.cancel();
    this.#deadline.cancel();
    // From now on no further member is given the state.
    this.#body = NOTHING;
    this.done(outcome);
    this.#waitForTheRest();
  }

  /**
   * The client has its answer. Further replies only decide which owners need a hint, so the node waits briefly for
   * them, and with limited memory.
   */
  #waitForTheRest(): void {
    const { deadlines, hints, settings } = this.node;
    const isOver = !this.#started || !settings.hints || (this.#calls.length === 0 && this.#own !== undefined);
    this.#leaveWait = isOver ? undefined : hints.waits.enter(0);
    if (this.#leaveWait === undefined) return this.#expire();
    this.#deadline = deadlines.at(this.order.request.answeredAtMs + limits.hintWaitMs, () => this.#expire());
  }

  /**
   * Keeps a hint for each owner that lacks the state and has no fallback. This node can deliver it later, because it
   * has the state on its own disk.
   */
  #finish(): void {
    this.#deadline.cancel();
    this.#leaveWait?.();
    this.#leaveWait = undefined;
    // This node's own disk may answer last. Then this function runs again.
    if (this.#isFinished || (this.#started && this.#own === undefined)) return;
    this.#isFinished = true;
    this.node.epochs.leave(this.#epochInFlight);
    const { request } = this.order;
    if (this.#own === "durable" && !this.#accumulator.isComplete) {
      const missed = this.#owners.filter(
        (owner) => owner !== this.node.self && !this.#owed.includes(owner) && !this.#accumulator.isStoredFor(owner),
      );
      this.node.hints.owe(request.key, missed);
      if (missed.length > 0) this.#owed = [...this.#owed, ...missed];
    }
    this.node.hints.release(request.key.partition);
    if (request.isTold(request.answeredAtMs)) this.#tellHints();
    this.order.onSpread?.(this.#accumulator.isComplete);
    request.leave();
  }

  #tellHints(): void {
    const hints = this.#accumulator.hinted;
    for (const owner of this.#owed) hints.push({ for: owner, on: this.node.self });
    this.order.request.hints = hints;
  }
}

const NOTHING = new Uint8Array();
const NONE: readonly string[] = [];
const NO_META: TakenHints["meta"] = [];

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
