/**
 * Runs one GET on the general path (Dynamo §4.5, §4.6). Asks one owner for the whole state and the others for digests,
 * responds to the client when R have replied, and then sends the merged state to owners whose copy was older (read
 * repair). A sloppy read also asks fallbacks if fewer than R owners seem alive or reply. quorum/get-accumulator.ts
 * counts the replies.
 */
import { CLIENT_GONE, fail, ok, type Outcome } from "../../base/failure.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { QuorumArg } from "../../base/quorum-arg.js";
import { GetAccumulator } from "../../quorum/get-accumulator.js";
import type { InFlightEpoch } from "../../replication/in-flight-epochs.js";
import type { Message } from "../../wire/messages.js";
import type { ByAssignment } from "../../wire/ring-messages.js";
import { Request, type CallRecord } from "../api/request.js";
import type { NoReply } from "../rpc/calls.js";
import type { ReadParts } from "./collaborators.js";
import type { Deadline } from "../rpc/deadlines.js";
import { OwnerCall } from "./owner-call.js";
import { readQuorum, type ReadQuorum } from "./quorum-plan.js";
import { recordOf, type Held } from "../replica/held.js";
import { isBusy, tooBusy } from "../rpc/busy.js";
import { Fallbacks } from "./fallbacks.js";
import type { Copy } from "../replica/states.js";

export interface ReadOrder {
  readonly request: Request;
  readonly r: QuorumArg;
  /** Whether replies of fallbacks count. */
  readonly sloppy: boolean;
  /**
   * Whether the read may report that the key does not exist although only fallbacks have replied, and an owner may have
   * it. Only a retried write sets this when it searches for its first attempt, because that write goes on in any case.
   */
  readonly isUnprovenFine?: boolean;
}

/** The result of a read. `merged` is undefined if the key does not exist, which at least one owner has confirmed. */
export interface ReadResult {
  readonly merged: Copy | undefined;
  readonly needed: number;
  readonly received: number;
  readonly fallbacks: number;
}

export type ReadDone = (outcome: Outcome<ReadResult>) => void;

/** Reads the key from its owners. If a replica reports a newer assignment, starts again with the new owners. */
export function readKey(node: ReadParts, order: ReadOrder, done: ReadDone): void {
  const { request, r } = order;
  if (request.isCancelled) return done(CLIENT_GONE);
  request.placement = node.placements.of(request.key.partition);
  const plan = readQuorum(request.placement, r, node.identity.replicas);
  if (!plan.ok) return done(plan);
  new GetDriver(node, order, plan.value, done, () => readKey(node, order, done)).start();
}

/** Reads a key whose owners had different states, so that read repair updates those that are still behind. */
export function repairOwners(node: ReadParts, key: KeyId): void {
  if (!node.settings.readRepair) return;
  const nowMs = node.clock.monotonicMs();
  const placement = node.placements.of(key.partition);
  const endMs = nowMs + limits.readRepairWaitMs;
  const request = new Request(key, placement, "node", nowMs, endMs, Infinity, false, () => {});
  readKey(node, { request, r: "quorum", sloppy: false }, () => request.leave());
}

export class GetDriver {
  readonly #accumulator: GetAccumulator<Copy>;
  readonly #fallbacks: Fallbacks;
  /** The calls to other members that have no reply yet. */
  readonly #calls = new Set<OwnerCall>();
  /**
   * Registers the read as in flight until it finishes. Read repair may still send the state that it has read to other
   * members, so no tombstone is removed meanwhile that this state could predate.
   */
  readonly #epoch: InFlightEpoch;
  /** Members that were asked for their whole state after their digest differed. */
  readonly #fetched = new Set<string>();
  /** Members that were too busy to answer. */
  readonly #busy = new Set<string>();
  readonly #unwatch: (() => void) | undefined;
  #deadlineAtMs: number;
  #deadline: Deadline;
  #patience: Deadline | undefined;
  #leaveWait: (() => void) | undefined;
  #answered = false;
  #finished = false;

