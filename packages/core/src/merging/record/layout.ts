/** The flags and numbers in the bytes of a change record (docs/formats/changes.md). */

export const ENTRY = 1;
export const EXACT = 2;
export const REMOVED = 4;
/** The entry has removals: its marks, or with `OTHER_REMOVALS` a list of their own. */
export const REMOVALS = 8;
/**
 * If it is set without `REMOVALS`, the removals are shallow. Release 0.2 applies them to all paths below, which can
 * only make it report more conflicts.
 */
export const OTHER_REMOVALS = 16;
export const EARLIER = 32;
export const TALLY = 64;
export const CHILDREN = 128;

export const KINDS = ["absent", "open", "plain", "sealed", "lines", "copy"] as const;
/** Lists of marks begin with their length, after the numbers of the two placeholders. */
export const PLACEHOLDERS = 2;
