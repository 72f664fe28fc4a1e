/** Encodes the state of a key. Equal states give equal bytes on every node (I12; design/formats/key-state.md has an example). */
import { MalformedError } from "../base/bytes.js";
import type { Reader, Writer } from "../base/bytes.js";
import { readStamp } from "../base/hlc.js";
import { ChainActor, type Dot } from "./actor.js";
import { counterAt } from "./chain-runs.js";
import { valued } from "./key-state.js";
import type { KeyState } from "./key-state.js";
import { OPERATION_ID_BYTES } from "./operation.js";
import type { Operation } from "./operation.js";
import { compareNumbers, sameItems } from "./order.js";
import { decodePast } from "./past-operation.js";
import { compareSiblings } from "./sibling.js";
import type { Extension, Origin, Sibling } from "./sibling.js";
import { decodeText } from "./text.js";
import { decodeTouch, encodeTouch } from "./touch.js";
import { decodeVector, encodeVector, skipVector } from "./vector-codec.js";
import type { VersionVector } from "./version-vector.js";

/**
 * The formats of an encoded state. The state's content determines its format, so each state has exactly one encoding.
 *
 * - `STAYING`: no sibling expires, has a change record or is a touch (a write that only changes the expiry).
 * - `EXPIRING`: some sibling expires, and the header lists the expiry times.
 * - `EXTENDED`: some sibling has a change record or is a touch. The header is that of `EXPIRING`, and each sibling ends
 *   with more flags.
 */
const FORMAT = { STAYING: 1, EXPIRING: 2, EXTENDED: 3 } as const;

/**
 * The format number of a register's state (consensus/register.ts). It has the same header as `FORMAT.EXPIRING`, and
 * nothing else in common with the states in this file.
 */
const REGISTER_FORMAT = 4;

/** Flags in a sibling's first byte. */
const DELETED = 1;
const BY_FALLBACK = 2;
const WITH_CONTEXT = 4;
const OWN_CLOCK = 8;
const WITH_OPERATION = 16;
const WITH_EXPIRY = 32;
const WITH_WRITER = 64;
const WITH_REPLACED = 128;
/** Flags in the byte that follows a sibling's value, in the format `EXTENDED`. */
const WITH_CHANGES = 1;
const WITH_TOUCH = 2;

type Writable<T> = { -readonly [F in keyof T]: T[F] };

/**
 * The size of the smallest encoded sibling. It lets the decoder refuse an impossible number of siblings before it
 * allocates memory for them.
 */
const SIBLING_BYTES_MIN = 8;

/** The header of an encoded state: how many values it has, and when they expire. */
export interface LiveHeader {
  /** The number of versions with a value, including expired ones. */
  readonly valued: number;
  /** The expiry times of the values that have one, in milliseconds since the epoch, in ascending order. */
  readonly expiries: readonly number[];
}

const NO_EXPIRIES: readonly number[] = [];

/**
 * How many of a state's values have not reached their own expiry at `nowMs`. A read may show more values, because an
 * expired edit of a JSON value stays visible until all concurrent edits have expired too (I917). But if the result is
 * 0, a read shows none.
 */
export function liveAt({ valued: count, expiries }: LiveHeader, nowMs: number): number {
  let live = count;
  for (const expiresAtMs of expiries) if (expiresAtMs <= nowMs) live--;
  return live;
}

function formatOf({ siblings }: KeyState): number {
  let format: number = FORMAT.STAYING;
  for (const { changes, touch, expiresAtMs } of siblings) {
    if (changes !== undefined || touch !== undefined) return FORMAT.EXTENDED;
    if (expiresAtMs !== undefined) format = FORMAT.EXPIRING;
  }
  return format;
}

export function encodeState(writer: Writer, state: KeyState): void {
  const format = formatOf(state);
  const values = valued(state);
  writer.u8(format);
  writer.uvarint(values.length);
  if (format !== FORMAT.STAYING) {
    const expiries = expiriesOf(values);
    writer.uvarint(expiries.length);
    for (const expiresAtMs of expiries) writer.uvarint(expiresAtMs);
  }
  encodeVector(writer, state.vector);
  writer.uvarint(state.siblings.length);
  for (const sibling of state.siblings) {
    encodeSibling(writer, sibling, state.vector);
    if (format === FORMAT.EXTENDED) encodeExtension(writer, sibling);
  }
}

/**
 * Reads one state and leaves the reader at its end. Values and operations are slices of the source. @throws
 * MalformedError for bytes that {@link encodeState} would not have written
 */
