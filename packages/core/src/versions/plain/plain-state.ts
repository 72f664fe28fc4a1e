/**
 * The fast path for plain states, which are nearly all: one version, a value or a tombstone, whose writer had seen everything
 * before it. Such a state is read as numbers at known offsets, without creating objects. That is enough to compute the
 * state after a write, and to decide whether an arriving state replaces this one.
 *
 * All other states are handled by write.ts and merge.ts, the general path. Tests compare both ways (decision 36;
 * design/formats/key-state.md has the layout).
 */
import { Writer, type CopyPool } from "../../base/bytes.js";
import { Cursor } from "./cursor.js";
import { STAMP_MAX, stampMs, type Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import { noText } from "../../base/no-text.js";
import type { Lifetime } from "../actor.js";
import { isOfSave, OPERATION_CLIENT_BYTES, OPERATION_ID_BYTES, type Operation } from "../operation.js";
import { OPERATION_BYTES, PlainReceipts } from "./plain-receipts.js";
import { PlainVector } from "./plain-vector.js";
import { PASSED_ON_MAX, type Receipting } from "../retries.js";
import type { Extension } from "../sibling.js";
import { stateLayout } from "../state-codec.js";
import type { VersionVector } from "../version-vector.js";

const TEXT_BYTES_MAX = 64;
const { extension, flag, FORMAT } = stateLayout;
const PLAIN_FLAGS = flag.BY_FALLBACK | flag.WITH_CONTEXT | flag.WITH_OPERATION | flag.WITH_WRITER | flag.WITH_REPLACED;
/**
 * The flags of an encoded version that say whether it is a tombstone, and whether it expires. The header of the encoded
 * state says both too, and the two must agree.
 */
const HEADER_FLAGS = flag.DELETED | flag.WITH_EXPIRY;
const NOTHING = new Uint8Array();
const scratch = /* @__PURE__ */ new Writer(noText);

/**
 * A write that the fast path can apply: it replaces all versions of the key that its coordinator has, or creates the
 * key.
 */
export interface ReplacingWrite extends Extension, Receipting {
  readonly instance: number;
  readonly lifetime: Lifetime;
  readonly stamp: Stamp;
  readonly node: string;
  /** The name of the program or person that writes, as the client gave it. */
  readonly writer: string | undefined;
  /** Whether the client sent a context. */
  readonly withContext: boolean;
  readonly contentType: string;
  /** The value to write, or undefined for a tombstone. */
  readonly value: Uint8Array | undefined;
  readonly expiresAtMs: number | undefined;
  readonly operation: Operation | undefined;
}

/**
 * A view of an encoded *plain* state: one with a single version, whose writer had seen all earlier writes. The fast
 * path reads such a state without creating objects, and reuses one `PlainState` for each.
 */
export class PlainState {
  readonly #cursor = new Cursor();
  readonly #vector = new PlainVector();
  /**
   * A scratch vector, whose content is never used. The parser reads two encoded vectors into it just to get past them:
   * the version's own clock and, in a touch, the dots of the writes that set the value (`Touch.repeats`).
   */
  readonly #clock = new PlainVector();
  #vectorAt = 0;
  #vectorEnd = 0;
  /**
   * The index in `#vector` of the entry (lifetime) that wrote the version. That entry's counter is the version's dot.
   */
  #writer = 0;
  /**
   * The offset of the version's operation (its idempotency key and check) in the state's bytes, or 0 if it has none.
   */
  #operationAt = 0;
  readonly #past = new PlainReceipts();
  /** The offset of the version's flags, and the range of its deduplication records with their length. */
  #flagsAt = 0;
  #pastAt = 0;
  #pastEnd = 0;
  #changesAt = 0;
  #changesEnd = 0;
  /**
   * When the value was set. This is earlier than {@link stamp} if the version only changed the value's expiry (a
   * touch).
   */
  #valueStamp = 0;
  /** When the version was written; 0 if the key does not exist. */
  stamp = 0 as Stamp;
  isDeleted = false;
  /** When the value expires, in milliseconds since the epoch; Infinity if it never does. */
  expiresAtMs = Infinity;

  /**
   * Points this object at an encoded state. Returns false unless the state is plain: it has a single version, whose
   * writer had seen all earlier writes.
   */
  read(bytes: Uint8Array): boolean {
    return this.#read(bytes, PLAIN_FLAGS);
  }

  /**
   * Like {@link read}, for a stored state that will be replaced as a whole. This also accepts a state in which a
   * concurrent version was dropped, as under last-write-wins, so that the remaining version's clock covers less than
   * the state's vector.
   *
   * The fast path may merge such a state with an arriving one, and may apply a write to it under last-write-wins. It
   * must leave other writes, and all reads, to the general path.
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

  /**
   * The time from which this state may be garbage collected, in milliseconds since the epoch, or Infinity if its value
   * never expires. It must equal what `reapableFromMs` in reapable.ts computes for the decoded state.
   */
  get reapableFromMs(): number {
    const expiredMs = this.isDeleted ? 0 : this.expiresAtMs + limits.clockSkewMaxMs;
    const ownMs = this.#operationAt === 0 ? 0 : stampMs(this.stamp) + limits.operationMemoryMs;
    return Math.max(expiredMs, ownMs, this.#past.size > 0 ? stampMs(this.#past.newest) + limits.operationMemoryMs : 0);
  }

  /** Resets this object, so that it represents a key that does not exist. */
  clear(): void {
    this.#vector.size = 0;
    this.#operationAt = 0;
    this.#past.size = 0;
    this.#changesEnd = 0;
    this.stamp = 0 as Stamp;
    this.#valueStamp = 0;
  }

  /** The state's version vector in encoded form, which can be copied as it is into the context token for a client. */
  get vector(): Uint8Array {
    return this.#cursor.bytes.subarray(this.#vectorAt, this.#vectorEnd);
  }

  get changes(): Uint8Array | undefined {
    return this.#changesEnd === 0 ? undefined : this.#cursor.bytes.subarray(this.#changesAt, this.#changesEnd);
  }

  /** The encoded state as `withoutFingerprints` (retries.ts) makes it. `copies` provides the memory. */
  withoutFingerprints(copies: CopyPool): Uint8Array {
    const { bytes } = this.#cursor;
    const checkAt = this.#operationAt + OPERATION_ID_BYTES;
    const isSave = this.#operationAt !== 0 && isOfSave(bytes.subarray(this.#operationAt, checkAt));
    if (this.#pastAt === this.#pastEnd && !isSave) return bytes;
    const body = copies.copy(bytes.subarray(this.#pastEnd - this.#pastAt));
    body.set(bytes.subarray(0, this.#pastAt));
    body[this.#flagsAt] = (body[this.#flagsAt] as number) & ~flag.WITH_REPLACED;
    return isSave ? body.fill(0, checkAt, this.#operationAt + OPERATION_BYTES) : body;
  }

  /** The instance ID of the node that created the version. */
  get instance(): number {
    return this.#vector.instanceAt(this.#writer);
  }

  /**
   * Whether the write with this idempotency key created the version, or is among the deduplication records that the
   * version carries.
   */
  names(id: Uint8Array): boolean {
    return this.#isAt(this.#operationAt, id) || this.#past.names(id);
  }

  /**
   * Whether the version was written earlier by the same client that sends the given operation. A client's operation ids
   * share their first bytes, and end in a counter.
   */
  isOwnOf({ id }: Operation): boolean {
    if (this.#operationAt === 0) return false;
    const bytes = this.#cursor.bytes;
    const from = this.#operationAt;
    let at = 0;
    while (at < OPERATION_ID_BYTES && bytes[from + at] === id[at]) at++;
    return at >= OPERATION_CLIENT_BYTES && (bytes[from + at] as number) < (id[at] ?? 0);
  }

  /** Whether the state's version vector equals `vector`. */
  hasVector(vector: VersionVector): boolean {
    return this.#vector.equals(vector);
  }

  /** Whether the state's version vector covers every write in `vector`. */
  hasSeen(vector: VersionVector): boolean {
    return this.#vector.hasSeen(vector);
  }

  /**
   * Whether this state can simply overwrite the stored state `held`, because merging the two would give exactly this
   * state, whether the bucket keeps siblings or uses last-write-wins. That is so if this state's vector covers that of
   * `held`, and this state's version is unknown to `held` and has a newer timestamp.
   */
  replaces(held: PlainState): boolean {
    const isNewer = this.stamp > held.stamp && this.#valueStamp >= held.#valueStamp;
    const isNews = isNewer && !this.#vector.isSeenAt(this.#writer, held.#vector);
    return isNews && this.#vector.covers(held.#vector);
  }

  /** Whether the version vectors of both states have the same counter for the given instance and lifetime. */
  agreesOn(other: PlainState, instance: number, lifetime: Lifetime): boolean {
    return this.#vector.eventsOf(instance, lifetime) === other.#vector.eventsOf(instance, lifetime);
  }

  /**
   * Encodes into `into` the state that results when `write` replaces this state. Returns the start and end of the
   * version vector within the new state. Returns undefined, and writes nothing, if the fast path cannot handle this
   * write.
   */
  write(into: Writer, write: ReplacingWrite): { readonly at: number; readonly end: number } | undefined {
    const { instance, lifetime, stamp, operation, writer, value, expiresAtMs } = write;
    const place = this.#vector.placeOf(instance, lifetime);
    const isKnown = this.#vector.hasAt(place, instance, lifetime);
    const isPlain = isPlainText(write.contentType) && isPlainText(write.node) && isPlainText(writer ?? "");
    // The fast path simply puts the new version in the place of the old one, which is right in every kind of bucket
    // only if the new timestamp is later. If it is not, as when the old version already has the largest possible
    // timestamp, the general path (versions/write.ts) handles the write instead.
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
    // The write's dot is this instance's next counter, `n`. The new version vector includes it.
    this.#vector.writeNext(into, place, instance, lifetime);
    const end = into.length - start;
    const n = isKnown ? this.#vector.counterAt(place) + 1 : 1;
    this.#writeReceipts(write, n);
    into.u8(1);
    into.u8(
      (value === undefined ? flag.DELETED : 0) |
        (expiresAtMs === undefined ? 0 : flag.WITH_EXPIRY) |
        (write.withContext ? flag.WITH_CONTEXT : 0) |
        (operation === undefined ? 0 : flag.WITH_OPERATION) |
        (writer === undefined ? 0 : flag.WITH_WRITER) |
        (scratch.length > 0 ? flag.WITH_REPLACED : 0),
    );
    into.u8(place);
    into.u8(0);
    into.uvarint(n);
    into.uvarint(stamp);
    if (operation !== undefined) {
      into.raw(operation.id);
      into.u64(operation.check);
    }
    if (scratch.length > 0) {
      into.uvarint(scratch.length);
      into.part(scratch.buffer, 0, scratch.length);
    }
    if (expiresAtMs !== undefined) into.uvarint(expiresAtMs);
    into.string(write.node);
    if (writer !== undefined) into.string(writer);
    into.string(write.contentType);
    into.blob(value ?? NOTHING);
    if (isExtended) extension.encode(into, write);
    return { at, end };
  }

  /**
   * The deduplication records of earlier writes that this state carries, and that a new version with this timestamp
   * would not inherit (see {@link write}). The caller must move them to the journal. They are views of this state's
   * bytes.
   */
  leavingAt(stamp: Stamp, passedOnMax = PASSED_ON_MAX): readonly Uint8Array[] {
    return this.#past.select("leaving", stamp, this.#operationAt === 0 ? passedOnMax : 0);
  }

  /**
   * The deduplication records that this state has and the state `next` lacks. Usually that is just the record of the
   * write which this state's version replaced.
   */
  leavingFor(next: PlainState): readonly Uint8Array[] {
    const leaving = this.#past.without(next.#past);
    if (this.#operationAt === 0) return leaving;
    scratch.reset();
    this.#writeOwnOperation();
    return next.#past.includes(scratch.buffer, 0, scratch.length) ? leaving : [...leaving, scratch.take()];
  }

  /**
   * Encodes into `scratch` the deduplication records that the version which replaces this state must carry. `n` is the
   * counter of that new version's dot.
   */
  #writeReceipts({ receipt, stamp, instance, lifetime, passedOnMax = PASSED_ON_MAX }: ReplacingWrite, n: number): void {
    scratch.reset();
    if (receipt !== undefined) {
      scratch.raw(receipt.id);
      scratch.u64(receipt.check);
      writePlace(stamp, instance, lifetime.boot, lifetime.birth, n);
    }
    if (this.#operationAt !== 0) this.#writeOwnOperation();
    else for (const each of this.#past.select("passed on", stamp, passedOnMax)) scratch.raw(each);
  }

  /**
   * Appends to `scratch` the deduplication record of the write that created this state's version, encoded as the
   * version that replaces it will carry it. That write must have had an idempotency key.
   */
  #writeOwnOperation(): void {
    const vector = this.#vector;
    const at = this.#writer;
    scratch.part(this.#cursor.bytes, this.#operationAt, this.#operationAt + OPERATION_BYTES);
    writePlace(this.stamp, vector.instanceAt(at), vector.bootAt(at), vector.birthAt(at), vector.counterAt(at));
  }

  #readVersion(cursor: Cursor, allowedFlags: number): boolean {
    this.#vectorEnd = cursor.at;
    if (cursor.uvarint() !== 1) return false;
    this.#flagsAt = cursor.at;
    const flags = cursor.u8();
    this.#writer = cursor.uvarint();
    const isExpiring = this.expiresAtMs < Infinity;
    if ((flags & HEADER_FLAGS) !== (this.isDeleted ? flag.DELETED : isExpiring ? flag.WITH_EXPIRY : 0)) return false;
    if ((flags & ~(allowedFlags | HEADER_FLAGS)) !== 0 || this.#writer >= this.#vector.size || cursor.uvarint() !== 0)
      return false;
    // In a plain state, the version is the latest write of its actor, so its dot must equal that actor's counter in the
    // vector.
    if (cursor.uvarint() !== this.#vector.counterAt(this.#writer)) return false;
    const stamp = cursor.uvarint();
    if ((flags & flag.OWN_CLOCK) !== 0 && !this.#clock.read(cursor)) return false;
    if ((flags & flag.WITH_OPERATION) !== 0) this.#operationAt = cursor.skip(OPERATION_BYTES);
    this.#pastAt = cursor.at;
    if ((flags & flag.WITH_REPLACED) !== 0 && !this.#past.read(cursor)) return false;
    this.#pastEnd = cursor.at;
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
      this.#changesAt = cursor.at - size;
      this.#changesEnd = cursor.at;
    }
    if ((flags & extension.WITH_TOUCH) === 0) return true;
    this.#valueStamp = cursor.uvarint();
    return this.#valueStamp <= STAMP_MAX && this.#clock.read(cursor);
  }

  #isAt(at: number, id: Uint8Array): boolean {
    if (at === 0) return false;
    for (let i = 0; i < id.length; i++) if (this.#cursor.bytes[at + i] !== id[i]) return false;
    return true;
  }
}

/**
 * Appends to `scratch` the second half of a deduplication record: the timestamp and the dot of its write. The dot's
 * chain is always 0, because the fast path handles only lifetimes with a single chain.
 */
function writePlace(stamp: Stamp, instance: number, boot: number, birth: number, n: number): void {
  scratch.uvarint(stamp);
  scratch.u48(instance);
  scratch.uvarint(boot);
  scratch.uvarint(birth);
  scratch.u8(0);
  scratch.uvarint(n);
}

function isPlainText(text: string): boolean {
  if (text.length > TEXT_BYTES_MAX) return false;
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) >= 0x80) return false;
  return true;
}
