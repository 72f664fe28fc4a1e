/**
 * Makes a put take effect once, however often it arrives (I13, decision 81). All attempts of a put have the same operation id.
 * The attempt that takes effect leaves a receipt with that id and its dot: first in the key's state, and later in the journal.
 *
 * A retry that finds such a receipt creates no second version. It *adopts* the first attempt's version instead, and replicates
 * the key's state again, because the first attempt may have reached fewer than W disks. A receipt counts only if that state
 * covers its dot, because otherwise there is no version to adopt.
 *
 * A retry that finds none creates a version with a dot of its own, even if it could not ask enough owners to be sure: the
 * store must stay writable. If the first attempt surfaces later, the put has two dots. That does no harm, because both versions
 * have the same operation id: readers are shown only one (versions/key-state.ts), and a write that replaces either removes
 * both (versions/retries.ts).
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { wait, waitFor, type Task } from "../../base/task.js";
import { MISMATCH, refusedBefore, type EarlierAttempt } from "../../receipts/earlier-attempt.js";
import { contextOfAdopted, type CausalContext } from "../../versions/context.js";
import { EMPTY_STATE, type KeyState } from "../../versions/key-state.js";
import type { PastOperation } from "../../versions/past-operation.js";
import type { PutDone } from "../../wire/messages.js";
import { NOT_SEARCHED, type Searched } from "../receipts/dot-search.js";
import { hadNoEffect, refusalIn } from "../receipts/no-effect.js";
import { recordOf, type Held } from "../replica/held.js";
import type { WriteParts } from "./collaborators.js";
import type { QuorumRead } from "./first-read.js";
import type { Decided, NewVersions, OwnCopy } from "./new-version.js";
import { responseOf, type Counted, type Put, type Written } from "./write-order.js";

/**
 * Stops the replication of a retried put whose first attempt created no version, because it was refused or found
 * nothing to delete. No client sees this failure: put.ts responds with {@link EarlierAttempts.repeatOutcome} instead.
 */
export const FIRST_ATTEMPT_HAD_NO_EFFECT = fail("exists", "an earlier attempt has settled this write");

export class EarlierAttempts {
  constructor(
    private readonly node: WriteParts,
    private readonly versions: NewVersions,
  ) {}

