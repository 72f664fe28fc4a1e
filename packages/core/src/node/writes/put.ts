/**
 * Applies a PUT or DELETE at its coordinator. Reads from a quorum first if the request needs that, then creates one
 * version with a new dot (SPEC, I6).
 */
import { editBytesMax } from "../../base/document-size.js";
import { fail, ok, type Failure, type Outcome } from "../../base/failure.js";
import type { Stamp } from "../../base/hlc.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { expiryAt, STAYS } from "../../base/ttl.js";
import { MISMATCH, refusedBefore, type EarlierAttempt } from "../../receipts/earlier-attempt.js";
import { bodyIn } from "../../replication/record.js";
import { contextOf, contextOfAdopted, type CausalContext } from "../../versions/context.js";
import { EMPTY_STATE, type KeyState } from "../../versions/key-state.js";
import { merge } from "../../versions/merge.js";
import { isEarlierOfClient } from "../../versions/operation.js";
import type { PastOperation } from "../../versions/past-operation.js";
import { operationsMissing, operationsOf } from "../../versions/retries.js";
import type { Origin, Sibling } from "../../versions/sibling.js";
import { isUnused, stampFloor, write, type WriteResult } from "../../versions/write.js";
import { hadNoEffect } from "../receipts/no-effect.js";
import type { PutDone } from "../../wire/messages.js";
import { compute } from "../../base/computation.js";
import { RECORD_CHANGES } from "../../merging/write/patching.js";
import type { Reply } from "../api/api.js";
import type { Request } from "../api/request.js";
import { NOT_SEARCHED, type Searched } from "../receipts/dot-search.js";
import { refusalIn } from "../receipts/no-effect.js";
import { timedReadRefusal, timedWriteRefusal, wrongClockRefusal } from "../plans/clock-check.js";
import type { WriteParts } from "./collaborators.js";
import { discardingOf } from "./discarded-candidates.js";
import { comparisonOf, extensionOf, hasExtension, isLongWork, touchOf } from "./version-metadata.js";
import type { ReadDone, ReadOrder, ReadResult } from "../quorums/get-driver.js";
import type { PutPlan, VersionPlan } from "../plans/plans.js";
import { PutDriver, type PutOrder } from "../quorums/put-driver.js";
import { siblingProblem } from "./sibling-bounds.js";
import { findUnheld } from "./unheld-versions.js";
import { recordOf, type Change, type Held } from "../replica/held.js";
import type { Copy, Parsed } from "../replica/states.js";
import type { FastWrite } from "../fast-path/fast-writes.js";
import { tooLarge } from "../plans/write-plan.js";

export interface WriteOrder<Plan = PutPlan> {
  readonly request: Request;
  readonly plan: Plan;
  readonly context: CausalContext;
  /** On how many disks the write must be. */
  readonly copies: number;
  /** The operations of the versions that a read has found, if the write replaces these. */
  readonly found?: readonly PastOperation[];
  /** The state that other owners have told of. This node's copy may lack some of the versions that the write replaces. */
  readonly read?: KeyState | undefined;
  /** What the journals know of earlier attempts. */
  readonly searched?: Searched | undefined;
}

/** The result of a write for its client. */
interface Written {
  /** Sealed. */
  readonly context: Uint8Array;
  /** The number of values that this node now has for the key. */
  readonly siblings: number;
}

interface Decided {
  readonly change: Change;
  readonly value: Written;
}

type Counted = Pick<PutDone, "needed" | "received" | "fallbacks">;
type Decision = Outcome<Decided>;

/** Stops a write whose first attempt needs no state. No caller gets it. */
const SETTLED = fail("exists", "an earlier attempt has settled this write");

export class Writes {
  siblingWarnings = 0;
  retiredActors = 0;

  constructor(
    readonly node: WriteParts,
    readonly read: (order: ReadOrder, done: ReadDone) => void,
  ) {}

