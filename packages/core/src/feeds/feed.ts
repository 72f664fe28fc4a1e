/**
 * Each member numbers the changes of its records in buckets that a link or a subscription follows. Its change *feed*
 * lists each key once, under the number of the key's last change. A follower's *position* says how far it has got: it
 * has one cursor for each member and bucket (decisions 85 and 114).
 */
import { fields, mapped, string, u32, u48, unsent, type Field, type ValueOf } from "../wire/fields.js";
import { covers, united, type Span } from "./spans.js";

/**
 * The sequence number of a change in a member's feed. The upper 32 bits count the member's starts, and the lower 48
 * bits are a counter within that start.
 */
export type FeedNumber = bigint;

/**
 * Why a record has got its number, which is stored as the number's remainder by four. Links treat all causes alike.
 * - `change`: the key has a new state.
 * - `backfill`: the state is older than the bucket's first follower.
 * - `expiry`: one of the state's values has expired.
 * - `repeat`: a subscription must deliver the state again, even if it has done so before.
 */
export const feedCauses = ["change", "backfill", "expiry", "repeat"] as const;
export type FeedCause = (typeof feedCauses)[number];
const CAUSES = 4n;

export function causeOf(number: FeedNumber): FeedCause {
  return feedCauses[Number(number % CAUSES)] as FeedCause;
}

export function numberAfter(end: FeedNumber, cause: FeedCause): FeedNumber {
  return end - (end % CAUSES) + CAUSES + BigInt(feedCauses.indexOf(cause));
}

/** How many numbers a member has assigned after `after`, up to `last`, if it has not restarted in between. */
export function numbersBetween(after: FeedNumber, last: FeedNumber): number {
  return Number(last / CAUSES - after / CAUSES);
}

export const feedNumber: Field<FeedNumber> = {
  write(writer, number) {
    writer.u32(bootOf(number));
    writer.u48(Number(BigInt.asUintN(48, number)));
  },
  read: (reader) => firstNumberOf(reader.u32()) | BigInt(reader.u48()),
};

export interface FeedEntry {
  readonly number: FeedNumber;
  readonly id: Uint8Array;
  readonly digest: bigint;
  /** The size of the key's state in bytes. */
  readonly bytes: number;
}

export const feedCursor = fields({
  instance: u48,
  bucket: string,
  /**
   * How many times the reading of this change feed has started over from its beginning. It rises when an operator asks
   * for all keys to be sent again (a resync), or when the site that receives them has lost data.
   */
  pass: u32,
  reached: feedNumber,
  /**
   * The last number that the change feed had when it was read up to this cursor. It comes back with the cursor when the
   * other site resumes. If the feed's member finds on its disk that it has never served this number, it must be running
   * on an old copy of its data directory.
   */
  end: feedNumber,
  /**
   * The random number that the change feed's member had drawn when its process started. A member keeps these numbers on
   * disk for its recent starts. If the other site resumes with a cursor whose number the member does not know, the
   * member must be running on an old copy of its data directory.
   */
  mark: u48,
  /**
   * How many entries of the change feed the sending site has read up to this cursor. The link's status uses it to
   * estimate how many keys are left to send.
   */
  count: mapped(u48, (count: number) => Math.min(count, 2 ** 47), Number),
  /**
   * Ranges of feed numbers above `reached` that the other site already has. `reached` is the number up to which it has
   * the change feed without a gap, so these ranges say what need not be offered again after a reconnect.
   *
   * A cursor's `end` and `mark` say how long the feed was when it was read, and in which start of its member. When the
   * link resumes, that member compares them with its disk, to detect that it runs on an old copy of its data directory.
   * If a cursor has ranges, the two fields come from the read that got furthest, so that this check covers the ranges
   * too.
   */
  spans: unsent<readonly Span[]>(),
});
export type Cursor = ValueOf<typeof feedCursor>;

export function firstNumberOf(boot: number): FeedNumber {
  return BigInt(boot) << 48n;
}

export function bootOf(number: FeedNumber): number {
  return Number(number >> 48n);
}

export function feedName({ instance, bucket }: Pick<Cursor, "instance" | "bucket">): string {
  return `${instance}/${bucket}`;
}

/**
 * Returns only the furthest of the given cursors for each change feed. There can be several for one feed, because two
 * connections of the same link may both save positions.
 */
export function furthest(cursors: Iterable<Cursor>): Cursor[] {
  const found = new Map<string, Cursor>();
  for (const cursor of cursors) {
    const known = found.get(feedName(cursor));
    found.set(feedName(cursor), known === undefined ? cursor : further(known, cursor));
  }
  return [...found.values()];
}

export function further(a: Cursor, b: Cursor): Cursor {
  if (a.pass !== b.pass) return b.pass > a.pass ? b : a;
  const ahead = b.reached > a.reached ? b : a;
  if (a.spans === undefined && b.spans === undefined) return ahead;
  const spans = united([...(a.spans ?? []), ...(b.spans ?? [])], ahead.reached);
  const { end, mark } = b.end > a.end ? b : a;
  return spans.length > 0 ? { ...ahead, end, mark, spans } : { ...ahead, spans: undefined };
}

export function hasPassed(cursor: Cursor | undefined, number: FeedNumber): boolean {
  if (cursor === undefined) return false;
  return (
    number <= cursor.reached ||
    (cursor.spans !== undefined && covers(cursor.spans, { after: number - 1n, last: number }))
  );
}
