/** The candidates that one write has discarded, as bytes (docs/formats/data-folder.md). */
import { MalformedError, Reader, Writer, type TextCodec } from "../../base/bytes.js";
import type { Stamp } from "../../base/hlc.js";

export interface Discard {
  /** The path of the conflict. */
  readonly path: string;
  /** JSON: the question's `steps` and `order`, and the `depth` of `around`. */
  readonly place: string;
  /** The value as JSON; undefined if the candidate was a removal. */
  readonly value: Uint8Array | undefined;
  /** JSON: the object or list around the path, if the write has removed it. Candidates may share it. */
  readonly around: Uint8Array | undefined;
  /** When the candidate was set, and by which client. */
  readonly stamp: Stamp;
  readonly writer: string | undefined;
}

export function encodeDiscards(discards: readonly Discard[], text: TextCodec): Uint8Array {
  const writer = new Writer(text, 256);
  const numbers = new Map<Uint8Array | undefined, number>();
  for (const { around } of discards) if (around && !numbers.has(around)) numbers.set(around, numbers.size + 1);
  writer.uvarint(numbers.size);
  for (const around of numbers.keys()) writer.blob(around as Uint8Array);
  writer.uvarint(discards.length);
  for (const each of discards) {
    writer.string(each.path);
    writer.string(each.place);
    writer.blob(each.value ?? new Uint8Array());
    writer.uvarint(numbers.get(each.around) ?? 0);
    writer.uvarint(each.stamp);
    writer.string(each.writer ?? "");
  }
  return writer.take();
}

/** Returns an empty list for malformed bytes. */
export function decodeDiscards(bytes: Uint8Array, text: TextCodec): Discard[] {
  const reader = new Reader(text, bytes);
  try {
    const arounds = Array.from({ length: reader.count() }, () => reader.blob());
    return Array.from({ length: reader.count(6) }, () => {
      const path = reader.string();
      const place = reader.string();
      const value = reader.blob();
      const around = arounds[reader.uvarint() - 1];
      const stamp = reader.uvarint() as Stamp;
      const writer = reader.string();
      return { path, place, value: value.length === 0 ? undefined : value, around, stamp, writer: writer || undefined };
    });
  } catch (error) {
    if (error instanceof MalformedError) return [];
    throw error;
  }
}