  start(order: WriteOrder, reply: Reply<PutDone>): void {
    if (order.plan.readsFirst) return this.#readFirst(order, reply);
    if (order.plan.touch === undefined) return this.#write(order, undefined, reply);
    // If this node has nothing of a touched key, the key may be deleted, and its tombstone reaped already.
    this.node.replica.read(order.request.key, (held) =>
      recordOf(held) === undefined ? this.#readFirst(order, reply) : this.#write(order, undefined, reply),
    );
  }

  #readFirst(order: WriteOrder, reply: Reply<PutDone>): void {
    const { request, plan } = order;
    // A retry searches for its first attempt, but finding it is not guaranteed. So it may continue if only fallbacks
    // answered and found nothing.
    const read = { request, r: "quorum", sloppy: plan.sloppy, isUnprovenFine: !plan.replacesFound } as const;
    this.read(read, (outcome) => {
      if (!outcome.ok) return reply(this.#notLooked(order, outcome.failure));
      const { merged, received, fallbacks } = outcome.value;
      const state = this.node.states.stateOf(merged);
      const goOn = (searched?: Searched): void =>
        this.#writeAfterRead({ ...order, searched }, outcome.value, state, reply);
      const { operation } = plan;
      // An empty state covers no receipt, so most writes of a new key need no search.
      const isNew = merged === undefined && !mayHaveNoEffect(plan);
      if (operation === undefined || isNew || this.#earlier(order, state).kind === "done") goOn();
      else if (operation.maybeRetry)
        this.node.dotSearch.searchOwners(request, this.node.dotSearch.idsOf(operation), received - fallbacks, goOn);
      else this.node.dotSearch.searchHere(request.key, this.node.dotSearch.idsOf(operation), goOn);
    });
  }

  /**
   * The owners could not be read, so nothing was written now. But if this is a retry, its first attempt may have taken
   * effect.
   */
  #notLooked({ plan }: WriteOrder, failure: Failure): Outcome<never> {
    const effect = plan.operation?.maybeRetry === true ? "unknown" : "none";
    return { ok: false, failure: { ...failure, effect } };
  }

  /**
   * Continues after a quorum read. A retry looks for its first attempt, a write with If-None-Match for an existing
   * value, a delete for the versions to remove, and a touch for any trace of the key.
   */
  #writeAfterRead(order: WriteOrder, read: ReadResult, state: KeyState, reply: Reply<PutDone>): void {
    const seen = read.merged;
    const earlier = this.#earlier(order, state);
    if (earlier.kind === "done") {
      if (!this.#isSettled(state, earlier.receipt)) return this.#write(order, seen, reply);
      return reply(this.#settled(order, earlier.receipt, this.#liveCount(state), read));
    }
    if (earlier.kind === "mismatch") return reply(earlier.refusal);
    if (order.searched?.failure !== undefined && !order.plan.sloppy) return reply(order.searched.failure);
    if (earlier.kind === "unknown") this.node.dotSearch.uncertainRetries++;
    const doubt = this.node.membership.clockDoubt;
    const isByLiveness = order.plan.ifAbsent || order.plan.isBlindDelete;
    const refusal = doubt && isByLiveness ? timedReadRefusal(this.node.states, doubt, state) : undefined;
    if (refusal !== undefined) return reply(refusal);
    const values = this.node.states.live(state, this.node.clock.wallMs());
    if (order.plan.isOversize) {
      const heldBytes = values.reduce((sum, { value }) => sum + value.length, 0);
      const value = order.plan.value as Uint8Array;
      const most = editBytesMax(this.node.settings.valueBytesMax, heldBytes);
      if (value.length > most) return reply(tooLarge(value, most));
    }
    const isLive = values.length > 0;
    if (order.plan.ifAbsent && isLive)
      return this.#endWithoutEffect(order, fail("exists", "the key has a value already"), reply);
    const touchesNothing = order.plan.touch !== undefined && seen === undefined && read.fallbacks === 0;
    if (touchesNothing || (order.plan.isBlindDelete && !isLive))
      return this.#endWithoutEffect(order, ok(doneOf(this.#written(order, contextOf(state), 0), read)), reply);
    if (!order.plan.replacesFound) return this.#write(order, undefined, reply);
    const { request, plan, copies, searched } = order;
    const context = union(order.context, contextOf(state));
    const found = operationsOf(state);
    this.#write({ request, context, plan, copies, searched, found, read: state }, undefined, reply);
  }

  #endWithoutEffect({ request, plan, copies }: WriteOrder, outcome: Outcome<PutDone>, reply: Reply<PutDone>): void {
    const { noEffect } = this.node;
    const receipts = noEffect.receiptsOf(request.key, plan.operation, outcome.ok ? undefined : outcome.failure.code);
    noEffect.keep(request, receipts, copies, () => reply(outcome));
  }