  constructor(
    readonly node: ReadParts,
    readonly order: ReadOrder,
    readonly plan: ReadQuorum,
    readonly done: ReadDone,
    /** Called if the partition has new owners: the read must start again. */
    readonly onMoved: () => void,
  ) {
    const { key, deadlineAtMs } = order.request;
    const { needed, owners } = plan;
    const mode = node.buckets.modeOf(key.id);
    this.#accumulator = new GetAccumulator<Copy>(needed, owners, {
      merge: (a, b) => node.states.joinCopies(key, a, b, mode),
      digest: (copy) => copy.digest,
    });
    this.#fallbacks = new Fallbacks(node, key.partition, order.sloppy);
    this.#epoch = node.epochs.enter();
    order.request.enter();
    // The read stops if its client disconnects before the response. After the response, read repair goes on without the
    // client.
    this.#unwatch = order.request.hangup?.watch(() => {
      if (!this.#answered) this.#expire();
    });
    this.#deadlineAtMs = deadlineAtMs;
    this.#deadline = node.deadlines.at(deadlineAtMs, () => this.#expire());
  }

  /**
   * Begins the read. If this node is an owner, it reads its own state and then asks the other owners for digests. If it
   * is not, its own copy counts as that of a fallback, unless the read is strict.
   */
  start(): void {
    if (!this.#isOwner() && !this.#fallbacks.isAllowed) return this.#startWith(undefined);
    const { request } = this.order;
    const call: CallRecord = {
      member: this.node.self,
      asked: "state",
      askedAtMs: this.node.clock.monotonicMs(),
      endedAtMs: 0,
      answer: "none",
    };
    request.calls.push(call);
    this.node.replica.read(request.key, (held) => {
      if (this.#finished) return;
      call.endedAtMs = this.node.clock.monotonicMs();
      call.answer = held.kind;
      // The assignment may have changed while the store was reading.
      if (!this.node.fence.serves(request.key.partition, this.plan)) return this.#moved(this.node.self);
      if (!this.#isOwner()) this.#accumulator.addFallback(this.node.self);
      this.#startWith(held);
    });
  }

  #startWith(own: Held | undefined): void {
    if (own !== undefined) this.#takeOwn(own);
    // Without its own state, this node has nothing to compare digests with. So it asks the first owner that seems alive
    // for the whole state.
    const isKnown = own !== undefined && own.kind !== "unknown" && this.#isOwner();
    let wholeFrom = isKnown ? undefined : this.#firstAlive();
    for (const owner of this.plan.owners) {
      if (owner === this.node.self) continue;
      if (owner === wholeFrom) {
        wholeFrom = undefined;
        this.#fetch(owner);
      } else {
        this.#ask(owner, "digest");
      }
    }
    for (const owner of this.plan.owners) {
      if (owner !== this.node.self && !this.node.membership.seemsAlive(owner)) this.#accumulator.presumeSilent(owner);
    }
    this.#fillUp();
    this.#waitForSilence();
    this.#proceed();
  }

  #isOwner(): boolean {
    return this.plan.owners.includes(this.node.self);
  }

  /** Asks further fallbacks while fewer than R members have replied or are still expected to. */
  #fillUp(): void {
    while (!this.#answered && this.#accumulator.needsFallback) {
      const fallback = this.#fallbacks.next();
      if (fallback === undefined) return;
      this.#accumulator.addFallback(fallback);
      this.#ask(fallback, "peek");
    }
  }

  /** Treats members that do not reply for a while as down, long before the deadline, and asks fallbacks instead. */
  #waitForSilence(): void {
    if (!this.#fallbacks.isAllowed || this.#answered) return;
    const now = this.node.clock.monotonicMs();
    const afterMs = Math.min(limits.fallbackAfterMs, (this.order.request.deadlineAtMs - now) / 4);
    if (afterMs <= 0) return;
    this.#patience = this.node.deadlines.at(now + afterMs, () => {
      for (const { member } of this.#calls) this.#accumulator.presumeSilent(member);
      this.#proceed();
      this.#waitForSilence();
    });
  }

  #firstAlive(): string | undefined {
    const others = this.node.slowMembers.promptFirst(this.plan.owners.filter((owner) => owner !== this.node.self));
    return others.find((owner) => this.node.membership.seemsAlive(owner)) ?? others[0];
  }

  #takeOwn(held: Held): void {
    const self = this.node.self;
    const copy = recordOf(held);
    if (held.kind === "absent") this.#accumulator.absent(self);
    else if (held.kind !== "state") this.#accumulator.unknown(self, copy, copy?.digest ?? 0n);
    else this.#accumulator.state(self, held.record, held.record.digest);
  }

  #fetch(owner: string): void {
    this.#fetched.add(owner);
    this.#ask(owner, "fetch");
  }

  #ask(owner: string, kind: "fetch" | "digest" | "peek"): void {
    let isSync = true;
    const { request } = this.order;
    const { id } = request.key;
    // A fallback gets a `peek`, which has no epoch: it does not own the key, so it has no assignment to compare one
    // with.
    const message = (by: ByAssignment): Message => (kind === "peek" ? { kind, id } : { kind, id, ...by });
    const asked = kind === "digest" ? "digest" : "state";
    const call = new OwnerCall(this.node.calling, request, owner, asked, message, (reply) => {
      this.#calls.delete(call);
      if (reply.kind === "moved") return this.#moved(owner);
      this.#takeReply(owner, reply);
      if (!isSync) this.#proceed();
    });
    this.#calls.add(call);
    call.start();
    isSync = false;
  }

  /**
   * A replica has rejected the read's epoch. If this node has a newer assignment now, the read starts again with the
   * new owners, because the former ones may lack later writes. Otherwise that replica counts as unreachable.
   */
  #moved(owner: string): void {
    if (this.#finished) return;
    if (this.#answered || this.node.placements.of(this.order.request.key.partition).epoch === this.plan.epoch) {
      this.#accumulator.unreachable(owner);
      return this.#proceed();
    }
    this.#answered = true;
    this.#finished = true;
    this.#deadline.cancel();
    this.#patience?.cancel();
    for (const call of this.#calls) call.cancel();
    this.onMoved();
    this.#leave();
  }

  #takeReply(owner: string, reply: Message | NoReply): void {
    const accumulator = this.#accumulator;
    if (reply.kind === "digested") {
      if (reply.status === "state") accumulator.digest(owner, reply.digest);
      else if (reply.status === "absent") accumulator.absent(owner);
      else accumulator.unknown(owner, undefined, reply.digest);
    } else if (reply.kind === "fetched") {
      const copy = reply.body === undefined ? undefined : this.#copyOf(reply.body);
      if (reply.status === "absent") accumulator.absent(owner);
      else if (reply.status === "state" && copy !== undefined) accumulator.state(owner, copy, copy.digest);
      else accumulator.unknown(owner, copy, copy?.digest ?? 0n);
    } else {
      if (isBusy(reply)) this.#busy.add(owner);
      accumulator.unreachable(owner);
    }
  }

  /** Returns the state in a reply, or undefined if the bytes are damaged: those must not be merged. */
  #copyOf(body: Uint8Array): Copy | undefined {
    const { states } = this.node;
    return states.receive(body) && states.copyOf(this.order.request.key, body);
  }

  /**
   * Runs after each reply: fetches states whose digest differs, responds to the client when R members have replied, and
   * starts read repair when all have.
   */
  #proceed(): void {
    if (this.#finished) return;
    for (const owner of this.#accumulator.toFetch()) {
      if (this.#fetched.has(owner)) continue;
      if (owner === this.node.self) continue;
      this.#fetch(owner);
    }
    this.#fillUp();
    if (!this.#answered) this.#answerWhenDecided();
    if (this.#calls.size === 0) this.#finish();
  }

  #answerWhenDecided(): void {
    const { progress, needed, received, fallbacks, isUnproven } = this.#accumulator;
    // The read at the start of a write must leave time for the write itself. So if it has only fallbacks' replies and
    // all owners are presumed down, a caller that accepts an unproven "not found" (`isUnprovenFine`) gets that now.
    const isGoodEnough = this.order.isUnprovenFine === true && isUnproven && this.#accumulator.expected === 0;
    if (progress === "waiting" && !isGoodEnough) return;
    if (progress === "impossible" && this.#calls.size > 0 && !isGoodEnough)
      return this.#waitUntil(limits.failureGraceMs);
    this.#answered = true;
    const { request } = this.order;
    request.answeredAtMs = this.node.clock.monotonicMs();
    // The request's trace shows which replies have formed the quorum. That is recorded only if the trace will be used.
    // If the read is part of a write, it is always recorded, because the write may still turn out slow and be logged.
    const isPart = request.operation !== "get";
    if (isPart || request.isTold(request.answeredAtMs)) request.count(this.#accumulator.counted);
    this.#patience?.cancel();
    // An owner that has not heard of the bucket's deletion yet may have sent versions from before it. Those are left
    // out.
    const merged = this.node.deleted.copyLeft(request.key, this.#accumulator.merged);
    this.#waitForTheRest(merged?.body.length ?? 0);
    if (progress === "answer" || isGoodEnough) return this.done(ok({ merged, needed, received, fallbacks }));
    if (isUnproven) {
      const detail =
        "only fallbacks were reachable, and they do not have the key, so it may still exist: none of the key's " +
        `${this.plan.owners.length} replicas responded in time; try again`;
      return this.done(fail("quorum-not-met", detail, "none", { needed, received: 0 }));
    }
    const busy = this.#busy.size;
    if (busy > 0 && received + busy >= needed) return this.done(tooBusy(busy, "none"));
    const detail =
      `a read needs ${needed} of ${this.plan.owners.length} replicas and ${received} responded in time; try ` +
      "again, or ask for fewer with r";
    this.done(fail("quorum-not-met", detail, "none", { needed, received }));
  }

  /**
   * The client has its response. Further replies are only needed for read repair, so the node waits briefly for them,
   * and not at all if the reads that wait hold too much memory already.
   */
  #waitForTheRest(stateBytes: number): void {
    const { settings, repairWaits } = this.node;
    if (this.#calls.size === 0) return;
    this.#leaveWait = settings.readRepair ? repairWaits.enter(stateBytes) : undefined;
    if (this.#leaveWait === undefined) this.#expire();
    else this.#waitUntil(limits.readRepairWaitMs);
  }

  /** Moves the deadline to an earlier time. */
  #waitUntil(fromNowMs: number): void {
    const atMs = this.node.clock.monotonicMs() + fromNowMs;
    if (atMs >= this.#deadlineAtMs) return;
    this.#deadlineAtMs = atMs;
    this.#deadline.cancel();
    this.#deadline = this.node.deadlines.at(atMs, () => this.#expire());
  }

  #expire(): void {
    for (const call of this.#calls) {
      call.cancel();
      this.#accumulator.unreachable(call.member);
    }
    this.#calls.clear();
    for (const owner of this.plan.owners) this.#accumulator.unreachable(owner);
    if (!this.#answered) this.#answerWhenDecided();
    this.#finish();
  }

  #finish(): void {
    if (this.#finished) return;
    this.#finished = true;
    this.#deadline.cancel();
    this.#leaveWait?.();
    if (this.node.settings.readRepair) this.#repair();
    this.#leave();
  }

  #leave(): void {
    this.#unwatch?.();
    this.node.epochs.leave(this.#epoch);
    this.order.request.leave();
  }

  #repair(): void {
    const { state, targets } = this.#accumulator.repairPlan();
    if (state === undefined) return;
    const { request } = this.order;
    for (const { member, isComplete } of targets) {
      (request.repaired ??= []).push(member);
      this.node.readRepair.repair(member, request.key, state.body, isComplete);
    }
  }
}
