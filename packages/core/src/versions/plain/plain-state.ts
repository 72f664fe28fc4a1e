/**
 * The fast path for plain states, which are nearly all: one version, a value or a tombstone, whose writer had seen everything
 * before it. Such a state is read as numbers at known offsets, without creating objects. That is enough to compute the
 * state after a write, and to decide whether an arriving state replaces this one.
 *
 * All other states are handled by write.ts and merge.ts, the general path. Tests compare both ways (decision 36;
 * docs/formats/key-state.md has the layout).
 */
import { assert } from "../../base/assert.js";
import { Writer } from "../../base/bytes.js";
import { Cursor } from "./cursor.js";
import { STAMP_MAX, stampMs, type Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import { noText } from "../../base/no-text.js";
import { COUNTER_MAX, type Lifetime } from "../actor.js";
import { OPERATION_CLIENT_BYTES, OPERATION_ID_BYTES, type Operation } from "../operation.js";
import { PlainVector } from "./plain-vector.js";
import type { Extension } from "../sibling.js";
import { stateLayout } from "../state-codec.js";
import type { VersionVector } from "../version-vector.js";

const TEXT_BYTES_MAX = 64;
const OPERATION_BYTES = OPERATION_ID_BYTES + 8;
const { extension, flag, FORMAT } = stateLayout;
const PLAIN_FLAGS = flag.BY_FALLBACK | flag.WITH_CONTEXT | flag.WITH_OPERATION | flag.WITH_WRITER | flag.WITH_REPLACED;
/** The flags that must agree with the header. */
const HEADER_FLAGS = flag.DELETED | flag.WITH_EXPIRY;
const NOTHING = new Uint8Array();
export const NO_RECEIPTS: readonly Uint8Array[] = [];
const scratch = /* @__PURE__ */ new Writer(noText);

/** A write that replaces everything that its coordinator has, or creates the key. */
export interface ReplacingWrite extends Extension {
  readonly instance: number;
  readonly lifetime: Lifetime;
  readonly stamp: Stamp;
  readonly node: string;
  /** The client's name. */
  readonly writer: string | undefined;
  /** Whether the client sent a context. */
  readonly withContext: boolean;
  readonly contentType: string;
  /** Undefined for a tombstone. */
  readonly value: Uint8Array | undefined;
  readonly expiresAtMs: number | undefined;
  readonly operation: Operation | undefined;
}

/** A decoded plain state. The object is used again for each state that is read. */
export class PlainState {
  readonly #cursor = new Cursor();
  readonly #vector = new PlainVector();
  /** Only used to move past a version's own clock, and the dots that a touch repeats. */
  readonly #clock = new PlainVector();
  #vectorAt = 0;
  #vectorEnd = 0;
  /** The index of the lifetime that wrote the version. Its last event is the version's dot. */
  #writer = 0;
  /** The offsets of the version's operation and of the one that it replaced; 0 if it has none. */
  #operationAt = 0;
  #replacedAt = 0;
  #replacedEnd = 0;
  #replacedStamp = 0 as Stamp;
  /** When the value was set: before {@link stamp} if the version is a touch. */
  #valueStamp = 0;
  /** When the version was written; 0 if the key does not exist. */
  stamp = 0 as Stamp;
  isDeleted = false;
  /** When the value expires, in milliseconds since the epoch; Infinity if it never does. */
  expiresAtMs = Infinity;

  /** Reads a state. Returns false if the bytes are not a plain state. */
  read(bytes: Uint8Array): boolean {
    return this.#read(bytes, PLAIN_FLAGS);
  }

  /**
   * Reads a stored state that will be replaced as a whole. Its version may have won against a concurrent one, and then has
   * seen less than the state's vector. So a merge may use the result, a write only with last-write-wins, and a read never.
   */
  readToReplace(bytes: Uint8Array): boolean {
    return this.#read(bytes, PLAIN_FLAGS | flag.OWN_CLOCK);
  }

  #read(bytes: Uint8Array, allowedFlags: number): boolean {
    this.clear();
    const cursor = this.#cursor;
    cursor.begin(bytes, 0);
    const isPlain = this.#readHeader(cursor) && this.#vector.read(cursor) && this.#readVersion(cursor, allowedFlags);
    if (!isPlain) this.clear();
    return isPlain;
  }

  #readHeader(cursor: Cursor): boolean {
    const format = cursor.u8();
    const values = cursor.u8();
    const expiries = format === FORMAT.STAYING ? 0 : cursor.u8();
    this.isDeleted = values === 0;
    this.expiresAtMs = expiries === 1 ? cursor.uvarint() : Infinity;
    this.#vectorAt = cursor.at;
    if (format === FORMAT.STAYING) return values <= 1;
    const isKnown = format === FORMAT.EXTENDED ? expiries <= 1 : format === FORMAT.EXPIRING && expiries === 1;
    return isKnown && values === 1 && this.expiresAtMs > 0;
  }

  /** Whether the state has a value that never expires. */
  get isLasting(): boolean {
    return !this.isDeleted && this.expiresAtMs === Infinity;
  }

  /** As reapable.ts computes it. */
  get reapableFromMs(): number {
    const expiredMs = this.isDeleted ? 0 : this.expiresAtMs + limits.clockSkewMaxMs;
    const ownMs = this.#operationAt === 0 ? 0 : stampMs(this.stamp) + limits.operationMemoryMs;
    return Math.max(expiredMs, ownMs, this.hasPast ? stampMs(this.#replacedStamp) + limits.operationMemoryMs : 0);
  }

  /** Represents a key that does not exist. */
  clear(): void {
    this.#vector.size = 0;
    this.#operationAt = 0;
    this.#replacedAt = 0;
    this.stamp = 0 as Stamp;
    this.#valueStamp = 0;
  }

  /** The encoded version vector, as a context's token contains it. */
  get vector(): Uint8Array {
    return this.#cursor.bytes.subarray(this.#vectorAt, this.#vectorEnd);
  }

  /** The node that has created the version. */
  get instance(): number {
    return this.#vector.instanceAt(this.#writer);
  }

  /** The operation that the version replaced, encoded by past-operation.ts; undefined if it replaced no named one. */
  get replaced(): Uint8Array | undefined {
    return this.#replacedAt === 0 ? undefined : this.#cursor.bytes.subarray(this.#replacedAt, this.#replacedEnd);
  }

  /** Whether the version, or the one that it replaced, was written by the operation with this id. */
  names(id: Uint8Array): boolean {
    return this.#isAt(this.#operationAt, id) || this.#isAt(this.#replacedAt, id);
  }

  /** Whether the version is an earlier write of the client that sends `operation`. */
  isOwnOf({ id }: Operation): boolean {
    if (this.#operationAt === 0) return false;
    const [bytes, from] = [this.#cursor.bytes, this.#operationAt];
    let at = 0;
    while (at < OPERATION_ID_BYTES && bytes[from + at] === id[at]) at++;
    return at >= OPERATION_CLIENT_BYTES && (bytes[from + at] as number) < (id[at] ?? 0);
  }

  /** Whether the state has seen exactly these events. */
  hasVector(vector: VersionVector): boolean {
    return this.#vector.equals(vector);
  }

  /** Whether the state has seen these events, and perhaps others. */
  hasSeen(vector: VersionVector): boolean {
    return this.#vector.hasSeen(vector);
  }

  /**
   * Whether merging `held` with this state would give exactly this state, in both conflict modes. This is so if this
   * state has seen everything that `held` has, and its version is unknown there and has a newer stamp.
   */
  replaces(held: PlainState): boolean {
    const isNewer = this.stamp > held.stamp && this.#valueStamp >= held.#valueStamp;
    const isNews = isNewer && !this.#vector.isSeenAt(this.#writer, held.#vector);
    return isNews && this.#vector.covers(held.#vector);
  }

  /** Whether the version names operations that it has replaced. */
  get hasPast(): boolean {
    return this.#replacedAt !== 0;
  }

  /** Whether both states have seen the same events of this lifetime. */
  agreesOn(other: PlainState, instance: number, lifetime: Lifetime): boolean {
    return this.#vector.eventsOf(instance, lifetime) === other.#vector.eventsOf(instance, lifetime);
  }

  /**
   * Encodes the state after a write that replaces this one, and returns where in it the version vector is.
   * Returns undefined and writes nothing if only the general path can do this.
   */
  write(into: Writer, write: ReplacingWrite): { readonly at: number; readonly end: number } | undefined {
    const { instance, lifetime, stamp, operation, writer, value, expiresAtMs } = write;
    const place = this.#vector.placeOf(instance, lifetime);
    const isKnown = this.#vector.hasAt(place, instance, lifetime);
    const isPlain = isPlainText(write.contentType) && isPlainText(write.node) && isPlainText(writer ?? "");
    // The new stamp must be larger. This is impossible if the old version has the largest possible stamp.
    const isNewest = stamp > this.stamp && (write.touch?.stamp ?? stamp) >= this.#valueStamp;
    if (!isPlain || !isNewest || (!isKnown && this.#vector.isFull)) return undefined;
    const start = into.length;
    const isExtended = write.changes !== undefined || write.touch !== undefined;
    into.u8(isExtended ? FORMAT.EXTENDED : expiresAtMs === undefined ? FORMAT.STAYING : FORMAT.EXPIRING);
    into.u8(value === undefined ? 0 : 1);
    if (expiresAtMs !== undefined) {
      into.u8(1);
      into.uvarint(expiresAtMs);
    } else if (isExtended) into.u8(0);
    const at = into.length - start;
    this.#vector.writeNext(into, place, instance, lifetime);
    const end = into.length - start;
    const isNamed = this.#operationAt !== 0;
    const passedOn = isNamed ? undefined : this.#passedOnAt(stamp);
    into.u8(1);
    into.u8(
      (value === undefined ? flag.DELETED : 0) |
        (expiresAtMs === undefined ? 0 : flag.WITH_EXPIRY) |
        (write.withContext ? flag.WITH_CONTEXT : 0) |
        (operation === undefined ? 0 : flag.WITH_OPERATION) |
        (writer === undefined ? 0 : flag.WITH_WRITER) |
        (isNamed || passedOn !== undefined ? flag.WITH_REPLACED : 0),
    );
    into.u8(place);
    into.u8(0);
    into.uvarint(isKnown ? this.#vector.counterAt(place) + 1 : 1);
    into.uvarint(stamp);
    if (operation !== undefined) {
      into.raw(operation.id);
      into.u64(operation.check);
    }
    if (isNamed) this.#writePast(into);
    if (passedOn !== undefined) into.blob(passedOn);
    if (expiresAtMs !== undefined) into.uvarint(expiresAtMs);
    into.string(write.node);
    if (writer !== undefined) into.string(writer);
    into.string(write.contentType);
    into.blob(value ?? NOTHING);
    if (isExtended) extension.encode(into, write);
    return { at, end };
  }

  /** The receipts that a {@link write} with this stamp takes out of the state. They are views of its bytes. */
  leavingAt(stamp: Stamp): readonly Uint8Array[] {
    const isPassedOn = this.#operationAt === 0 && this.#passedOnAt(stamp) !== undefined;
    return isPassedOn || !this.hasPast ? NO_RECEIPTS : [this.replaced as Uint8Array];
  }

  /** The receipts that this state has and `next` lacks. Usually that is the one which this version has replaced. */
  leavingFor(next: PlainState): readonly Uint8Array[] {
    const isKept = !this.hasPast || next.#hasReplaced(this.#cursor.bytes, this.#replacedAt, this.#replacedEnd);
    const leaving = isKept ? NO_RECEIPTS : [this.replaced as Uint8Array];
    if (this.#operationAt === 0) return leaving;
    scratch.reset();
    this.#writePast(scratch);
    return next.#hasReplaced(scratch.buffer, 1, scratch.length) ? leaving : [...leaving, scratch.take(1)];
  }

  /** Whether {@link replaced} equals this range of `bytes`. Making views to compare them would take longer. */
  #hasReplaced(bytes: Uint8Array, from: number, end: number): boolean {
    if (!this.hasPast || this.#replacedEnd - this.#replacedAt !== end - from) return false;
    const own = this.#cursor.bytes;
    for (let at = from, ownAt = this.#replacedAt; at < end; at++) if (own[ownAt++] !== bytes[at]) return false;
    return true;
  }

  /** A version without an operation passes on the one that it replaced, as long as that may be retried. */
  #passedOnAt(stamp: Stamp): Uint8Array | undefined {
    return stampMs(this.#replacedStamp) >= stampMs(stamp) - limits.operationMemoryMs ? this.replaced : undefined;
  }

  /** Writes the version's operation in the form in which later versions contain it. The version must have one. */
  #writePast(into: Writer): void {
    const start = into.length;
    into.u8(0);
    into.part(this.#cursor.bytes, this.#operationAt, this.#operationAt + OPERATION_BYTES);
    into.uvarint(this.stamp);
    into.u48(this.#vector.instanceAt(this.#writer));
    into.uvarint(this.#vector.bootAt(this.#writer));
    into.uvarint(this.#vector.birthAt(this.#writer));
    into.u8(0);
    into.uvarint(this.#vector.counterAt(this.#writer));
    const size = into.length - start - 1;
    assert(size < 0x80, "the length of one operation takes one byte");
    into.patchU8(start, size);
  }

  #readVersion(cursor: Cursor, allowedFlags: number): boolean {
    this.#vectorEnd = cursor.at;
    if (cursor.uvarint() !== 1) return false;
    const flags = cursor.u8();
    this.#writer = cursor.uvarint();
    const isExpiring = this.expiresAtMs < Infinity;
    if ((flags & HEADER_FLAGS) !== (this.isDeleted ? flag.DELETED : isExpiring ? flag.WITH_EXPIRY : 0)) return false;
    if ((flags & ~(allowedFlags | HEADER_FLAGS)) !== 0 || this.#writer >= this.#vector.size || cursor.uvarint() !== 0)
      return false;
    // In a plain state, the version is the last event of its lifetime.
    if (cursor.uvarint() !== this.#vector.counterAt(this.#writer)) return false;
    const stamp = cursor.uvarint();
    if ((flags & flag.OWN_CLOCK) !== 0 && !this.#clock.read(cursor)) return false;
    if ((flags & flag.WITH_OPERATION) !== 0) this.#operationAt = cursor.skip(OPERATION_BYTES);
    if ((flags & flag.WITH_REPLACED) !== 0 && !this.#readReplaced(cursor)) return false;
    if (isExpiring && cursor.uvarint() !== this.expiresAtMs) return false;
    cursor.skipAscii(TEXT_BYTES_MAX);
    if ((flags & flag.WITH_WRITER) !== 0 && cursor.skipAscii(TEXT_BYTES_MAX) === 0) return false;
    cursor.skipAscii(TEXT_BYTES_MAX);
    cursor.skip(cursor.uvarint());
    this.stamp = stamp as Stamp;
    this.#valueStamp = stamp;
    if (cursor.bytes[0] === FORMAT.EXTENDED && !this.#readExtension(cursor)) return false;
    return cursor.at === cursor.bytes.length && stamp <= STAMP_MAX;
  }

  #readExtension(cursor: Cursor): boolean {
    const flags = cursor.u8();
    if (flags === 0 || flags > (extension.WITH_CHANGES | extension.WITH_TOUCH)) return false;
    if ((flags & extension.WITH_CHANGES) !== 0) {
      const size = cursor.uvarint();
      if (size === 0 || cursor.skip(size) < 0) return false;
    }
    if ((flags & extension.WITH_TOUCH) === 0) return true;
    this.#valueStamp = cursor.uvarint();
    return this.#valueStamp <= STAMP_MAX && this.#clock.read(cursor);
  }

  /**
   * Reads exactly one operation. A version that replaced several siblings takes the general path until it is replaced
   * itself.
   */
  #readReplaced(cursor: Cursor): boolean {
    const size = cursor.uvarint();
    const start = cursor.skip(OPERATION_BYTES);
    const stamp = cursor.uvarint();
    cursor.u48();
    const boot = cursor.uvarint();
    const birth = cursor.uvarint();
    const chain = cursor.uvarint();
    const n = cursor.uvarint();
    this.#replacedAt = start;
    this.#replacedEnd = cursor.at;
    this.#replacedStamp = stamp as Stamp;
    const isDot = boot <= COUNTER_MAX && birth <= COUNTER_MAX && chain < limits.chainsMax && n > 0 && n <= COUNTER_MAX;
    return isDot && stamp <= STAMP_MAX && cursor.at >= 0 && cursor.at - start === size;
  }

  #isAt(at: number, id: Uint8Array): boolean {
    if (at === 0) return false;
    for (let i = 0; i < id.length; i++) if (this.#cursor.bytes[at + i] !== id[i]) return false;
    return true;
  }
}

function isPlainText(text: string): boolean {
  if (text.length > TEXT_BYTES_MAX) return false;
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) >= 0x80) return false;
  return true;
}