export function decodeState(reader: Reader): KeyState {
  const header = decodeHeader(reader);
  const vector = decodeVector(reader);
  const siblings = decodeSiblings(reader, vector, header.format);
  const state = { siblings, vector };
  if (formatOf(state) !== header.format) throw new MalformedError("a state in the wrong format");
  const values = valued(state);
  const isTrue = values.length === header.valued && sameItems(expiriesOf(values), header.expiries, compareNumbers);
  if (!isTrue) throw new MalformedError("a header that does not match the versions");
  return state;
}

function decodeSiblings(reader: Reader, vector: VersionVector, format: number): readonly Sibling[] {
  const siblings = new Array<Sibling>(reader.count(SIBLING_BYTES_MIN));
  let previous: Sibling | undefined;
  for (let i = 0; i < siblings.length; i++) {
    const sibling = decodeSibling(reader, vector);
    if (format === FORMAT.EXTENDED) decodeExtension(reader, sibling);
    if (previous && compareSiblings(previous, sibling) >= 0) throw new MalformedError("siblings are out of order");
    siblings[i] = previous = sibling;
  }
  return siblings;
}

/** Reads only the header of an encoded state, for lists and counts. @throws MalformedError */
export function peekLive(reader: Reader): LiveHeader {
  return decodeHeader(reader, REGISTER_FORMAT);
}

/** The number of all siblings, deletes included; the reader must be where {@link peekLive} leaves it. @throws MalformedError */
export function peekSiblings(reader: Reader): number {
  skipVector(reader);
  return reader.uvarint();
}

/**
 * Reads the header of an encoded state. `also` is a further format number to accept, whose header is like that of
 * `FORMAT.EXPIRING`.
 */
function decodeHeader(reader: Reader, also?: number): LiveHeader & { readonly format: number } {
  const format = reader.u8();
  if (format === FORMAT.STAYING) return { format, valued: reader.uvarint(), expiries: NO_EXPIRIES };
  if (format !== FORMAT.EXPIRING && format !== FORMAT.EXTENDED && format !== also) {
    throw new MalformedError(`a state of format ${format}, of which ${FORMAT.EXTENDED} is the last known here`);
  }
  const values = reader.uvarint();
  const expiries: number[] = [];
  for (let left = reader.count(1); left > 0; left--) expiries.push(reader.uvarint());
  return { format, valued: values, expiries };
}

function expiriesOf(values: readonly Sibling[]): readonly number[] {
  const expiries: number[] = [];
  for (const { expiresAtMs } of values) if (expiresAtMs !== undefined) expiries.push(expiresAtMs);
  return expiries.length < 2 ? expiries : expiries.sort(compareNumbers);
}

function encodeSibling(writer: Writer, sibling: Sibling, vector: VersionVector): void {
  const { dot, clock, stamp, deleted, expiresAtMs, contentType, value, origin, operation, replaced } = sibling;
  const hasOwnClock = !clock.equals(vector);
  writer.u8(
    (deleted ? DELETED : 0) |
      (origin.fallback ? BY_FALLBACK : 0) |
      (origin.context ? WITH_CONTEXT : 0) |
      (hasOwnClock ? OWN_CLOCK : 0) |
      (operation ? WITH_OPERATION : 0) |
      (expiresAtMs === undefined ? 0 : WITH_EXPIRY) |
      (origin.writer === undefined ? 0 : WITH_WRITER) |
      (replaced === undefined ? 0 : WITH_REPLACED),
  );
  encodeCoveredDot(writer, dot, vector);
  writer.uvarint(stamp);
  if (hasOwnClock) encodeVector(writer, clock);
  if (operation) encodeOperation(writer, operation);
  if (replaced !== undefined) writer.blob(replaced);
  if (expiresAtMs !== undefined) writer.uvarint(expiresAtMs);
  writer.string(origin.node);
  if (origin.writer !== undefined) writer.string(origin.writer);
  writer.string(contentType);
  writer.blob(value);
}

