/**
 * Answers "was it done?" for every named write (decision 81). A receipt says that an operation ran at a place: a dot, or
 * a ballot. That stays true whether or not the write survives, so it is the key's state that decides.
 */

/** What the rule must know about the receipts that were found under an operation's id. */
export interface Evidence<Receipt> {
  /** Whether the receipt has the operation's check. Otherwise the id was used for another write. */
  isSame(receipt: Receipt): boolean;
  /** Whether the receipt's place lies in the past of the key's state. */
  isCovered(receipt: Receipt): boolean;
  /** Whether its write may still be retried. After that, the id is free for another one. */
  isRecent(receipt: Receipt): boolean;
  /** Whether no receipt of an earlier attempt can have been missed. */
  isComplete(): boolean;
}

export type EarlierAttempt<Receipt> =
  | { readonly kind: "done"; readonly receipt: Receipt }
  | { readonly kind: "mismatch" | "new" | "unknown" };

/** Of several attempts that have taken effect, it names the first in `receipts`. */
export function earlierAttempt<Receipt>(
  receipts: readonly Receipt[],
  evidence: Evidence<Receipt>,
): EarlierAttempt<Receipt> {
  const receipt = receipts.find((each) => evidence.isSame(each) && evidence.isCovered(each));
  if (receipt !== undefined) return { kind: "done", receipt };
  if (receipts.some((each) => !evidence.isSame(each) && evidence.isRecent(each))) return { kind: "mismatch" };
  return { kind: evidence.isComplete() ? "new" : "unknown" };
}
