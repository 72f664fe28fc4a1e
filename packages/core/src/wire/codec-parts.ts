/** Encodings shared by several messages: enumerations, flags, quorums and lists. design/formats/frame.md describes them. */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { sharedLimits } from "../base/limits.js";
import type { QuorumArg } from "../base/quorum-arg.js";

export const OPERATION_ID_BYTES = 16;

const quorumNames = ["one", "quorum", "all"] as const;

export function writeOneOf<T extends string>(writer: Writer, values: readonly T[], value: T): void {
  writer.u8(values.indexOf(value));
}

export function readOneOf<T extends string>(reader: Reader, values: readonly T[]): T {
  const index = reader.u8();
  const value = values[index];
  if (value === undefined) throw new MalformedError(`${index} is none of ${values.join(", ")}`);
  return value;
}

/**
 * Writes up to eight flags into one byte, least significant bit first. The decoder rejects a byte with flags that it
 * does not know.
 */
export function writeFlags(writer: Writer, ...flags: readonly boolean[]): void {
  let bits = 0;
  for (let index = 0; index < flags.length; index++) if (flags[index] === true) bits |= 1 << index;
  writer.u8(bits);
}

export function readFlags(reader: Reader, count: number): (index: number) => boolean {
  const bits = readBits(reader, count);
  return (index) => hasFlag(bits, index);
}

/**
 * Like {@link readFlags}, but returns the byte itself, to be tested with `hasFlag`. Frequent messages use this to avoid
 * allocating a closure.
 */
export function readBits(reader: Reader, count: number): number {
  const bits = reader.u8();
  if (bits >>> count !== 0) throw new MalformedError(`unknown flags ${bits.toString(2)}`);
  return bits;
}

export function hasFlag(bits: number, index: number): boolean {
  return ((bits >>> index) & 1) === 1;
}

/**
 * Writes a quorum (R or W) as one byte: 0 for the bucket's default, 1 to 99 for that number, and 101 to 103 for `one`,
 * `quorum` and `all`.
 */
export function writeQuorum(writer: Writer, quorum: QuorumArg | undefined): void {
  if (quorum === undefined) writer.u8(0);
  else if (typeof quorum === "number") writer.u8(quorum);
  else writer.u8(101 + quorumNames.indexOf(quorum));
}

export function readQuorum(reader: Reader): QuorumArg | undefined {
  const value = reader.u8();
  if (value === 0) return undefined;
  if (value < 100) return value;
  const name = quorumNames[value - 101];
  if (name === undefined) throw new MalformedError(`${value} is no quorum`);
  return name;
}

export function writeList<T>(writer: Writer, items: readonly T[], write: (item: T) => void): void {
  writer.uvarint(items.length);
  for (const item of items) write(item);
}

/**
 * Reads a count, and then that many items. A count above `most` is rejected before any item is decoded. The limit on a
 * frame's size is not enough to bound memory and time, because an item of two bytes can take 250 bytes of memory once
 * it is decoded (I168).
 */
export function readList<T>(reader: Reader, read: () => T, most: number = sharedLimits.listItemsMax): T[] {
  const items: T[] = [];
  for (let left = reader.count(1, most); left > 0; left--) items.push(read());
  return items;
}

/**
 * Rejects an optional last field that was sent although it is empty. Encoders must omit such a field, so that each
 * message has exactly one encoding.
 */
export function present<T extends { readonly length: number }>(field: T): T {
  if (field.length === 0) throw new MalformedError("an empty field at the end");
  return field;
}
