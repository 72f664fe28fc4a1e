/**
 * Tells when a version's value was first created. The root of the version's change record has that timestamp, and later
 * edits do not change it.
 *
 * Concurrent edits of a JSON value share their latest expiry, except for an edit that had expired before the others'
 * value was created (shared-expiry.ts). So a read of a state with expired siblings needs this time. To keep that fast,
 * only the first bytes of the record are parsed (design/formats/changes.md).
 */
import { MalformedError, Reader } from "../base/bytes.js";
import type { Stamp } from "../base/hlc.js";
import { noText } from "../base/no-text.js";
import type { Sibling } from "./sibling.js";

const PLAIN = 1;
const WITH_RECEIPTS = 2;
const COMPACT = 3;
const ENTRY = 1;
const OTHER_REMOVALS = 16;
const PLACEHOLDERS = 2;

/**
 * A marker in a change record, for a put whose writer had found the key absent. Concurrent edits of a JSON value
 * normally share the latest of their expiry times. Such a put has edited nothing, so its version keeps its own expiry.
 *
 * The marker is stored in the record's field for the newest timestamp that the writer had read, which a write that
 * creates a key does not need. Earlier releases read it as a harmless timestamp from early in 1970. The field is stored
 * rounded, so the marker is a number that rounding does not change.
 */
export const EXPIRES_ALONE: number = 2 ** 35;
/** Like {@link EXPIRES_ALONE}, for such a put whose version does share the expiry of its siblings. */
export const FOUND_ABSENT: number = 2 ** 34;

/** Like {@link EXPIRES_ALONE}, for a plain put without a context that has met a document. */
export const REPLACES: number = 2 ** 33;

/** What the marker in a change record's field `newest` says about its put. */
export function kindOfPut(newest: number): "creation" | "replacement" | undefined {
  if (newest === REPLACES) return "replacement";
  return newest === EXPIRES_ALONE || newest === FOUND_ABSENT ? "creation" : undefined;
}

/**
 * When the version's value was first created, before any edits. The result may be too late, but never too early:
 * without a readable change record it is the version's own timestamp, and a record that has reached its size limit may
 * have a later timestamp than the true one.
 */
export function creationStamp({ changes, stamp }: Pick<Sibling, "changes" | "stamp">): Stamp {
  if (changes === undefined) return stamp;
  try {
    const reader = atNewest(changes);
    if (reader === undefined) return stamp;
    const newest = reader.uvarint();
    const flags = reader.u8();
    if ((flags & ENTRY) === 0) return stamp;
    skipMarks(reader);
    if ((flags & OTHER_REMOVALS) !== 0) skipMarks(reader);
    const age = reader.uvarint();
    return age === 0 ? stamp : (Math.min(stamp, Math.max(0, newest + 1 - age)) as Stamp);
  } catch (error) {
    if (error instanceof MalformedError) return stamp;
    throw error;
  }
}

/**
 * Whether a change record belongs to a put that has edited nothing. Such a version keeps its own expiry,
 * and does not share that of its siblings.
 */
export function expiresAlone(changes: Uint8Array): boolean {
  try {
    const newest = atNewest(changes)?.uvarint();
    return newest === EXPIRES_ALONE || newest === REPLACES;
  } catch (error) {
    if (error instanceof MalformedError) return false;
    throw error;
  }
}

/** The field `newest` of a valid change record, or 0 if there is none. */
export function newestOfRecord(changes: Uint8Array | undefined): number {
  return (changes && atNewest(changes)?.uvarint()) ?? 0;
}

/**
 * Returns a reader that is positioned at the change record's field `newest`, the largest timestamp that the writer had
 * read. Returns undefined for an unknown format.
 *
 * @throws MalformedError
 */
function atNewest(changes: Uint8Array): Reader | undefined {
  const reader = new Reader(noText, changes);
  let format = reader.u8();
  if (format === WITH_RECEIPTS) {
    reader.raw(reader.u32());
    format = reader.u8();
  }
  return format === PLAIN || format === COMPACT ? reader : undefined;
}

function skipMarks(reader: Reader): void {
  for (let dots = reader.uvarint() - PLACEHOLDERS; dots > 0; dots--) {
    const isNewActor = reader.uvarint() === 0;
    if (isNewActor && reader.uvarint() === 0) reader.u48();
    // Skip the dot's counter. The first time that an actor occurs in the change record, three more numbers precede
    // the counter: the actor's `boot`, `birth` and `chain`.
    for (let numbers = isNewActor ? 4 : 1; numbers > 0; numbers--) reader.uvarint();
  }
}
