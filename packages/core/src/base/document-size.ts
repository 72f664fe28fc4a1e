/**
 * Size limits for writes to a merged document. Concurrent values that each fit the value limit can merge into one that
 * exceeds it, and that document must remain editable (I922).
 */
import { sharedLimits } from "./limits.js";

/**
 * The size limit for a value that replaces one of `heldBytes`. Normally that is `valueBytesMax`. If the old value
 * already exceeds it, the limit is the old size, rounded up to a multiple of `valueBytesMax / 16`. So a small edit
 * fits, but a series of edits cannot make the value grow without end.
 */
export function editBytesMax(valueBytesMax: number, heldBytes: number): number {
  const step = Math.ceil(valueBytesMax / 16);
  return heldBytes <= valueBytesMax ? valueBytesMax : step * Math.ceil(heldBytes / step);
}

/**
 * The largest write of a document that an API accepts, in bytes. Merging can make a document larger than the value
 * limit, and such a document must remain editable. Only an owner of the key knows the document's current size, so the
 * API lets larger writes through for the owner to check. A write of this size still fits into a client's message.
 */
export function documentBytesMax(valueBytesMax: number): number {
  return Math.max(sharedLimits.sentDocumentBytesMax, 2 * valueBytesMax);
}
