/**
 * Creates a write's version in the coordinator's copy of its key (Dynamo §4.4). This is where a write gets its dot: the next
 * counter of this node's actor. This file supplies the actor, the timestamp and the expiry. versions/write.ts computes the dot
 * and the new state for any key; for most writes, versions/plain/plain-state.ts computes the same on the fast path.
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import type { Stamp } from "../../base/hlc.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { expiryAt, STAYS } from "../../base/ttl.js";
import { unionOfContexts, type CausalContext } from "../../versions/context.js";
import { EMPTY_STATE, type KeyState } from "../../versions/key-state.js";
import { merge } from "../../versions/merge.js";
import { isEarlierOfClient, purgeScopeOf } from "../../versions/operation.js";
import type { PastOperation } from "../../versions/past-operation.js";
import { operationsMissing } from "../../versions/retries.js";
import type { Origin, Sibling } from "../../versions/sibling.js";
import { contentTypeOfPurge } from "../../versions/void-purge.js";
import { isUnused, stampFloor, write, type WriteResult } from "../../versions/write.js";
import type { FastWrite } from "../fast-path/fast-writes.js";
import { timedWriteRefusal, wrongClockRefusal } from "../plans/clock-check.js";
import type { VersionPlan } from "../plans/plans.js";
import { recordOf, type Change, type Held } from "../replica/held.js";
import type { Parsed } from "../replica/states.js";
import type { WriteParts } from "./collaborators.js";
import { discardingOf } from "./discarded-candidates.js";
import { siblingProblem } from "./sibling-bounds.js";
import { extensionOf, hasExtension, replacementOf, touchOf } from "./version-metadata.js";
import type { Put, WriteOrder, Written } from "./write-order.js";

/** The record that a write stores and replicates, and the response that it gives once W members have that record. */
export interface Decided {
  readonly change: Change;
  readonly value: Written;
}

type Created = Decided & Pick<WriteResult, "state" | "dot">;

/** This node's decoded state of a key, with the fields of its record that a write must carry over. */
export interface OwnCopy extends Pick<Change, "incomplete" | "lifetime" | "merged"> {
  readonly state: KeyState;
}

interface CreateOptions {
  /** False if the caller adds further versions before it stores the state, so that encoding this one would be wasted. */
  readonly needsBody?: boolean;
  /**
   * Whether the limit on the number of siblings applies to this version. A function may write several versions, one
   * after the other. It passes false if it writes no more versions than it replaces, because its write as a whole then
   * adds no sibling, even if one of its steps does.
   */
  readonly isBounded?: boolean;
  /**
   * The receipts of the versions that other owners have of the key. The new version may replace some of those versions
   * although this node has never received them. It must then carry their receipts, so that a late retry of their writes
   * is still recognized.
   */
  readonly fetched?: readonly PastOperation[] | undefined;
}

export class NewVersions {
  /** How many writes have left their key with more siblings than `limits.siblingsWarn`. */
  siblingWarnings = 0;
  /**
   * How many actors of departed members were dropped from version vectors since this node's start. Writes drop them to
   * keep the vectors short.
   */
  retiredActors = 0;

  constructor(private readonly node: WriteParts) {}

  /**
   * Returns the key's new state if the fast path can compute it. The caller must store it at once, because the record is not
   * locked. A write that must be refused gets undefined, and then its refusal from the general path.
   */
  createFast(order: WriteOrder<VersionPlan>): FastWrite | undefined {
    const { fastWrites, placements } = this.node;
    const { request, context, plan } = order;
    if (fastWrites === undefined || isPurge(plan) || !placements.isOwner(request.key.partition)) return undefined;
    const expiry = this.#expiryOf(order);
    if (!expiry.ok) return undefined;
    const extend = hasExtension(order) ? extensionOf.bind(undefined, this.node, order) : undefined;
    return fastWrites.write(request, plan, context, expiry.value, extend);
  }

