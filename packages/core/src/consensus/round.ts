/**
 * Computes one proposal for a register: it applies the operations that are queued for the key to its state, in order,
 * and gives each a ballot of its own. Only the final state is proposed. No operation gets its response before a
 * majority has accepted that state.
 */
import { ANY_ATTEMPT, isFirstAttempt } from "../base/call-check.js";
import { failureOfThrown } from "../base/computation.js";
import { fail, failureCodes, type Failure, type Outcome } from "../base/failure.js";
import type { Stamp } from "../base/hlc.js";
import { limits } from "../base/limits.js";
import type { Primitives } from "../base/primitives.js";
import { earlierAttempt, isFinalRefusal, refusedBefore, type EarlierAttempt } from "../receipts/earlier-attempt.js";
import { NO_BALLOT, type Ballot } from "./ballot.js";
import type { Answer, Occasion, Operation, Seen, RegisterStep, Work } from "./operation.js";
import { covers, extended } from "./past.js";
import type { UniqueValue } from "./permit.js";
import { valuesToLock, type Tickets, type UniqueRule } from "./tickets.js";
import { countOf, DRAWN_BY_NODE, findReceipt, RESULT_BYTES_MAX, type OperationName, type Receipt } from "./receipts.js";
import { hasExpired, type Content, type Register } from "./register.js";
import { isBeyond, type Attempt, type Now, type Searched } from "./retries.js";
import { isFull, withFloors, without, type Outbox } from "./streams/outbox.js";

/** Turns the changes of a key's value into records for its bucket's change stream. */
export interface Recorder {
  readonly shard: string;
  /**
   * Makes the stream record for a change from `before` to `after`, where undefined stands for no value. Returns
   * undefined if nothing has changed. It must be a pure function.
   */
  recordOf(before: Uint8Array | undefined, after: Uint8Array | undefined, isExpiry: boolean): Uint8Array | undefined;
}

export interface RoundSetting extends Now {
  /**
   * A lower bound on the true time. It equals the proposer's wall clock (`wallMs`), unless the node suspects that a
   * clock is wrong.
   */
  readonly earliestMs: number;
  /**
   * An upper bound on the true time. It equals the proposer's wall clock (`wallMs`), unless the node suspects that a
   * clock is wrong.
   */
  readonly latestMs: number;
  /**
   * Set if an earlier proposer's clock may have been far behind, so that recent receipts may have old timestamps. The
   * round then drops no receipt for its age, but only for lack of space.
   */
  readonly isAgeInDoubt: boolean;
  readonly nextBallot: () => Ballot;
  /** The timestamp for the versions that this round writes. */
  readonly stamp: Stamp;
  /**
   * Whether the state on which the round builds was accepted by a majority in the proposer's own term. Only then is a
   * majority known to have its receipts, so only then may the round move some of them out of the state (I596).
   */
  readonly isBaseChosen: boolean;
  /**
   * Returns the receipts of this operation's earlier attempts that the replicas have found in their journals, or
   * undefined if the replicas have not responded yet. It is called only if some of the key's receipts have moved to the
   * journals.
   */
  readonly searched: (round: Round, attempt: Attempt) => Searched | undefined;
  readonly receiptsMax: number;
  /** Set if the key's bucket has a change stream. It makes the stream's record for each change. */
  readonly recorder?: Recorder | undefined;
  /**
   * Returns how many pages a shard of a change stream had recently, if that is known. A change that is published from
   * now on can only land in a later page. So whoever checks that the change is not published twice can skip the pages
   * up to that number.
   */
  readonly floorOf?: (shard: string) => number | undefined;
  /** Set if the key's bucket has unique indexes. */
  readonly unique?: UniqueRule | undefined;
  readonly tickets?: Tickets | undefined;
  readonly primitives: Primitives;
}

type Refused = Extract<Answer, { kind: "refused" }>;

