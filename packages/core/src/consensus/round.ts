/**
 * Computes one proposal: applies the operations that wait for a key to its state, in order, each with a ballot of its
 * own. Only the last state is proposed, and no answer is given before it is chosen.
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
import { countOf, DRAWN_BY_NODE, findReceipt, RESULT_BYTES_MAX, type OperationName, type Receipt } from "./receipts.js";
import { hasExpired, type Content, type Register } from "./register.js";
import { isBeyond, type Attempt, type Now, type Searched } from "./retries.js";
import { isFull, withFloors, without, type Outbox } from "./streams/outbox.js";

/** Records the changes of a key's value for a stream. */
export interface Recorder {
  readonly shard: string;
  /** A pure function. Undefined stands for no value; as the result, it says that nothing has changed. */
  recordOf(before: Uint8Array | undefined, after: Uint8Array | undefined, isExpiry: boolean): Uint8Array | undefined;
}

export interface RoundSetting extends Now {
  /** Between these lies the true time. They differ from `wallMs` only while a clock is in doubt. */
  readonly earliestMs: number;
  readonly latestMs: number;
  /** Whether a new receipt may look old, because its proposer's time was far behind. Then receipts are dropped only for room. */
  readonly isAgeInDoubt: boolean;
  readonly nextBallot: () => Ballot;
  /** Of the versions that the round makes. */
  readonly stamp: Stamp;
  /** Whether the base was chosen in the proposer's own term. Only then a majority is known to have its receipts (I596). */
  readonly isBaseChosen: boolean;
  /** Asked if the base has spans. Undefined until the owners have answered. */
  readonly searched: (round: Round, attempt: Attempt) => Searched | undefined;
  readonly receiptsMax: number;
  /** If the key's bucket has a stream. */
  readonly recorder?: Recorder | undefined;
  /** A length that the shard has had a moment ago. */
  readonly floorOf?: (shard: string) => number | undefined;
  readonly primitives: Primitives;
}

type Refused = Extract<Answer, { kind: "refused" }>;

const NO_RESULT = new Uint8Array();
const NEW: EarlierAttempt<Receipt> = { kind: "new" };
const NOTHING_LEFT: Searched = { receipts: [], isComplete: true };
const UNSEARCHED: Searched = { receipts: [], isComplete: false };
/** A state that has this many receipts is proposed unchanged at the start of a term, so that the next round can drop some. */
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

/** Such a refusal is no answer for a client: the operation is to be tried again. */
export function isForLackOfRoom(failure: Failure): boolean {
  return failure === OUTBOX_FULL || failure === RECEIPTS_FULL;
}

export class Round {
  #ballot = NO_BALLOT;
  #content: Content;
  #stamp: Stamp;
  #outbox: Outbox;
  /** Whether an operation has added to the outbox. */
  hasRecorded = false;
  readonly #receipts: Receipt[] = [];
  readonly #refusals: Receipt[] = [];
  readonly #mayDrop: boolean;
  readonly #isCrowded: boolean;
  /** How many attempts were answered from a receipt. */
  repeats = 0;
  /** The results that are too long for their receipts. */
  readonly longResults: { readonly ballot: Ballot; readonly result: Uint8Array }[] = [];

  /** `base`: the state with the highest ballot among a majority that has promised the proposer's term. */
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

  /** Whether an operation has changed the content. */
  get hasChanged(): boolean {
    return this.#content !== this.base.content;
  }

  get outbox(): Outbox {
    return this.#outbox;
  }

  /** Whether there is nothing to store: no change, and no receipt. */
  get isIdle(): boolean {
    return !this.hasChanged && this.#outbox === this.base.outbox && this.#receipts.length + this.#refusals.length === 0;
  }

  /** Whether the attempt would be told that its outcome is unknown. */
  isUnsettled(attempt: Attempt, searched?: Searched): boolean {
    return this.#earlier(attempt, searched).kind === "unknown";
  }

  /** Whether the owners must be asked for the attempt's receipts before it is applied. */
  needsSearch(attempt: Attempt): boolean {
    return attempt.operation.name !== undefined && this.#searched(attempt) === UNSEARCHED && this.isUnsettled(attempt);
  }

  /** What the attempt would compute if it were applied next. */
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

  /** `computed`: the outcome of {@link workOf}. */
  apply(attempt: Attempt, computed?: Outcome<unknown>): Answer {
    const { operation } = attempt;
    const { name } = operation;
    const { wallMs: nowMs, earliestMs, latestMs, stamp, primitives } = this.setting;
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

  /** The state to propose. Its ballot is that of the last operation. */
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

  #stepOf(operation: Operation, occasion: Occasion): RegisterStep {
    try {
      return operation.function.apply(this.#content, operation.argument, occasion);
    } catch (error) {
      return refused({ failure: failureOfThrown(occasion.primitives, operation.function.name, error) });
    }
  }

  /** A change whose record for the stream cannot be made is refused. */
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

  /** An intent can always be resolved: its transaction was let in while there was room, and may have committed. */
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
    // Another owner's state may be a proposal that was never chosen.
    const isCovered = (receipt: Receipt): boolean => receipt === own || covers(base.spans, receipt.ballot);
    return earlierAttempt(searched.receipts.filter(hasId), {
      // The refusal of a call's retry also holds for its first attempt.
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

  /** The answer that an earlier attempt has got. */
  #repeated({ ballot, result, isRefusal }: Receipt, operation: Operation, occasion: Occasion): Answer {
    if (!isRefusal) return { kind: "done", ballot, result, seen: this.#seen };
    // A receipt has only the code of its refusal. If the function still refuses like that, its words say more.
    const code = failureCodes[result[0] ?? 0] ?? "condition-failed";
    const again = this.#stepOf(operation, occasion);
    if (again.kind === "refused" && again.failure.code === code) return again;
    return refused(refusedBefore(code));
  }

  /** Also a delete that finds nothing needs a receipt: repeated, it would delete a later value. */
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
 * A refused retry needs one, because the first attempt may still arrive. So does a first attempt that may be repeated after
 * the key has changed. The losers of a compare-and-set cost no write: the version that they name never returns.
 */
function needsReceipt({ isRetry, operation }: Attempt, { code }: Failure): boolean {
  if (isRetry) return true;
  if (operation.name?.check === DRAWN_BY_NODE || !isFinalRefusal(code)) return false;
  return operation.function.replaces?.(operation.argument) === undefined;
}

function refused({ failure }: { readonly failure: Failure }): Refused {
  return { kind: "refused", failure };
}
