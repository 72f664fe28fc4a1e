/**
 * A link keeps a tombstone from being reaped until the other site has it. This file tracks the feed number up to which
 * a link has *released* the tombstones of one change feed for reaping (I648).
 *
 * A number is released when the other site has confirmed it twice, with at least the link's setting `keepDeletes`
 * between the two times. So nothing is released while that site is unreachable. And if that site loses data within the
 * period, it falls back to a lower number and does not confirm a second time, so the tombstones can still be sent
 * again.
 */
import type { Reader, Writer } from "../base/bytes.js";
import { feedNumber, type Cursor, type FeedNumber } from "../feeds/feed.js";
import { readList, writeList } from "../wire/codec-parts.js";

interface Confirmed {
  readonly number: FeedNumber;
  /**
   * When the other site first confirmed that it has the change feed up to `number`, in milliseconds since the epoch.
   */
  readonly atMs: number;
}

export interface Release {
  readonly pass: number;
  readonly released: Confirmed;
  /**
   * The feed numbers that the other site has confirmed once so far, the oldest first. The tombstones up to such a
   * number may be reaped only when that site confirms it again after the link's `keepDeletes` period. Until then they
   * can be sent again, in case that site loses data.
   */
  readonly pending: readonly Confirmed[];
}

export const NO_RELEASE: Release = { pass: 0, released: { number: 0n, atMs: 0 }, pending: [] };

/**
 * The tombstones up to a feed number may be reaped once the other site has confirmed that number twice, at least the
 * link's `keepDeletes` period apart. So this site must store first confirmations with their times. To keep that list
 * short, it stores at most this many in each period, evenly spaced. Skipping a confirmation only delays reaping a
 * little, because the next stored one includes its number.
 */
export const STEPS = 8;

/**
 * Whether the cursor that the other site has `saved` is before the feed number up to which this site has allowed
 * tombstones to be reaped. The other site may then have missed deletes that can no longer be sent.
 */
export function isBehind({ pass, released }: Release, saved: Cursor): boolean {
  return saved.pass <= pass && (saved.pass < pass ? 0n : saved.reached) < released.number;
}

/**
 * `release` stores up to which feed number the tombstones of a change feed may be reaped. This advances it, after the
 * other site has confirmed the cursor `saved`. The new number is one that `saved` includes, and that the other site
 * first confirmed at least `keepMs` ago. That delay keeps recent deletes available in case the other site loses data.
 * Returns `release` itself if nothing changes.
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