  /** Creates the version of a put or a delete in `own`, this node's copy of the key. */
  createFor(put: Put, own: OwnCopy): Outcome<Decided> {
    if (isPurge(put.plan)) {
      const contentType = contentTypeOfPurge([own.state, put.fetched?.state ?? EMPTY_STATE], put.context);
      put.plan = { ...put.plan, contentType };
    }
    const created = this.create(put, own.state, own, { fetched: put.fetched?.operations });
    const isDelete = put.plan.value === undefined;
    return created.ok && isDelete ? ok(this.#withDiscarding(put, own.state, created.value)) : created;
  }

  /**
   * Adds the version that the write request `order` describes to the key's `state`, with a new dot. It removes the
   * siblings that the request's causal context covers.
   */
  create(
    order: WriteOrder<VersionPlan>,
    state: KeyState,
    local: Pick<Change, "incomplete" | "lifetime" | "merged">,
    { needsBody = true, isBounded = true, fetched = [] }: CreateOptions = {},
  ): Outcome<Created> {
    const { actors, attempts, buckets, clock, identity, placements, states, self } = this.node;
    const { plan, request } = order;
    const { key } = request;
    const context = contextWithOwn(order, state);
    // Another member may have created a version in this node's name, because of a bug or an attack. Its dot must not be
    // used again.
    const fresh = actors.nextFor((lifetime) => isUnused(lifetime, identity.instance, state, context));
    const expiry = this.#expiryOf(order);
    if (!expiry.ok) return expiry;
    // The timestamp must be later than those of the replaced versions, and than the last deletion of the bucket.
    const stamp = attempts.stampOf(request, Math.max(stampFloor(state, context), buckets.floorOf(key.id)) as Stamp);
    if (!stamp.ok) return stamp;
    const extension = hasExtension(order)
      ? (extensionOf(this.node, order, () => state) ?? { changes: undefined, touch: touchOf(order) })
      : undefined;
    const result = write(state, {
      mode: plan.mode,
      instance: identity.instance,
      lifetime: local.lifetime,
      fresh,
      context,
      stamp: stamp.value,
      deleted: plan.value === undefined,
      contentType: plan.contentType,
      value: plan.value ?? new Uint8Array(),
      expiresAtMs: expiry.value,
      changes: extension?.changes ?? replacementOf(this.node, plan, context, state),
      touch: extension?.touch,
      origin: originOf(self, plan, !placements.isOwner(key.partition)),
      operation: plan.operation && { id: plan.operation.id, check: plan.operation.check },
      receipt: plan.receipt,
      passedOnMax: plan.passedOnMax,
      missing: operationsMissing(fetched, context.vector, state.vector),
      isCurrentInstance: (instance) => this.#isCurrentInstance(key, instance),
    });
    const body = needsBody ? states.encode(result.state) : new Uint8Array();
    const values = states.live(result.state, clock.wallMs());
    const refusal = plan.value && this.#siblingRefusal(state, values, body.length, isBounded);
    if (refusal !== undefined) return refusal;
    if (result.lifetime === fresh) actors.take();
    this.retiredActors += result.retired;
    const { merged, incomplete } = local;
    return ok({
      change: { body, state: result.state, merged, incomplete, lifetime: result.lifetime },
      value: { context: states.sealContext(key, result.context), siblings: values.length },
      state: result.state,
      dot: result.dot,
    });
  }

  ownCopy(held: Held): OwnCopy {
    const record = recordOf(held);
    const state = record === undefined ? EMPTY_STATE : this.node.states.decode(record.body);
    return {
      state,
      merged: record && [{ body: record.body, state }],
      incomplete: held.kind === "unknown" && held.damaged,
      lifetime: this.node.actors.inForce(record?.lifetime),
    };
  }

  /** Merges a state from other owners into this node's record, `held`. It creates no version. */
  join(key: KeyId, theirs: Parsed, held: Held): Change {
    const { actors, buckets, replica, states } = this.node;
    const record = recordOf(held);
    const mine = record && states.parse(record.body);
    const merged = mine === undefined ? theirs : states.join(key, mine, theirs, buckets.modeOf(key.id));
    const lifetime = mine && replica.lifetimeAfter(actors.inForce(record?.lifetime), mine.state, merged.state);
    return {
      body: merged.body,
      merged: mine === undefined ? [theirs] : [mine, theirs],
      incomplete: held.kind === "unknown" && held.damaged,
      lifetime,
    };
  }

  /**
   * Lets the key's history keep the conflicting values that a delete removes (I924). A put with the context of siblings
   * resolves their conflict on purpose, and needs no such entry; a delete says nothing about which value was right.
   */
  #withDiscarding({ request, context, plan, fetched }: Put, own: KeyState, created: Created): Decided {
    const { change, value, state, dot } = created;
    const withFetched = (each: KeyState): KeyState =>
      fetched?.state === undefined ? each : merge(each, fetched.state, plan.mode);
    const discarding = discardingOf(this.node, request.key.id, {
      before: withFetched(own),
      after: withFetched(state),
      dot,
      read: plan.isBlindDelete ? [] : (version) => context.vector.covers(version.dot),
    });
    return { change: discarding ? { ...change, discardings: [discarding] } : change, value };
  }

