/**
 * A *touch* is a write that repeats a key's value only to change when it expires. It must not bring back a value that a
 * concurrent delete has removed (I281).
 */
import { Reader, Writer } from "../base/bytes.js";
import { NO_STAMP, readStamp, type Stamp } from "../base/hlc.js";
import { noText } from "../base/no-text.js";
import { valueStamp, type Sibling, type Touch } from "./sibling.js";
import { decodeVector, encodeVector } from "./vector-codec.js";
import { VersionVector } from "./version-vector.js";

/**
 * Encodes the field `PutCommand.touch` for a write that changes only the expiry of the versions that its client has
 * `read`. The field holds the dots and the newest timestamp of the writes that really set the value, so that replicas
 * can discard this write if a concurrent delete has removed those.
 */
export function touchOf(read: readonly Sibling[]): Uint8Array {
  let repeats = VersionVector.EMPTY;
  let stamp = NO_STAMP;
  for (const sibling of read) {
    repeats = repeats.union(sibling.touch?.repeats ?? VersionVector.of(sibling.dot));
    stamp = Math.max(stamp, valueStamp(sibling)) as Stamp;
  }
  const writer = new Writer(noText, 64);
  encodeTouch(writer, { repeats, stamp });
  return writer.take();
}

/** Reads what {@link touchOf} has returned. @throws MalformedError */
export function parseTouch(bytes: Uint8Array): Touch {
  const reader = new Reader(noText, bytes);
  const touch = decodeTouch(reader);
  reader.finish();
  return touch;
}

export function encodeTouch(writer: Writer, { stamp, repeats }: Touch): void {
  writer.uvarint(stamp);
  encodeVector(writer, repeats);
}

export function decodeTouch(reader: Reader): Touch {
  return { stamp: readStamp(reader), repeats: decodeVector(reader) };
}

/**
 * Removes each *touch* (a version that only changed a value's expiry) if the tombstones among the siblings cover all
 * writes that set its value. Otherwise the touch would bring a deleted value back.
 */
export function withoutDeletedTouches(siblings: readonly Sibling[]): readonly Sibling[] {
  if (siblings.length < 2 || siblings.every(({ touch }) => touch === undefined)) return siblings;
  const tombstones = siblings.filter(({ deleted }) => deleted);
  if (tombstones.length === 0) return siblings;
  const deleted = seenBy(tombstones);
  const kept = siblings.filter(({ touch }) => touch === undefined || !deleted.dominates(touch.repeats));
  return kept.length === siblings.length ? siblings : kept;
}

/**
 * The union of the siblings' clocks. It is computed by divide and conquer, because adding thousands of clocks one by
 * one would copy the growing union each time.
 */
function seenBy(siblings: readonly Sibling[]): VersionVector {
  const half = siblings.length >>> 1;
  return half === 0
    ? (siblings[0] as Sibling).clock
    : seenBy(siblings.slice(0, half)).union(seenBy(siblings.slice(half)));
}