const NO_RESULT = new Uint8Array();
const NEW: EarlierAttempt<Receipt> = { kind: "new" };
const NOTHING_LEFT: Searched = { receipts: [], isComplete: true };
const UNSEARCHED: Searched = { receipts: [], isComplete: false };
/**
 * Limits the receipts in a key's state after a change of proposer. A replica copies a receipt to its journal when the
 * receipt leaves the state. So a receipt may leave only once a majority is known to have it, and a new proposer knows
 * that only after a majority has accepted its first proposal for the key.
 *
 * That first round therefore removes no receipts. If the key already has this many, it adds none either: writes with an
 * idempotency key wait for the next round.
 */
const CROWDED_RECEIPTS = 512;

const UNSETTLED = refused(
  fail(
    "outcome-unknown",
    "the key's replicas may have lost the deduplication record of this write's first attempt, so it was not " +
      "run again; read the key to see what happened. Over HTTP, mark a first attempt with Kvorum-Attempt: 1",
    "unknown",
  ),
);
const TIME_IN_DOUBT = refused(
  fail(
    "clock-skew",
    "this key has expired by a clock that may be wrong: start the members that are down, or correct the clocks " +
      "(docs/guide/operating.md#clock-skew)",
  ),
);
const OUTBOX_FULL = fail(
  "overloaded",
  "this key is written faster than its stream can accept the changes, or the stream's replicas are down",
  "none",
  { retryAfterMs: limits.writeRetryMs },
).failure;
const RECEIPTS_FULL: Failure = {
  ...OUTBOX_FULL,
  detail: "the key's replicas keep taking over from each other as the proposer",
};

/**
 * Whether an operation was rejected only because the key's stream outbox or its list of receipts is full. That is
 * temporary, so the operation should be tried again, instead of failing at the client.
 */
export function isForLackOfRoom(failure: Failure): boolean {
  return failure === OUTBOX_FULL || failure === RECEIPTS_FULL;
}

export class Round {
  #ballot = NO_BALLOT;
  #content: Content;
  #stamp: Stamp;
  #outbox: Outbox;
  /** Whether an operation in this round has added a change to the outbox, to be published to the key's stream. */
  hasRecorded = false;
  readonly #receipts: Receipt[] = [];
  readonly #refusals: Receipt[] = [];
  readonly #mayDrop: boolean;
  readonly #isCrowded: boolean;
  /** How many operations in this round were recognized as retries from their receipts, and were not applied again. */
  repeats = 0;
  /**
   * The results that are too long to be stored in their operations' receipts. They go to the replicas' journals
   * instead.
   */
  readonly longResults: { readonly ballot: Ballot; readonly result: Uint8Array }[] = [];

  /**
   * `base` is the register's state to which the operations are applied. The caller must know the states of a majority
   * of replicas that have promised the proposer's term, and pass the one with the highest ballot. Only that state is
   * sure to include every acknowledged write.
   */
  constructor(
    readonly base: Register,
    readonly setting: RoundSetting,
  ) {
    this.#content = base.content;
    this.#outbox = setting.floorOf === undefined ? base.outbox : withFloors(base.outbox, setting.floorOf);
    this.#stamp = base.stamp || setting.stamp;
    this.#mayDrop = setting.isBaseChosen;
    this.#isCrowded = !this.#mayDrop && countOf(base.receipts) + countOf(base.refusals) >= CROWDED_RECEIPTS;
  }

  /** Whether an operation in this round has changed the register's value, version or intent. */
  get hasChanged(): boolean {
    return this.#content !== this.base.content;
  }

  get outbox(): Outbox {
    return this.#outbox;
  }

  /** Whether the round has nothing to store: its operations have changed nothing, and have left no receipt. */
  get isIdle(): boolean {
    return !this.hasChanged && this.#outbox === this.base.outbox && this.#receipts.length + this.#refusals.length === 0;
  }

