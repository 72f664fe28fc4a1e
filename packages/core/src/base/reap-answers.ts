/**
 * The steps by which tombstones are garbage collected (reaped), and an owner's possible responses in each, which
 * replication/reaping.ts evaluates. Append only: the wire encodes them by position.
 */

/**
 * The requests that the owners of a key get, in this order, when its tombstone is garbage collected:
 *
 * - `ask`: does the owner hold the same state, with this tombstone?
 * - `mark`: no older state of the key can come back, so mark the record for removal.
 * - `remove`: all owners have marked the record, so remove it.
 */
export const reapSteps = ["ask", "mark", "remove"] as const;
export type ReapStep = (typeof reapSteps)[number];

/**
 * An owner's response about one record that is due for garbage collection.
 *
 * - `same`: it has exactly this state on disk, and by its own clock too the state has no live value.
 * - `marked`: like `same`, and it has marked the record for removal.
 * - `gone`: it has no record.
 * - `differs`: it holds another state.
 * - `unsure`: it can't tell, or has a reason to keep the record.
 * - `expired`: it has exactly this state, and agrees that the expired values may be removed from it. This is only a
 *   response to a request about those values, and not about the whole record.
 */
export const reapAnswers = ["same", "marked", "gone", "differs", "unsure", "expired"] as const;
export type ReapAnswer = (typeof reapAnswers)[number];
