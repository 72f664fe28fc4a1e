/**
 * Tells when a version's value was created: edits leave the stamp of the root in its change record alone. This reads only
 * the first bytes of the record (docs/formats/changes.md), because every reader of a state with expired siblings asks.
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
 * Stands for the newest stamp that was read, which a creation does not have, so earlier releases read such a record as before.
 * It is hours after 1970 began, and the rounding of that field leaves it as it is.
 */
export const EXPIRES_ALONE: number = 2 ** 35;

/** Never too early: without a record it is the version's own stamp, and a full record may have a later one. */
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

/** Whether the record is that of a put whose writer had found nothing. */
export function expiresAlone(changes: Uint8Array): boolean {
  try {
    return atNewest(changes)?.uvarint() === EXPIRES_ALONE;
  } catch (error) {
    if (error instanceof MalformedError) return false;
    throw error;
  }
}

/** A reader at the record's newest stamp. Undefined for an unknown format. @throws MalformedError */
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
    // A new actor has its boot, birth and chain before the event.
    for (let numbers = isNewActor ? 4 : 1; numbers > 0; numbers--) reader.uvarint();
  }
}