  /**
   * Whether it is impossible to tell if an earlier attempt of this operation has taken effect, because its receipt may
   * be lost. The client would get `outcome-unknown`.
   */
  isUnsettled(attempt: Attempt, searched?: Searched): boolean {
    return this.#earlier(attempt, searched).kind === "unknown";
  }

  /**
   * Whether the replicas' journals must be searched for the receipt of an earlier attempt, before this one can be
   * applied.
   */
  needsSearch(attempt: Attempt): boolean {
    return attempt.operation.name !== undefined && this.#searched(attempt) === UNSEARCHED && this.isUnsettled(attempt);
  }

  /**
   * The expensive part of this operation, such as applying a large patch, if it were applied next. The proposer can run
   * that in a worker process beforehand. Undefined if there is none.
   */
  workOf(attempt: Attempt): Work | undefined {
    const { operation } = attempt;
    if (operation.function.workOn === undefined) return undefined;
    const earlier = this.#earlier(attempt);
    if (earlier.kind === "done" && !earlier.receipt.isRefusal) return undefined;
    const content = this.#content;
    return operation.function.workOn(
      hasExpired(content, this.setting.earliestMs) ? { ...content, value: undefined } : content,
      operation.argument,
    );
  }

  /**
   * Applies one operation to the round's state, unless an earlier attempt of it has run. Returns its response, which
   * may be sent only once a majority has accepted the round's proposal. `computed` is the result of {@link workOf}, if
   * that was run beforehand.
   */
  apply(attempt: Attempt, computed?: Outcome<unknown>): Answer {
    const { operation } = attempt;
    const { name, permit } = operation;
    const { wallMs: nowMs, earliestMs, latestMs, stamp, primitives, tickets } = this.setting;
    const isPermitted = permit && tickets?.redeem(permit);
    if (hasExpired(this.#content, earliestMs)) {
      const refusal = this.#change({ version: this.#next(), value: undefined, intent: undefined }, true);
      if (refusal !== undefined) return refusal;
    }
    const ballot = this.#next();
    const occasion = { ballot, nowMs, stamp, primitives, computed };
    const earlier = this.#earlier(attempt);
    if (earlier.kind === "unknown") return UNSETTLED;
    if (earlier.kind !== "new") {
      this.repeats++;
      return earlier.kind === "done" ? this.#repeated(earlier.receipt, operation, occasion) : refused(earlier.refusal);
    }
    if (name !== undefined && this.#isCrowded) return { kind: "refused", failure: RECEIPTS_FULL };
    if (hasExpired(this.#content, latestMs) && operation.function.runsInDoubt !== true) return TIME_IN_DOUBT;
    let step = this.#stepOf(operation, occasion);
    const values = this.#valuesToLock(step);
    if (values?.ok === false) step = refused(values);
    else if (values !== undefined && values.value.length > 0) {
      if (isPermitted?.(values.value) !== true) {
        tickets?.issue(ballot, values.value);
        return { kind: "needs-permit", ticket: ballot, values: values.value, guard: this.setting.unique?.guard ?? 0 };
      }
      if (permit?.refusal !== undefined) step = refused({ failure: permit.refusal });
    }
    if (step.kind === "done" && step.next !== undefined) {
      if (!this.#hasRoomFor(step.next)) return { kind: "refused", failure: OUTBOX_FULL };
      step = this.#change(step.next, step.isExpiry === true, step.stamp) ?? step;
    }
    if (step.kind === "done" && step.published !== undefined) this.#outbox = without(this.#outbox, step.published);
    if (name !== undefined) this.#note(name, attempt, ballot, step);
    if (step.kind === "refused") return step;
    if (step.kind !== "done") return { kind: step.kind, seen: this.#seen };
    return { kind: "done", ballot, result: step.result ?? NO_RESULT, seen: step.shows && this.#seen };
  }

  /**
   * The register's state after all operations of this round, to be proposed to the replicas. Its ballot is that of the
   * last operation.
   */
  get proposal(): Register {
    const { base } = this;
    const { receiptsMax, earliestMs, isAgeInDoubt } = this.setting;
    const sinceSeconds = isAgeInDoubt ? 0 : Math.floor((earliestMs - limits.receiptLifeMs) / 1000);
    const keeping = { sinceSeconds, countMax: this.#mayDrop ? receiptsMax : Infinity };
    const { receipts, refusals, spans, dropped } = extended(base, this.#receipts, this.#refusals, keeping);
    return {
      ballot: this.#ballot,
      content: this.#content,
      stamp: this.#stamp,
      receipts,
      dropped,
      refusals,
      spans,
      outbox: this.#outbox,
    };
  }

  get #seen(): Seen {
    return { content: this.#content, stamp: this.#stamp };
  }

  #next(): Ballot {
    return (this.#ballot = this.setting.nextBallot());
  }

  #valuesToLock(step: RegisterStep): Outcome<readonly UniqueValue[]> | undefined {
    const { unique, primitives } = this.setting;
    const next = step.kind === "done" ? step.next : undefined;
    return unique && next && valuesToLock(unique, primitives.text, this.#content, next);
  }

  #stepOf(operation: Operation, occasion: Occasion): RegisterStep {
    try {
      return operation.function.apply(this.#content, operation.argument, occasion);
    } catch (error) {
      return refused({ failure: failureOfThrown(occasion.primitives, operation.function.name, error) });
    }
  }

  /**
   * Makes `next` the register's content. If it has a new version, the change is also added to the outbox for the key's
   * stream. If making that stream record throws, nothing is changed, and the rejection is returned.
   */
  #change(next: Content, isExpiry: boolean, earlierStamp?: Stamp): Refused | undefined {
    const before = this.#content;
    if (next.version === before.version) return void (this.#content = next);
    const { stamp, recorder, floorOf, primitives } = this.setting;
    let record: Uint8Array | undefined;
    try {
      record = recorder?.recordOf(before.value?.bytes, next.value?.bytes, isExpiry);
    } catch (error) {
      return refused({ failure: failureOfThrown(primitives, "stream record", error) });
    }
    this.#content = next;
    this.#stamp = earlierStamp || stamp;
    if (recorder === undefined || record === undefined) return undefined;
    const { shard } = recorder;
    this.#outbox = [...this.#outbox, { shard, version: next.version, floor: floorOf?.(shard), record }];
    this.hasRecorded = true;
    return undefined;
  }

  /**
   * Whether the stream's outbox has room for this change. Resolving a transaction's intent is always allowed: the
   * intent was accepted while there was room, and the transaction may have committed since.
   */
  #hasRoomFor(next: Content): boolean {
    const resolves = this.#content.intent !== undefined && next.intent === undefined;
    return this.setting.recorder === undefined || resolves || !isFull(this.#outbox);
  }

  #searched(attempt: Attempt): Searched {
    return this.base.spans.length === 0 ? NOTHING_LEFT : (this.setting.searched(this, attempt) ?? UNSEARCHED);
  }

  #earlier(attempt: Attempt, given?: Searched): EarlierAttempt<Receipt> {
    const { name } = attempt.operation;
    if (name === undefined) return NEW;
    const { id, check } = name;
    const { base } = this;
    const hasId = (receipt: Receipt): boolean => receipt.id === id;
    const done = this.#receipts.find(hasId) ?? findReceipt(base.receipts, id);
    const own = done ?? this.#refusals.find(hasId) ?? findReceipt(base.refusals, id, true);
    const searched = own === undefined ? (given ?? this.#searched(attempt)) : { receipts: [own], isComplete: true };
    // A receipt from a replica's journal may belong to a proposal that no majority accepted. It counts only if `base`,
    // the register's state on which this round builds, lists the receipt's ballot among the operations that it includes
    // (`spans`).
    const isCovered = (receipt: Receipt): boolean => receipt === own || covers(base.spans, receipt.ballot);
    return earlierAttempt(searched.receipts.filter(hasId), {
      // `check` is normally a hash of the request, which detects an idempotency key that is reused for a different
      // request. A DynamoDB SDK's retry needs no such hash, because its idempotency key is derived from the whole
      // request. It has the constant `ANY_ATTEMPT` instead, and matches any receipt with its key.
      //
      // A retry can overtake a delayed first attempt. If the retry was rejected, its receipt also matches that first
      // attempt, so that both get the same response.
      isSame: (receipt) =>
        receipt.check === check ||
        check === ANY_ATTEMPT ||
        (receipt.isRefusal === true && receipt.check === ANY_ATTEMPT),
      isFirstOfCall: isFirstAttempt(check),
      checkOf: (receipt) => receipt.check,
      isCovered,
      isRecent: isCovered,
      isComplete: () => searched.isComplete && this.#isBeyondDropped(attempt),
    });
  }

  #isBeyondDropped(attempt: Attempt): boolean {
    const { monotonicMs: madeByMs } = this.setting;
    const { dropped } = this.base;
    const horizon = dropped && { ballot: dropped.ballot, atSeconds: dropped.atSeconds, madeByMs };
    return isBeyond(horizon, attempt, this.#content, this.setting);
  }

  /** Rebuilds, from its receipt, the response that an earlier attempt of this operation got. */
  #repeated({ ballot, result, isRefusal }: Receipt, operation: Operation, occasion: Occasion): Answer {
    if (!isRefusal) return { kind: "done", ballot, result, seen: this.#seen };
    // A receipt stores only the error's code. If running the function now gives the same code, use that error, which
    // has a more helpful message.
    const code = failureCodes[result[0] ?? 0] ?? "condition-failed";
    const again = this.#stepOf(operation, occasion);
    if (again.kind === "refused" && again.failure.code === code) return again;
    return refused(refusedBefore(code));
  }

  /**
   * Adds the receipt for an operation with an idempotency key. Even one that changed nothing needs a receipt: if a
   * delete has found no value, its retry would otherwise delete a later one.
   */
  #note({ id, check }: OperationName, attempt: Attempt, ballot: Ballot, step: RegisterStep): void {
    const atSeconds = Math.min(Math.floor(this.setting.wallMs / 1000), 2 ** 32 - 1);
    if (step.kind === "done") {
      const { result = NO_RESULT } = step;
      const isLong = result.length > RESULT_BYTES_MAX;
      if (isLong) this.longResults.push({ ballot, result });
      this.#receipts.push({ id, check, ballot, atSeconds, result: isLong ? NO_RESULT : result, isRefusal: false });
    } else if (step.kind === "refused" && needsReceipt(attempt, step.failure)) {
      const result = Uint8Array.of(failureCodes.indexOf(step.failure.code));
      this.#refusals.push({ id, check, ballot, atSeconds, result, isRefusal: true });
    }
  }
}

/**
 * Whether a rejected operation needs a receipt, so that its other attempts are rejected too.
 *
 * A rejected retry always needs one, because its first attempt may still arrive. A rejected first attempt needs one if
 * the error depends on the key's content, such as "already exists": the content may change, and a retry would then
 * succeed. Two kinds of first attempt need none even then, and so cost no write:
 *
 * - One whose idempotency key a node has generated, because that node stops retrying once it has a response.
 * - A compare-and-set, because the version that it expects can never return.
 */
function needsReceipt({ isRetry, operation }: Attempt, { code }: Failure): boolean {
  if (isRetry) return true;
  if (operation.name?.check === DRAWN_BY_NODE || !isFinalRefusal(code)) return false;
  return operation.function.replaces?.(operation.argument) === undefined;
}

function refused({ failure }: { readonly failure: Failure }): Refused {
  return { kind: "refused", failure };
}