  /** Whether the first attempt had no effect. Then there is no state to confirm. */
  #isSettled(state: KeyState, receipt: PastOperation): boolean {
    return !state.vector.covers(receipt.dot) && hadNoEffect(receipt);
  }

  /** The answer to such a write. Its context must not cover what was written since. */
  #settled(order: WriteOrder, receipt: PastOperation, siblings: number, counted: Counted): Outcome<PutDone> {
    const refusal = refusalIn(receipt);
    return refusal ? refusedBefore(refusal) : ok(doneOf(this.#written(order, order.context, siblings), counted));
  }

  /**
   * `earlier`: the state in which a retry found its first attempt. It is merged into this node's copy and sent to the
   * owners, so that W disks have it.
   */
  #write(order: WriteOrder, earlier: Copy | undefined, reply: Reply<PutDone>): void {
    const { request, plan, searched } = order;
    const { operation, w, sloppy } = plan;
    const fast = earlier === undefined && !searched?.receipts.length ? this.fast(order) : undefined;
    if (fast !== undefined) return this.store({ request, w, sloppy }, fast, reply);
    if (operation !== undefined && searched === undefined) {
      const goOn = (here: Searched): void => this.#write({ ...order, searched: here }, earlier, reply);
      if (this.node.dotSearch.mayHave(request.key, operation))
        return this.node.dotSearch.searchHere(request.key, this.node.dotSearch.idsOf(operation), goOn);
    }
    if (earlier === undefined && this.#mayReplaceUnheld(order)) {
      const goOn = (found: readonly PastOperation[], read?: KeyState): void =>
        this.#write({ ...order, found, read }, undefined, reply);
      return findUnheld(this.node, order.request, order.context.vector, goOn);
    }
    this.#recordAhead(order, (recorded) =>
      new PutDriver<Written>(this.node.putting, { request, w, sloppy }, (outcome) => {
        if (outcome.ok) reply(ok(doneOf(outcome.value.value, outcome.value)));
        else reply(outcome === SETTLED ? this.#settledHere(order) : outcome);
      }).start((held) => this.#decide(recorded, earlier, held)),
    );
  }

  /** For a first attempt that arrives again. */
  #settledHere(order: WriteOrder): Outcome<PutDone> {
    const earlier = this.#earlier(order, EMPTY_STATE);
    if (earlier.kind !== "done") return MISMATCH;
    return this.#settled(order, earlier.receipt, 0, { needed: order.copies, received: order.copies, fallbacks: 0 });
  }

  /**
   * The record of a large value, or of a write that replaces siblings, may take long. It depends only on the
   * context, so the key need not be held. After three quarters of its time, the write goes on without a record.
   */
  #recordAhead(order: WriteOrder, then: (order: WriteOrder) => void): void {
    const { clock, replica, states } = this.node;
    const { primitives } = states;
    const { request, plan } = order;
    if (primitives.offload === undefined || plan.changes !== "compare") return then(order);
    let isOver = false;
    let giveUp: (() => void) | undefined;
    const goOn = (changes: VersionPlan["changes"]): void => {
      if (isOver) return;
      isOver = true;
      deadline.cancel();
      giveUp?.();
      then({ ...order, plan: { ...plan, changes } });
    };
    const deadline = this.node.putting.deadlines.at((clock.monotonicMs() + 3 * request.deadlineAtMs) / 4, () =>
      goOn(undefined),
    );
    replica.read(request.key, (held) => {
      if (isOver) return;
      const record = recordOf(held);
      const input = comparisonOf(this.node, order, record === undefined ? EMPTY_STATE : states.decode(record.body));
      if (input === undefined || !isLongWork(this.node, input)) return goOn("compare");
      giveUp = compute(primitives, RECORD_CHANGES, input, (made) => goOn(made.ok ? made.value : undefined));
    });
  }

  /** A fallback does not ask: it coordinates because the owners are silent. Last-write-wins has no use for the answer. */
  #mayReplaceUnheld({ found, context, plan, request }: WriteOrder): boolean {
    const { placements, replica, states } = this.node;
    if (found !== undefined || context.vector.isEmpty || plan.mode === "lww") return false;
    if (!placements.isOwner(request.key.partition)) return false;
    const record = replica.glance(request.key);
    return record === undefined || record === "absent" || !states.vectorOf(bodyIn(record)).dominates(context.vector);
  }

  /** The new state, if the fast path can compute it. It must be stored at once. A write that must be refused is left to the general path. */
  fast(order: WriteOrder<VersionPlan>): FastWrite | undefined {
    const { fastWrites, placements } = this.node;
    const { request, context, plan } = order;
    if (fastWrites === undefined || !placements.isOwner(request.key.partition)) return undefined;
    const expiry = this.#expiryOf(order);
    if (!expiry.ok) return undefined;
    const extend = hasExtension(order) ? extensionOf.bind(undefined, this.node, order) : undefined;
    return fastWrites.write(request, plan, context, expiry.value, extend);
  }

  /** Brings a state from {@link fast} to W disks. */
  store(order: PutOrder, write: FastWrite, reply: Reply<PutDone>): void {
    const isLive = write.hasValue && (write.expiresAtMs === undefined || write.expiresAtMs > this.node.clock.wallMs());
    new PutDriver<Written>(this.node.putting, order, (outcome) =>
      reply(outcome.ok ? ok(doneOf(outcome.value.value, outcome.value)) : outcome),
    ).startWith(write, { context: write.context, siblings: isLive ? 1 : 0 });
  }

  #written({ request }: Pick<WriteOrder, "request">, context: CausalContext, siblings: number): Written {
    return { context: this.node.states.sealContext(request.key, context), siblings };
  }

  #decide(order: WriteOrder, earlier: Copy | undefined, held: Held): Decision {
    const { states, actors } = this.node;
    const record = recordOf(held);
    const incomplete = held.kind === "unknown" && held.damaged;
    const lifetime = actors.inForce(record?.lifetime);
    if (earlier !== undefined) {
      // The first attempt was found, so no new version is created. Its state is merged and sent again, until W disks
      // have it.
      const change = this.join(order.request.key, states.parse(earlier.body), held);
      const merged = states.decode(change.body);
      // This node may have a write that has replaced the first attempt since.
      const adopted = this.#adopted(order, merged) ?? this.#adopted(order, states.decode(earlier.body));
      if (adopted?.ok) return ok({ change, value: this.#written(order, adopted.value, this.#liveCount(merged)) });
    }
    const state = record === undefined ? EMPTY_STATE : states.decode(record.body);
    const adopted = this.#adopted(order, state);
    if (adopted?.ok === false) return adopted;
    if (adopted !== undefined && record !== undefined) {
      const change = { body: record.body, incomplete, lifetime };
      return ok({ change, value: this.#written(order, adopted.value, this.#liveCount(state)) });
    }
    const minted = this.mint(order, state, { incomplete, lifetime, merged: record && [{ body: record.body, state }] });
    return minted.ok && order.plan.value === undefined ? ok(this.#asDelete(order, state, minted.value)) : minted;
  }

  /** A put with the context of siblings resolves them. A delete says nothing about them, so their candidates are kept. */
  #asDelete(
    { request, context, plan, read }: WriteOrder,
    own: KeyState,
    { change, value, state, dot }: Decided & Pick<WriteResult, "state" | "dot">,
  ): Decided {
    const withRead = (each: KeyState): KeyState => (read === undefined ? each : merge(each, read, plan.mode));
    const discarding = discardingOf(this.node, request.key.id, {
      before: withRead(own),
      after: withRead(state),
      dot,
      read: plan.isBlindDelete ? [] : (version) => context.vector.covers(version.dot),
    });
    return { change: discarding ? { ...change, discardings: [discarding] } : change, value };
  }

  /** Merges a state that was written before with this node's copy. */
  join(key: KeyId, earlier: Parsed, held: Held): Change {
    const { actors, replica, states } = this.node;
    const record = recordOf(held);
    const mine = record && states.parse(record.body);
    const merged = mine === undefined ? earlier : states.join(key, mine, earlier, this.node.buckets.modeOf(key.id));
    const lifetime = mine && replica.lifetimeAfter(actors.inForce(record?.lifetime), mine.state, merged.state);
    return {
      body: merged.body,
      merged: mine === undefined ? [earlier] : [mine, earlier],
      incomplete: held.kind === "unknown" && held.damaged,
      lifetime,
    };
  }

  /** Creates the new version in `state`, this node's copy. Without `isBounded`, it only takes the place of a sibling that its write has replaced. */
  mint(
    order: WriteOrder<VersionPlan>,
    state: KeyState,
    local: Omit<Change, "body">,
    { needsBody = true, isBounded = true } = {},
  ): Outcome<Decided & Pick<WriteResult, "state" | "dot">> {
    const { actors, clock, identity, states, self } = this.node;
    const { plan } = order;
    const context = contextWithOwn(order, state);
    // Another member may have created a version in this node's name, because of a bug or an attack. Its dot must not be
    // used again.
    const fresh = actors.nextFor((lifetime) => isUnused(lifetime, identity.instance, state, context));
    const expiry = this.#expiryOf(order);
    if (!expiry.ok) return expiry;
    const expiresAtMs = expiry.value;
    const floor = Math.max(stampFloor(state, context), this.node.buckets.floorOf(order.request.key.id)) as Stamp;
    const stamp = this.node.attempts.stampOf(order.request, floor);
    if (!stamp.ok) return stamp;
    const extension = hasExtension(order)
      ? (extensionOf(this.node, order, () => state) ?? { changes: undefined, touch: touchOf(order) })
      : undefined;
    const written = write(state, {
      mode: plan.mode,
      instance: identity.instance,
      lifetime: local.lifetime,
      fresh,
      context,
      stamp: stamp.value,
      deleted: plan.value === undefined,
      contentType: plan.contentType,
      value: plan.value ?? new Uint8Array(),
      expiresAtMs,
      changes: extension?.changes,
      touch: extension?.touch,
      origin: originOf(self, plan, !this.node.placements.isOwner(order.request.key.partition)),
      operation: plan.operation && { id: plan.operation.id, check: plan.operation.check },
      receipt: plan.receipt,
      passedOnMax: plan.passedOnMax,
      missing: operationsMissing(order.found ?? [], context.vector, state.vector),
      // Another site's members are unknown here, and that site may still hold what a departed member wrote (I660).
      isCurrentInstance: (instance) =>
        this.node.linkHolds.isLinked(order.request.key.id) ||
        this.node.membership.memberTable.members().some((member) => member.instance === instance),
    });
    const body = needsBody ? states.encode(written.state) : new Uint8Array();
    const shown = states.live(written.state, clock.wallMs());
    const refused = plan.value && this.#tooManySiblings(state, shown, body.length, isBounded);
    if (refused !== undefined) return refused;
    if (written.lifetime === fresh) actors.take();
    this.retiredActors += written.retired;
    const change = {
      body,
      state: written.state,
      merged: local.merged,
      incomplete: local.incomplete,
      lifetime: written.lifetime,
    };
    return ok({
      change,
      value: this.#written(order, written.context, shown.length),
      state: written.state,
      dot: written.dot,
    });
  }

  /** When the new version expires, or why this node's time is not good enough for the write. */
  #expiryOf({ plan, copies }: WriteOrder<VersionPlan>): Outcome<number | undefined> {
    const { clock, membership } = this.node;
    const isLww = plan.mode === "lww";
    const isByTtl = plan.ttlSeconds !== undefined && plan.ttlSeconds !== STAYS;
    // In buckets that keep siblings, the stamp decides nothing and is only shown to people. So a wrong clock is no
    // reason to refuse a write there.
    if (isLww && membership.clockOffMs !== 0) return wrongClockRefusal(membership.clockOffMs);
    const doubt = isLww || isByTtl ? membership.clockDoubt : undefined;
    const refusal = doubt && timedWriteRefusal(doubt, copies);
    if (refusal !== undefined) return refusal;
    if (!isByTtl) return ok(plan.value && plan.expiresAtMs);
    // Of clocks that differ a little, the latest counts, so that the value does not end early if that one is right.
    return ok(expiryAt(Math.max(clock.wallMs(), doubt?.latestMs ?? 0), plan.ttlSeconds, undefined));
  }

  #liveCount(state: KeyState): number {
    return this.node.states.live(state, this.node.clock.wallMs()).length;
  }

  #tooManySiblings(
    stateBefore: KeyState,
    after: readonly Sibling[],
    stateBytes: number,
    isBounded: boolean,
  ): Outcome<never> | undefined {
    const { settings, states, clock } = this.node;
    const before = isBounded ? this.node.states.live(stateBefore, clock.wallMs()) : after;
    if (after.length > limits.siblingsWarn) this.siblingWarnings++;
    const stateBytesBefore = (): number => states.encode(stateBefore).length;
    const problem = siblingProblem(settings, { before, after, stateBytes, stateBytesBefore });
    return problem === undefined ? undefined : fail("too-many-siblings", problem);
  }

  /**
   * Returns the context for a retry whose first attempt is in `state`, or a failure if its id was used for another
   * write; undefined if neither is there.
   */
  #adopted(order: WriteOrder, state: KeyState): Outcome<CausalContext> | undefined {
    const earlier = this.#earlier(order, state);
    if (earlier.kind === "done" && this.#isSettled(state, earlier.receipt)) return SETTLED;
    if (earlier.kind === "done") return ok(contextOfAdopted(order.context, earlier.receipt.dot, earlier.receipt.stamp));
    return earlier.kind === "mismatch" ? earlier.refusal : undefined;
  }

  #earlier({ plan, request, searched = NOT_SEARCHED }: WriteOrder, state: KeyState): EarlierAttempt<PastOperation> {
    if (plan.operation === undefined) return { kind: "new" };
    return this.node.dotSearch.earlier(request.key, plan.operation, state, searched);
  }
}

