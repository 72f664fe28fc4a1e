/** What the greeting of a link needs for a site of release 0.6. */

/**
 * Release 0.6 states this number instead of its protocol version. So do 0.4 and 0.5, whose link protocol is the same in
 * every byte. Their sites can therefore not be told apart, and are replicated with just as safely.
 */
export const REVISION_OF_RELEASE_06 = 2;

/** Without this field, release 0.6 refuses a link that has a prefix or is read-only. */
export const GREETING_FOR_RELEASE_06 = { knowsNarrowing: true } as const;
