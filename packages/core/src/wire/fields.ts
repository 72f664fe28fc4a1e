/**
 * Declares a message as one list of fields, in their order on the wire. Its type, its encoder and its decoder follow
 * from that list.
 *
 * ```ts
 * const page = fields({ more: flag, hashes: list(u64), epoch: uvarint });
 * type Page = ValueOf<typeof page>; // { more: boolean; hashes: readonly bigint[]; epoch: number }
 * ```
 *
 * Each field costs an indirect call. So the messages on the hot path of reads and writes do not use this, and have
 * explicit `write` and `read` functions instead.
 */
import type { Reader, Writer } from "../base/bytes.js";
import { hasFlag, readBits, readList, readOneOf, writeFlags, writeList, writeOneOf } from "./codec-parts.js";

export interface Field<T> {
  write(this: void, writer: Writer, value: T): void;
  /** Throws a `MalformedError` for bytes that no correct sender writes. */
  read(this: void, reader: Reader): T;
}

export type ValueOf<F> = F extends { read(reader: Reader): infer T } ? T : never;

type Table<F = Field<unknown>> = Readonly<Record<string, F>>;

/** Flattens an intersection type into one object type, so that editors and compiler errors show its properties. */
export type Flat<T> = { [K in keyof T]: T[K] } & {};

/**
 * The object type that a table of fields decodes to. A field whose value can be undefined becomes an optional property.
 */
type ObjectOf<T> = Flat<
  { readonly [K in keyof T as undefined extends ValueOf<T[K]> ? never : K]: ValueOf<T[K]> } & {
    readonly [K in keyof T as undefined extends ValueOf<T[K]> ? K : never]?: ValueOf<T[K]>;
  }
>;

export const u8: Field<number> = { write: (writer, value) => writer.u8(value), read: (reader) => reader.u8() };
export const u16: Field<number> = { write: (writer, value) => writer.u16(value), read: (reader) => reader.u16() };
export const u32: Field<number> = { write: (writer, value) => writer.u32(value), read: (reader) => reader.u32() };
export const u48: Field<number> = { write: (writer, value) => writer.u48(value), read: (reader) => reader.u48() };
export const u64: Field<bigint> = { write: (writer, value) => writer.u64(value), read: (reader) => reader.u64() };
export const uvarint: Field<number> = { write: (writer, n) => writer.uvarint(n), read: (reader) => reader.uvarint() };
export const string: Field<string> = { write: (writer, s) => writer.string(s), read: (reader) => reader.string() };
export const blob: Field<Uint8Array> = { write: (writer, b) => writer.blob(b), read: (reader) => reader.blob() };

/** Exactly `size` bytes, without a length before them. */
export function raw(size: number): Field<Uint8Array> {
  return { write: (writer, bytes) => writer.raw(bytes), read: (reader) => reader.raw(size) };
}

/**
 * An enumeration, encoded as one byte: the value's index in `values`. So new values may only be appended to that list.
 */
export function oneOf<const T extends string>(values: readonly T[]): Field<T> {
  return { write: (writer, value) => writeOneOf(writer, values, value), read: (reader) => readOneOf(reader, values) };
}

/**
 * A list, encoded as a count followed by the items. A count above `most` (by default `listItemsMax`) is rejected before
 * any item is decoded.
 */
export function list<T>(item: Field<T>, most?: number): Field<readonly T[]> {
  return {
    write: (writer, items) => writeList(writer, items, (each) => item.write(writer, each)),
    read: (reader) => readList(reader, () => item.read(reader), most),
  };
}

/** An object: its fields one after the other, without their names. */
export function fields<T extends Table>(table: T): Field<ObjectOf<T>> {
  const entries = Object.entries(table).filter(([, field]) => field !== UNSENT);
  return {
    write(writer, object: Table<unknown>) {
      for (const [name, field] of entries) field.write(writer, object[name]);
    },
    read(reader) {
      const object: Record<string, unknown> = {};
      for (const [name, field] of entries) object[name] = field.read(reader);
      return object as ObjectOf<T>;
    },
  };
}

/** Concatenates two encodings, and decodes them into one object that has the properties of both. */
export function joined<A extends object, B extends object>(first: Field<A>, second: Field<B>): Field<Flat<A & B>> {
  return {
    write(writer, object) {
      first.write(writer, object);
      second.write(writer, object);
    },
    read: (reader) => ({ ...first.read(reader), ...second.read(reader) }),
  };
}

/**
 * A value that is converted to another type for the wire. `fromWire` may reject what it receives by throwing a
 * `MalformedError`.
 */
export function mapped<T, Wire>(field: Field<Wire>, toWire: (value: T) => Wire, fromWire: (wire: Wire) => T): Field<T> {
  return {
    write: (writer, value) => field.write(writer, toWire(value)),
    read: (reader) => fromWire(field.read(reader)),
  };
}

/** A field that takes no bytes on the wire, and always decodes to `value`. */
function constant<T>(value: T): Field<T> {
  return { write() {}, read: () => value };
}

const UNSENT = /* @__PURE__ */ constant(undefined);

/**
 * Declares an optional property that is part of the message's type, but is not encoded at this position. The decoder
 * leaves it out, and other code may encode it or fill it in.
 */
export function unsent<T>(): Field<T | undefined> {
  return UNSENT as Field<T | undefined>;
}

/**
 * A field that begins with a flag. If the flag is set, `body` follows it. Otherwise nothing follows, and the value is
 * `unset`.
 */
export interface Flagged<T> extends Field<T> {
  isSet(this: void, value: T): boolean;
  readonly body: Field<T>;
  readonly unset: T;
}

function flagged<T>(isSet: (value: T) => boolean, body: Field<T>, unset: T): Flagged<T> {
  return {
    isSet,
    body,
    unset,
    write(writer, value) {
      writeFlags(writer, isSet(value));
      if (isSet(value)) body.write(writer, value);
    },
    read: (reader) => (readBits(reader, 1) === 1 ? body.read(reader) : unset),
  };
}

export const flag = /* @__PURE__ */ flagged<boolean>(Boolean, constant(true), false);
/** A boolean flag that decodes to undefined, instead of false, when it is not set. */
export const optionalFlag = /* @__PURE__ */ flagged<boolean | undefined>(Boolean, constant(true), undefined);

export function optional<T>(field: Field<T>): Flagged<T | undefined> {
  return flagged<T | undefined>((value) => value !== undefined, field, undefined);
}

/**
 * Like {@link fields}, for fields that each begin with a flag. All their flags are packed into the first byte, least
 * significant bit first, and the bodies follow.
 */
export function packed<T extends Table<Flagged<unknown>>>(table: T): Field<ObjectOf<T>> {
  const entries = Object.entries(table);
  return {
    write(writer, object: Table<unknown>) {
      writeFlags(writer, ...entries.map(([name, { isSet }]) => isSet(object[name])));
      for (const [name, { isSet, body }] of entries) if (isSet(object[name])) body.write(writer, object[name]);
    },
    read(reader) {
      const bits = readBits(reader, entries.length);
      const object: Record<string, unknown> = {};
      for (const [at, [name, { body, unset }]] of entries.entries())
        object[name] = hasFlag(bits, at) ? body.read(reader) : unset;
      return object as ObjectOf<T>;
    },
  };
}