  /** Searches the journals, unless the quorum read already shows whether the put was done. A retry asks all owners. */
  *searchAfterRead(put: Put, read: QuorumRead): Task {
    const { dotSearch } = this.node;
    const { request, plan } = put;
    const { operation } = plan;
    // A receipt counts only if the key's state covers its dot, so a search is pointless if the read has found no state.
    // The exception is the receipt of an attempt that ended without effect, which has no version.
    const mayHaveHadNoEffect = plan.ifAbsent || plan.touch !== undefined || plan.isBlindDelete;
    if (operation === undefined || (read.merged === undefined && !mayHaveHadNoEffect)) return;
    if (this.#find(put, read.state).kind === "done") return;
    const ids = [operation.id];
    put.searched = yield* waitFor<Searched>(undefined, (done) => {
      if (operation.maybeRetry) dotSearch.searchOwners(request, ids, read.received - read.fallbacks, done);
      else dotSearch.searchHere(request.key, ids, done);
    });
  }

  /**
   * Returns the put's outcome if an earlier attempt decides it, or if too few owners could be searched for a strict put.
   * Otherwise the put goes on: to {@link adopt} its first attempt if `stateWithFirstAttempt` is set, and else to create a version.
   */
  judge(put: Put, read: QuorumRead): Outcome<PutDone> | undefined {
    const earlier = this.#find(put, read.state);
    if (earlier.kind === "mismatch") return earlier.refusal;
    if (earlier.kind === "done") {
      if (madeNoVersion(earlier.receipt, read.state)) return this.#outcomeIn(earlier.receipt, put, read.state, read);
      put.stateWithFirstAttempt = read.merged;
      return undefined;
    }
    if (put.searched?.failure !== undefined && !put.plan.sloppy) return put.searched.failure;
    // No earlier attempt was found, but too few owners with a complete journal have responded to rule one out. The put
    // goes on all the same, and may get a second dot.
    if (earlier.kind === "unknown") this.node.dotSearch.uncertainRetries++;
    return undefined;
  }

  /** Searches this node's journal, unless that has been done or its index in memory shows that it has no such receipt. */
  *searchOwnJournal(put: Put): Task {
    const { dotSearch } = this.node;
    const { key } = put.request;
    const { operation } = put.plan;
    if (operation === undefined || put.searched !== undefined || !dotSearch.mayHave(key, operation)) return;
    put.searched = yield* wait<Searched>((done) => dotSearch.searchHere(key, [operation.id], done));
  }

  /** Whether the read or a search has found a trace of an earlier attempt. The fast path cannot handle such a put. */
  hasFoundAny({ stateWithFirstAttempt, searched = NOT_SEARCHED }: Put): boolean {
    return stateWithFirstAttempt !== undefined || searched.receipts.length > 0;
  }

  /**
   * If an earlier attempt has made the put's version, returns the state to replicate again, with a context that covers
   * that version. Undefined if the put must create its version. `held` is this node's record, and `own` the same decoded. The record is locked, so of two
   * attempts that run here at the same time, the second finds the first.
   */
  adopt(put: Put, held: Held, own: OwnCopy): Outcome<Decided> | undefined {
    const { states } = this.node;
    const { key } = put.request;
    if (put.stateWithFirstAttempt !== undefined) {
      const { body } = put.stateWithFirstAttempt;
      const change = this.versions.join(key, states.parse(body), held);
      const merged = states.decode(change.body);
      // A later write on this node may have replaced the first attempt's version, so that the merged state has no
      // receipt of it any more. The state from the quorum read still has that receipt.
      const context = this.#contextOfAttemptIn(merged, put) ?? this.#contextOfAttemptIn(states.decode(body), put);
      if (context?.ok) return ok({ change, value: this.#written(put, context.value, merged) });
    }
    const context = this.#contextOfAttemptIn(own.state, put);
    if (context?.ok === false) return context;
    const body = recordOf(held)?.body;
    if (context === undefined || body === undefined) return undefined;
    const change = { body, incomplete: own.incomplete, lifetime: own.lifetime };
    return ok({ change, value: this.#written(put, context.value, own.state) });
  }

  /**
   * The response to a retried put whose first attempt created no version. It repeats that attempt's outcome: the same
   * refusal, or the success of a delete or touch that found nothing. Call it when the put has stopped with
   * {@link FIRST_ATTEMPT_HAD_NO_EFFECT}, because {@link adopt} found no version to replicate again.
   */
  repeatOutcome(put: Put): Outcome<PutDone> {
    const earlier = this.#find(put, EMPTY_STATE);
    if (earlier.kind !== "done") return MISMATCH;
    return this.#outcomeIn(earlier.receipt, put, EMPTY_STATE, {
      needed: put.copies,
      received: put.copies,
      fallbacks: 0,
    });
  }

  /**
   * Repeats the outcome of a first attempt that created no version: its refusal, or the success of a delete or touch
   * that found nothing. The response has the put's own context. A newer one would let the client overwrite values that
   * were written since, and that it has never seen.
   */
  #outcomeIn(receipt: PastOperation, put: Put, state: KeyState, counted: Counted): Outcome<PutDone> {
    const refusal = refusalIn(receipt);
    return refusal ? refusedBefore(refusal) : ok(responseOf(this.#written(put, put.context, state), counted));
  }

  #written({ request }: Put, context: CausalContext, state: KeyState): Written {
    const { states, clock } = this.node;
    return { context: states.sealContext(request.key, context), siblings: states.live(state, clock.wallMs()).length };
  }

  /**
   * Looks for an earlier attempt of the put that has taken effect in `state`, and returns the context that its response
   * had. Returns undefined if there is none. Returns a failure, which stops the put, if the operation id was used for
   * another write, or if the earlier attempt ended without a version to replicate.
   */
  #contextOfAttemptIn(state: KeyState, put: Put): Outcome<CausalContext> | undefined {
    const earlier = this.#find(put, state);
    if (earlier.kind === "mismatch") return earlier.refusal;
    if (earlier.kind !== "done") return undefined;
    if (madeNoVersion(earlier.receipt, state)) return FIRST_ATTEMPT_HAD_NO_EFFECT;
    return ok(contextOfAdopted(put.context, earlier.receipt.dot, earlier.receipt.stamp));
  }

  /**
   * Looks for an earlier attempt of the put, among the receipts in `state` and those that were found in the journals.
   */
  #find({ plan, request, searched = NOT_SEARCHED }: Put, state: KeyState): EarlierAttempt<PastOperation> {
    if (plan.operation === undefined) return { kind: "new" };
    return this.node.dotSearch.earlier(request.key, plan.operation, state, searched);
  }
}

/** Whether the receipt is that of an attempt which was refused, or found nothing to delete or to touch. */
function madeNoVersion(receipt: PastOperation, state: KeyState): boolean {
  return !state.vector.covers(receipt.dot) && hadNoEffect(receipt);
}
