/** How large a write may be that follows a merge. Values that each fit the limit can merge to one that does not (I922). */
import { sharedLimits } from "./limits.js";

/**
 * The limit for a value that replaces one of `heldBytes`. Above the usual limit, that size is rounded up to a sixteenth of the
 * limit: so a small edit fits, but a series of them cannot make the value grow without end.
 */
export function editBytesMax(valueBytesMax: number, heldBytes: number): number {
  const step = Math.ceil(valueBytesMax / 16);
  return heldBytes <= valueBytesMax ? valueBytesMax : step * Math.ceil(heldBytes / step);
}

/** What an API takes for a write of a document, before the owner compares it with the merge. It fits a client's frame. */
export function documentBytesMax(valueBytesMax: number): number {
  return Math.max(sharedLimits.sentDocumentBytesMax, 2 * valueBytesMax);
}
