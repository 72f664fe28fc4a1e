/** The flags and numbers in the bytes of a change record (design/formats/changes.md). */

export const ENTRY = 1;
export const EXACT = 2;
export const REMOVED = 4;
/**
 * A flag for an encoded entry whose list `removals` is not empty. A path that was removed does not always have an entry
 * of its own that says which write removed it. For such paths, the `removals` of an enclosing path's entry name all
 * writes that may have done so.
 *
 * With this flag alone, the list equals the entry's marks, and is not stored. If `OTHER_REMOVALS` is set too, it is
 * stored separately.
 */
export const REMOVALS = 8;
/**
 * An entry's `removals` are the writes that may have removed paths below it. This flag says that they are stored as
 * their own list, after the entry's marks. With the flag `REMOVALS` set too, they apply to all paths below. Without it,
 * they apply only to the path's direct children (`isShallow`). Release 0.2 always applies them to all paths below,
 * which can only make it report more conflicts.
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
