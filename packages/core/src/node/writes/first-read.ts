/**
 * The quorum read with which some puts begin (step 1 in put.ts), and the conditions that are checked against its result.
 * A retry reads to find its first attempt, a put with If-None-Match to find an existing value, a delete without a context
 * to find the versions that it removes, and a touch to find out whether its key still exists.
 */
import { editBytesMax } from "../../base/document-size.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import { wait, waitFor, type Task } from "../../base/task.js";
import { contextOf, unionOfContexts } from "../../versions/context.js";
import type { KeyState } from "../../versions/key-state.js";
import { purgeScopeOf } from "../../versions/operation.js";
import { operationsOf } from "../../versions/retries.js";
import type { Sibling } from "../../versions/sibling.js";
import type { PutDone } from "../../wire/messages.js";
import { timedReadRefusal } from "../plans/clock-check.js";
import type { PutPlan } from "../plans/plans.js";
import { tooLarge } from "../plans/write-plan.js";
import type { ReadDone, ReadOrder, ReadResult } from "../quorums/get-driver.js";
import { recordOf } from "../replica/held.js";
import type { WriteParts } from "./collaborators.js";
import { responseOf, type Put } from "./write-order.js";

/** The result of the quorum read, with the merged state decoded. */
export interface QuorumRead extends ReadResult {
  readonly state: KeyState;
}

/**
 * False if the kind of put alone shows that it needs no quorum read before it writes. {@link FirstRead.isNeeded}
 * decides the other cases.
 */
export function mayNeedRead({ readsFirst, touch }: PutPlan): boolean {
  return readsFirst || touch !== undefined;
}

export class FirstRead {
  constructor(
    private readonly node: WriteParts,
    private readonly readQuorum: (order: ReadOrder, done: ReadDone) => void,
  ) {}

  /**
   * Whether the put must read from a quorum before it writes. Its plan says so, except for a touch, which writes a
   * value again with a new expiry. A touch needs the read only if this node has no record of the key: the key may have
   * been deleted and its tombstone removed, and the touch must not bring it back.
   */
  *isNeeded({ request, plan }: Put): Task<boolean> {
    if (plan.readsFirst || plan.touch === undefined) return plan.readsFirst;
    return yield* wait((done) => this.node.replica.read(request.key, (held) => done(recordOf(held) === undefined)));
  }

  *read({ request, plan }: Put): Task<Outcome<QuorumRead>> {
    // If only fallbacks respond and do not have the key, an owner may have it all the same. A retry accepts that result
    // and writes, so that the store stays writable. A put that must replace everything that the key holds fails
    // instead.
    const order = { request, r: "quorum", sloppy: plan.sloppy, isUnprovenFine: !plan.replacesFound } as const;
    const outcome = yield* waitFor<Outcome<ReadResult>>(undefined, (done) => this.readQuorum(order, done));
    if (outcome.ok) {
      const { merged, needed, received, fallbacks } = outcome.value;
      return ok({ merged, needed, received, fallbacks, state: this.node.states.stateOf(merged) });
    }
    // This attempt has written nothing. But if it is a retry, its first attempt may have taken effect.
    const effect = plan.operation?.maybeRetry === true ? "unknown" : "none";
    return { ok: false, failure: { ...outcome.failure, effect } };
  }

  /**
   * Checks the put against the state from its quorum read. Returns its outcome if it needs no new version: for example,
   * If-None-Match has found a value, or a delete has found none. Otherwise returns undefined. A put that is to replace
   * all current versions, such as a delete without a context, gets the read's context here.
   */
  *applyConditions(put: Put, read: QuorumRead): Task<Outcome<PutDone> | undefined> {
    // If the put's first attempt has taken effect, its conditions held at that time. Checking them again would fail on
    // its own value.
    if (put.stateWithFirstAttempt !== undefined) return undefined;
    const { states, clock } = this.node;
    const { plan } = put;
    const values = states.live(read.state, clock.wallMs());
    const refusal = this.#clockRefusal(plan, read.state) ?? this.#sizeRefusal(plan, values);
    if (refusal !== undefined) return refusal;
    if (plan.ifAbsent && values.length > 0)
      return yield* this.#endWithoutEffect(put, fail("exists", "the key has a value already"));
    const touchesNothing = plan.touch !== undefined && read.merged === undefined && read.fallbacks === 0;
    // A purge needs its tombstone in any case, because the key may still have a history.
    const deletesNothing = plan.isBlindDelete && values.length === 0 && purgeScopeOf(plan.operation) === undefined;
    if (touchesNothing || deletesNothing) {
      const context = states.sealContext(put.request.key, contextOf(read.state));
      return yield* this.#endWithoutEffect(put, ok(responseOf({ context, siblings: 0 }, read)));
    }
    if (plan.replacesFound) {
      put.context = unionOfContexts(put.context, contextOf(read.state));
      put.fetched = { operations: operationsOf(read.state), state: read.state };
    }
    return undefined;
  }

  /** Refuses a put that depends on whether a value has expired, while the members' clocks disagree about that. */
  #clockRefusal({ ifAbsent, isBlindDelete }: PutPlan, state: KeyState): Outcome<never> | undefined {
    const doubt = this.node.membership.clockDoubt;
    return doubt && (ifAbsent || isBlindDelete) ? timedReadRefusal(this.node.states, doubt, state) : undefined;
  }

  /**
   * A value above the size limit is allowed only if the key's siblings together are about as large, because it may then
   * be their merge, which a client must be able to write back (I922).
   */
  #sizeRefusal({ isOversize, value }: PutPlan, values: readonly Sibling[]): Outcome<never> | undefined {
    if (!isOversize || value === undefined) return undefined;
    const heldBytes = values.reduce((sum, sibling) => sum + sibling.value.length, 0);
    const bytesMax = editBytesMax(this.node.settings.valueBytesMax, heldBytes);
    return value.length > bytesMax ? tooLarge(value, bytesMax) : undefined;
  }

  /**
   * Stores a receipt with the outcome on the owners, and then returns that outcome. Without the receipt, a retry could find
   * the key changed and take effect: a repeated delete would remove a value that was written since (I954).
   */
  *#endWithoutEffect({ request, plan, copies }: Put, outcome: Outcome<PutDone>): Task<Outcome<PutDone>> {
    const { noEffect } = this.node;
    const receipts = noEffect.receiptsOf(request.key, plan.operation, outcome.ok ? undefined : outcome.failure.code);
    yield* waitFor(undefined, (done) => noEffect.keep(request, receipts, copies, done));
    return outcome;
  }
}