function mayHaveNoEffect({ ifAbsent, touch, isBlindDelete }: PutPlan): boolean {
  return ifAbsent || touch !== undefined || isBlindDelete;
}

function doneOf({ context, siblings }: Written, { needed, received, fallbacks }: Counted): PutDone {
  return { kind: "put-done", context, siblings, needed, received, fallbacks };
}

function originOf(node: string, { writer, followsRead: hasContext }: VersionPlan, fallback: boolean): Origin {
  return writer === undefined
    ? { node, fallback, context: hasContext }
    : { node, fallback, context: hasContext, writer };
}

/**
 * Returns what a write replaces. On request, it also replaces the client's own earlier writes that are in this node's
 * copy: the client may have forgotten their contexts, or an answer was lost. The clock of each is added as a whole, so
 * that the new version's clock has no gaps.
 */
function contextWithOwn({ plan, context }: WriteOrder<VersionPlan>, { siblings }: KeyState): CausalContext {
  const { operation, replacesOwn } = plan;
  if (!replacesOwn || operation === undefined) return context;
  let seen = context;
  for (const earlier of siblings) {
    const isOwn = [operation, operation.alias].some(
      (name) => name && earlier.operation && isEarlierOfClient(earlier.operation, name),
    );
    if (isOwn && !seen.vector.covers(earlier.dot)) seen = union(seen, { vector: earlier.clock, stamp: earlier.stamp });
  }
  return seen;
}

function union(a: CausalContext, b: CausalContext): CausalContext {
  return { vector: a.vector.union(b.vector), stamp: a.stamp > b.stamp ? a.stamp : b.stamp };
}
