/** The flags and numbers in the bytes of a change record (docs/formats/changes.md). */

export const ENTRY = 1;
export const EXACT = 2;
export const REMOVED = 4;
/**
 * A flag for an entry that has `removals`. They equal its marks, unless `OTHER_REMOVALS` is set too, in which case a
 * separate list follows.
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
 * An encoded list of marks begins with its length plus this number. The values 0 and 1 are reserved for the
 * placeholders `OWN` and `OWN_PAST`.
 */
export const PLACEHOLDERS = 2;
