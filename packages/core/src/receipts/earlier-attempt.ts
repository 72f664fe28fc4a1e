/**
 * Decides whether an earlier attempt of a write with an idempotency key has already taken effect (decision 81).
 *
 * A receipt says that the write ran, and names its position in the key's history: a dot, or for a register a ballot.
 * But a write that ran may not have survived, for example if it never reached a majority. So it counts as done only if
 * the key's present state includes that position.
 */
import { isFirstAttempt } from "../base/call-check.js";
import { fail, type FailureCode } from "../base/failure.js";

export const MISMATCH = fail(
  "idempotency-mismatch",
  "this idempotency key was used for another write; send a new key with a new write",
);
const OTHER_CALL = fail("idempotency-mismatch", "this idempotency key was used for another call", "none", {
  reason: "other-call",
});

/**
 * The rejections that depend on what the key held when the write arrived, and that a retry must therefore repeat. Any
 * other rejection is either temporary, or would happen to every attempt anyway.
 */
const FINAL_REFUSALS: readonly FailureCode[] = [
  "exists",
  "condition-failed",
  "not-found",
  "unpatchable",
  "siblings",
  "not-unique",
];

/**
 * Whether a rejection with this code must be recorded in a receipt. That is so if it depends on the key's contents:
 * they may change, and a retry of the rejected write would then take effect (I954).
 */
export function isFinalRefusal(code: FailureCode): boolean {
  return FINAL_REFUSALS.includes(code);
}

/**
 * The error for a retry whose earlier attempt was rejected. The message is generic, because a receipt stores only the
 * error's code.
 */
export function refusedBefore(code: FailureCode): ReturnType<typeof fail> {
  return fail(code, "another attempt of this request was refused, so this one is too");
}

/** What {@link earlierAttempt} needs to know about the receipts that were found under a write's idempotency key. */
export interface Evidence<Receipt> {
  /**
   * Whether the receipt is for the same request, judging by its *check*, a hash of what the write does. If not, the
   * idempotency key was reused for a different write.
   */
  isSame(receipt: Receipt): boolean;
  /**
   * Whether the write is marked as the first attempt of a call by a DynamoDB SDK (base/call-check.ts). It then cannot
   * be a retry of any other request.
   */
  readonly isFirstOfCall: boolean;
  /**
   * The lower 32 bits of the receipt's check. A check is normally a hash of what the write does. But for a call from a
   * DynamoDB SDK, these bits may instead mark the write as the call's first attempt (base/call-check.ts), which is what
   * {@link earlierAttempt} looks for.
   */
  checkOf(receipt: Receipt): number;
  /** Whether the key's present state includes the receipt's write, that is, covers its dot or its ballot. */
  isCovered(receipt: Receipt): boolean;
  /**
   * Whether the receipt is recent enough that its write may still be retried. After that, its idempotency key may be
   * used for another write.
   */
  isRecent(receipt: Receipt): boolean;
  /** Whether the search for receipts was complete, so that it cannot have missed an earlier attempt. */
  isComplete(): boolean;
}

export type EarlierAttempt<Receipt> =
  | { readonly kind: "done"; readonly receipt: Receipt }
  | { readonly kind: "mismatch"; readonly refusal: typeof MISMATCH }
  | { readonly kind: "new" }
  | { readonly kind: "unknown" };

/**
 * Judges the `receipts` that were found under a write's idempotency key. The result is one of these:
 * - `done`: an earlier attempt has taken effect. If several have, `receipt` is the first in `receipts`.
 * - `mismatch`: the idempotency key was used for a different write.
 * - `new`: no attempt has taken effect.
 * - `unknown`: none was found, but its receipt may have been lost.
 */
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
    // The idempotency key was used for another request, whose receipts are in `others`. A common cause gets an error of
    // its own: applications' tests often make a DynamoDB SDK use the same ID for all its calls. That cause is certain
    // if this request and every receipt in `others` are marked as first attempts, since one call has only one. A
    // receipt from a retry proves nothing: it may belong to this very call, whose first attempt was delayed.
    const isOtherCall = isFirstOfCall && others.every((each) => isFirstAttempt(evidence.checkOf(each)));
    return { kind: "mismatch", refusal: isOtherCall ? OTHER_CALL : MISMATCH };
  }
  return { kind: evidence.isComplete() ? "new" : "unknown" };
}
