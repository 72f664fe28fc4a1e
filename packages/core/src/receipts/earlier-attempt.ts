/**
 * Answers "was it done?" for every named write (decision 81). A receipt says that an operation ran at a place: a dot, or
 * a ballot. That stays true whether or not the write survives, so it is the key's state that decides.
 */
import { isFirstAttempt } from "../base/call-check.js";
import { fail, reasonTexts, type FailureCode } from "../base/failure.js";

export const MISMATCH = fail(
  "idempotency-mismatch",
  "this idempotency key was used for another write; send a new key with a new write",
);
const OTHER_CALL = fail("idempotency-mismatch", reasonTexts["other-call"], "none", { reason: "other-call" });

/** These say what the key held when the write came. Other refusals invite another attempt, or would meet each one. */
const FINAL_REFUSALS: readonly FailureCode[] = ["exists", "condition-failed", "not-found", "unpatchable", "siblings"];

/** Whether a refusal needs a receipt, because the key may change so that another attempt would take effect (I954). */
export function isFinalRefusal(code: FailureCode): boolean {
  return FINAL_REFUSALS.includes(code);
}

/** A receipt has only the code of its refusal. */
export function refusedBefore(code: FailureCode): ReturnType<typeof fail> {
  return fail(code, "another attempt of this request was refused, so this one is too");
}

/** What the rule must know about the receipts that were found under an operation's id. */
export interface Evidence<Receipt> {
  /** Whether the receipt has the operation's check. Otherwise the id was used for another write. */
  isSame(receipt: Receipt): boolean;
  /** Whether the operation is the first attempt of an SDK's call. */
  readonly isFirstOfCall: boolean;
  /** The lower 32 bits. */
  checkOf(receipt: Receipt): number;
  /** Whether the receipt's place lies in the past of the key's state. */
  isCovered(receipt: Receipt): boolean;
  /** Whether its write may still be retried. After that, the id is free for another one. */
  isRecent(receipt: Receipt): boolean;
  /** Whether no receipt of an earlier attempt can have been missed. */
  isComplete(): boolean;
}

export type EarlierAttempt<Receipt> =
  | { readonly kind: "done"; readonly receipt: Receipt }
  | { readonly kind: "mismatch"; readonly refusal: typeof MISMATCH }
  | { readonly kind: "new" }
  | { readonly kind: "unknown" };

/** Of several attempts that have taken effect, it names the first in `receipts`. */
export function earlierAttempt<Receipt>(
  receipts: readonly Receipt[],
  evidence: Evidence<Receipt>,
): EarlierAttempt<Receipt> {
  const receipt = receipts.find((each) => evidence.isSame(each) && evidence.isCovered(each));
  if (receipt !== undefined) return { kind: "done", receipt };
  const { isFirstOfCall } = evidence;
  const others = receipts.filter(
    (each) => !evidence.isSame(each) && (evidence.isRecent(each) || (isFirstOfCall && evidence.isCovered(each))),
  );
  if (others.length > 0) {
    // A retry's receipt may be of this very call, whose first attempt was delayed.
    const isOtherCall = isFirstOfCall && others.every((each) => isFirstAttempt(evidence.checkOf(each)));
    return { kind: "mismatch", refusal: isOtherCall ? OTHER_CALL : MISMATCH };
  }
  return { kind: evidence.isComplete() ? "new" : "unknown" };
}
