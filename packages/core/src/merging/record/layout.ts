/** The flags and numbers in the bytes of a change record (docs/formats/changes.md). */

export const ENTRY = 1;
export const EXACT = 2;
export const REMOVED = 4;
/**
 * A flag for an encoded entry that has `removals`, the dots of the writes that may have removed paths below it. They
 * equal the entry's marks, and so are not stored, unless `OTHER_REMOVALS` is set too.
 */
export const REMOVALS = 8;
/**
 * A flag for an entry whose `removals` are stored as a separate list. If the flag `REMOVALS` is not set too, they apply
 * only to the path's direct children (`isShallow`). Release 0.2 applies them to all paths below, which can only make it
 * report more conflicts.
 */
export const OTHER_REMOVALS = 16;
export const EARLIER = 32;
export const TALLY = 64;
export const CHILDREN = 128;

export const KINDS = ["absent", "open", "plain", "sealed", "lines", "copy"] as const;
/**
 * An encoded list of marks begins with its length plus this number. The values 0 and 1 stand for dots that are not
 * known yet when a record is encoded: the version's own dot (`OWN`), and the dots of all writes that it has seen
 * (`OWN_PAST`).
 */
export const PLACEHOLDERS = 2;
