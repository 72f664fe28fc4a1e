/**
 * Each member numbers the changes of its records in linked buckets. Its *feed* lists each key once, under the number of
 * its last change. Another site's *position* has a cursor for each member and bucket (decision 85).
 */
import { fields, mapped, string, u32, u48, unsent, type Field, type ValueOf } from "../wire/fields.js";
import { covers, united, type Span } from "./spans.js";

/** The member's start in the upper 32 bits, and a count in the lower 48. */
export type FeedNumber = bigint;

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
  /** The size of the state. */
  readonly bytes: number;
}

export const feedCursor = fields({
  instance: u48,
  bucket: string,
  /** Rises when an operator asks to read everything again. */
  pass: u32,
  reached: feedNumber,
  /** The feed's last number at that reading, and the random mark of that start. An old copy of the folder lacks them. */
  end: feedNumber,
  mark: u48,
  /** How many entries this pass has read. */
  count: mapped(u48, (count: number) => Math.min(count, 2 ** 47), Number),
  /** What has crossed beyond `reached`. Then `end` and `mark` are of the reading that reached furthest. */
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

/** The furthest cursor of each feed. Two connections of one link may both save positions. */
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
