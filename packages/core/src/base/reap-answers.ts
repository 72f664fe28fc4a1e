/**
 * The steps by which tombstones are reaped, and what an owner may answer in each (replication/reaping.ts evaluates the
 * answers). Append only: the wire encodes them by position.
 */

/**
 * `ask`: do you hold this state? `mark`: no older state can come back, mark the record. `remove`: all owners have
 * marked it, remove it.
 */
export const reapSteps = ["ask", "mark", "remove"] as const;
export type ReapStep = (typeof reapSteps)[number];

/**
 * What an owner answers about one record.
 * - `same`: it has this very state on disk, and the state is dead by its clock too.
 * - `marked`: the same, and it is marked.
 * - `gone`: it has no record.
 * - `differs`: it holds another state.
 * - `unsure`: it can't tell, or has a reason to keep the record.
 * - `expired`: it has this very state, and the values in question may be emptied. Only if it was asked about these.
 */
export const reapAnswers = ["same", "marked", "gone", "differs", "unsure", "expired"] as const;
export type ReapAnswer = (typeof reapAnswers)[number];