  /**
   * Whether the actors of a member's instance must stay in version vectors. Those of departed members need not, except in
   * a key that is replicated to another cluster: its members are unknown here, and it may still hold their writes (I660).
   */
  #isCurrentInstance(key: KeyId, instance: number): boolean {
    const { linkHolds, membership } = this.node;
    return linkHolds.isLinked(key.id) || membership.memberTable.members().some((each) => each.instance === instance);
  }

  /** When the new version expires (undefined for never), or a refusal if the write depends on a clock that may be wrong. */
  #expiryOf({ plan, copies }: WriteOrder<VersionPlan>): Outcome<number | undefined> {
    const { clock, membership } = this.node;
    const isLww = plan.mode === "lww";
    const isByTtl = plan.ttlSeconds !== undefined && plan.ttlSeconds !== STAYS;
    // In buckets that keep siblings, the timestamp decides nothing and is only shown to people. So a wrong clock is no
    // reason to refuse a write there.
    if (isLww && membership.clockOffMs !== 0) return wrongClockRefusal(membership.clockOffMs);
    const doubt = isLww || isByTtl ? membership.clockDoubt : undefined;
    const refusal = doubt && timedWriteRefusal(doubt, copies);
    if (refusal !== undefined) return refusal;
    if (!isByTtl) return ok(plan.value && plan.expiresAtMs);
    // If the members' clocks differ a little, the TTL counts from the clock that is furthest ahead, so that the value
    // cannot expire early.
    return ok(expiryAt(Math.max(clock.wallMs(), doubt?.latestMs ?? 0), plan.ttlSeconds, undefined));
  }

  #siblingRefusal(
    stateBefore: KeyState,
    after: readonly Sibling[],
    stateBytes: number,
    isBounded: boolean,
  ): Outcome<never> | undefined {
    const { settings, states, clock } = this.node;
    const before = isBounded ? states.live(stateBefore, clock.wallMs()) : after;
    if (after.length > limits.siblingsWarn) this.siblingWarnings++;
    const stateBytesBefore = (): number => states.encode(stateBefore).length;
    const problem = siblingProblem(settings, { before, after, stateBytes, stateBytesBefore });
    return problem === undefined ? undefined : fail("too-many-siblings", problem);
  }
}

function originOf(node: string, { writer, followsRead: hasContext }: VersionPlan, fallback: boolean): Origin {
  return writer === undefined
    ? { node, fallback, context: hasContext }
    : { node, fallback, context: hasContext, writer };
}

/**
 * Returns the context of all that a write replaces. With `replacesOwn`, that includes the same client's earlier writes in
 * this node's copy: the client may have forgotten their contexts, or a response was lost. The whole vector clock of each is
 * added, not only its dot, so that the new version's clock has no gaps.
 */
function contextWithOwn({ plan, context }: WriteOrder<VersionPlan>, { siblings }: KeyState): CausalContext {
  const { operation, replacesOwn } = plan;
  if (!replacesOwn || operation === undefined) return context;
  let seen = context;
  for (const earlier of siblings) {
    const isOwn = earlier.operation !== undefined && isEarlierOfClient(earlier.operation, operation);
    if (isOwn && !seen.vector.covers(earlier.dot))
      seen = unionOfContexts(seen, { vector: earlier.clock, stamp: earlier.stamp });
  }
  return seen;
}

function isPurge({ value, operation }: VersionPlan): boolean {
  return value === undefined && purgeScopeOf(operation) !== undefined;
}
