/**
 * Tracks up to which sequence number a link has *released* one change feed, which allows the tombstones up to that
 * number to be reaped (I648). The other site must have confirmed the number twice, `keepDeletes` apart. So nothing is
 * released while that site is unreachable, or after it has lost data.
 */
import type { Reader, Writer } from "../base/bytes.js";
import { readList, writeList } from "../wire/codec-parts.js";
import { feedNumber, type Cursor, type FeedNumber } from "./feed.js";

interface Confirmed {
  readonly number: FeedNumber;
  /** When the other site confirmed `number`, in milliseconds since the epoch. */
  readonly atMs: number;
}

export interface Release {
  readonly pass: number;
  readonly released: Confirmed;
  /**
   * The numbers that the other site has confirmed once, and that wait for their second confirmation. The oldest is
   * first.
   */
  readonly pending: readonly Confirmed[];
}

export const NO_RELEASE: Release = { pass: 0, released: { number: 0n, atMs: 0 }, pending: [] };

/** At most this many confirmations are recorded during one `keepDeletes` period. */
export const STEPS = 8;

/**
 * Whether the other site's `saved` cursor is before the released number. That site then lacks changes whose tombstones
 * may already have been reaped here.
 */
export function isBehind({ pass, released }: Release, saved: Cursor): boolean {
  return saved.pass <= pass && (saved.pass < pass ? 0n : saved.reached) < released.number;
}

/**
 * Updates a feed's release after the other site has confirmed the cursor `saved`. A number that was first confirmed at
 * least `keepMs` ago becomes released. Returns `release` itself if nothing changes.
 */
export function afterConfirming(release: Release, saved: Cursor, nowMs: number, keepMs: number): Release {
  if (saved.pass < release.pass) return release;
  const known = saved.pass > release.pass ? { ...NO_RELEASE, pass: saved.pass } : release;
  const valid = known.pending.filter(({ number, atMs }) => number <= saved.reached && atMs <= nowMs + keepMs);
  const released = valid.findLast(({ atMs }) => atMs + keepMs <= nowMs) ?? known.released;
  const pending = valid.filter(({ number }) => number > released.number);
  const last = pending.at(-1);
  const isNew =
    saved.reached > (last ?? released).number && (last === undefined || last.atMs + keepMs / STEPS <= nowMs);
  if (isNew) pending.push({ number: saved.reached, atMs: nowMs });
  return isNew || pending.length !== known.pending.length ? { pass: known.pass, released, pending } : known;
}

export function writeRelease(writer: Writer, { pass, released, pending }: Release): void {
  writer.u32(pass);
  writeList(writer, [released, ...pending], ({ number, atMs }) => {
    feedNumber.write(writer, number);
    writer.uvarint(atMs);
  });
}

export function readRelease(reader: Reader): Release {
  const pass = reader.u32();
  const all = readList(reader, () => ({ number: feedNumber.read(reader), atMs: reader.uvarint() }));
  return { pass, released: all[0] ?? NO_RELEASE.released, pending: all.slice(1) };
}
