/** Encodes cursors in change feeds, with their spans. */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { readList, writeList } from "../wire/codec-parts.js";
import { list, type Field } from "../wire/fields.js";
import { feedCursor, feedNumber, type Cursor } from "./feed.js";
import { feedLimits } from "./limits.js";

export const cursorList = list(feedCursor, feedLimits.cursorsMax);

/**
 * Wraps the encoding of a value that has `cursors`. Each cursor's `spans`, the later ranges of its change feed that are
 * already replicated, are then written after all other fields, and only if there are any.
 */
export function endingWithSpans<T extends { readonly cursors: readonly Cursor[] }>(field: Field<T>): Field<T> {
  return {
    write(writer, value) {
      field.write(writer, value);
      writeSpans(writer, value.cursors);
    },
    read(reader) {
      const value = field.read(reader);
      return { ...value, cursors: withSpans(reader, value.cursors) };
    },
  };
}

/**
 * A cursor in a change feed may list `spans`: later ranges of feed numbers that are already replicated. This writes
 * those ranges for all cursors. They come last in a message.
 * The start and the end of a range are each encoded as the distance from the number written before, or as 0
 * followed by the full number.
 */
function writeSpans(writer: Writer, cursors: readonly Cursor[]): void {
  if (cursors.every(({ spans }) => spans === undefined)) return;
  let left: number = feedLimits.spansMax;
  for (const { spans = [] } of cursors) {
    let before = 0n;
    writeList(writer, spans.slice(0, left), ({ after, last }) => {
      for (const bound of [after, last]) {
        const isNear = bound > before && bound - before < 2n ** 32n;
        writer.uvarint(isNear ? Number(bound - before) : 0);
        if (!isNear) feedNumber.write(writer, bound);
        before = bound;
      }
    });
    left = Math.max(0, left - spans.length);
  }
}

function withSpans(reader: Reader, cursors: readonly Cursor[]): readonly Cursor[] {
  if (reader.remaining === 0) return cursors;
  let left: number = feedLimits.spansMax;
  return cursors.map((cursor) => {
    let before = 0n;
    const bound = (distance = reader.uvarint()): bigint =>
      (before = distance === 0 ? feedNumber.read(reader) : before + BigInt(distance));
    const spans = readList(reader, () => ({ after: bound(), last: bound() }), left);
    left -= spans.length;
    if (spans.some(({ after, last }, at) => last <= after || last > cursor.end || after < (spans[at - 1]?.last ?? 0n)))
      throw new MalformedError("spans that no feed has");
    return spans.length === 0 ? cursor : { ...cursor, spans };
  });
}
