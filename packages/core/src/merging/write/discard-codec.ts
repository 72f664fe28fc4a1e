/**
 * Encodes and decodes the conflicting values that one write has discarded, which the key's history keeps
 * (design/formats/data-folder.md).
 */
import { MalformedError, Reader, Writer, type TextCodec } from "../../base/bytes.js";
import type { Stamp } from "../../base/hlc.js";

export interface Discard {
  /** The path in the document, such as `/price`, of the conflict from which this value was discarded. */
  readonly path: string;
  /**
   * Where to put the discarded value back, as a JSON object with these members:
   * - `steps`: the conflict's path, as a list of member names and element ids.
   * - `order`: set if the conflict was about the order of the list at that path.
   * - `depth`: set if the write has also removed an enclosing object or list (the field `around`). It is the number of
   *   steps that lead to that object or list.
   */
  readonly place: string;
  /** The discarded value as JSON. Undefined if that side of the conflict was a removal of the path. */
  readonly value: Uint8Array | undefined;
  /**
   * If the write has also removed the object or list that contained the path: that object or list as JSON, so that it
   * can be restored too. Several discarded values may share these bytes.
   */
  readonly around: Uint8Array | undefined;
  /** When the discarded value was set. `writer` names the client that set it. */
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

/** Decodes a list of discarded conflicting values. Returns an empty list if the bytes are malformed. */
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