function decodeSibling(reader: Reader, vector: VersionVector): Writable<Sibling> {
  const flags = reader.u8();
  const isDeleted = (flags & DELETED) !== 0;
  if (isDeleted && (flags & WITH_EXPIRY) !== 0) throw new MalformedError("a tombstone that expires");
  const dot = decodeCoveredDot(reader, vector);
  const stamp = readStamp(reader);
  const clock = (flags & OWN_CLOCK) === 0 ? vector : decodeVector(reader);
  if ((flags & OWN_CLOCK) !== 0 && clock.equals(vector))
    throw new MalformedError("a clock that repeats the state's vector");
  if (clock !== vector && !clock.covers(dot)) throw new MalformedError("a clock that does not cover its own dot");
  const operation = (flags & WITH_OPERATION) === 0 ? undefined : decodeOperation(reader);
  const replaced = (flags & WITH_REPLACED) === 0 ? undefined : decodeReplaced(reader);
  const expiresAtMs = (flags & WITH_EXPIRY) === 0 ? undefined : reader.uvarint();
  if (expiresAtMs === 0) throw new MalformedError("an expiry of 0");
  const origin = decodeOrigin(reader, flags);
  const contentType = decodeText(reader);
  const value = reader.blob();
  // Give every decoded sibling the same fields, even if they are undefined. V8 then sees only one shape of object,
  // and its optimized code serves all siblings.
  return {
    dot,
    clock,
    stamp,
    deleted: isDeleted,
    contentType,
    value,
    origin,
    expiresAtMs,
    operation,
    replaced,
    changes: undefined,
    touch: undefined,
  };
}

function encodeExtension(writer: Writer, { changes, touch }: Extension): void {
  writer.u8((changes === undefined ? 0 : WITH_CHANGES) | (touch === undefined ? 0 : WITH_TOUCH));
  if (changes !== undefined) writer.blob(changes);
  if (touch !== undefined) encodeTouch(writer, touch);
}

function decodeExtension(reader: Reader, sibling: Writable<Sibling>): void {
  const flags = reader.u8();
  if (flags > (sibling.deleted ? 0 : WITH_CHANGES | WITH_TOUCH)) throw new MalformedError(`unknown flags ${flags}`);
  if ((flags & WITH_CHANGES) !== 0) sibling.changes = reader.blob();
  if (sibling.changes?.length === 0) throw new MalformedError("an empty change record");
  if ((flags & WITH_TOUCH) !== 0) sibling.touch = decodeTouch(reader);
}

function decodeOrigin(reader: Reader, flags: number): Origin {
  const node = decodeText(reader);
  const fallback = (flags & BY_FALLBACK) !== 0;
  const context = (flags & WITH_CONTEXT) !== 0;
  if ((flags & WITH_WRITER) === 0) return { node, fallback, context };
  const writer = decodeText(reader);
  if (writer === "") throw new MalformedError("a writer without a name");
  return { node, fallback, context, writer };
}

/**
 * Reads a version's deduplication records as bytes. They are validated now, so that decoding them for a retry can't
 * fail later.
 */
function decodeReplaced(reader: Reader): Uint8Array {
  const replaced = reader.blob();
  if (decodePast(replaced).length === 0) throw new MalformedError("an empty list of replaced operations");
  return replaced;
}

/**
 * Encodes a sibling's dot, which the state's version vector must cover. To save space, the dot refers to its lifetime
 * by that entry's index in the vector.
 */
function encodeCoveredDot(writer: Writer, { actor, n }: Dot, vector: VersionVector): void {
  writer.uvarint(vector.placeOf(actor));
  writer.uvarint(actor.chain);
  writer.uvarint(n);
}

function decodeCoveredDot(reader: Reader, vector: VersionVector): Dot {
  const events = vector.lifetimes[reader.uvarint()];
  if (events === undefined) throw new MalformedError("a dot of a lifetime that the vector does not have");
  const { instance, boot, birth } = events;
  const dot = { actor: new ChainActor(instance, boot, birth, reader.uvarint()), n: reader.uvarint() };
  if (dot.n === 0 || counterAt(events.runs, dot.actor.chain) < dot.n)
    throw new MalformedError("a dot that the vector does not cover");
  return dot;
}

function encodeOperation(writer: Writer, { id, check }: Operation): void {
  writer.raw(id);
  writer.u64(check);
}

function decodeOperation(reader: Reader): Operation {
  return { id: reader.raw(OPERATION_ID_BYTES), check: reader.u64() };
}

/**
 * The constants of the encoding, exported for code that reads the same bytes without decoding them, such as
 * plain-state.ts.
 */
export const stateLayout = {
  FORMAT,
  flag: { BY_FALLBACK, DELETED, OWN_CLOCK, WITH_CONTEXT, WITH_EXPIRY, WITH_OPERATION, WITH_REPLACED, WITH_WRITER },
  extension: { WITH_CHANGES, WITH_TOUCH, encode: encodeExtension },
} as const;
