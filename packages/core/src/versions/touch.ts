/**
 * A touch repeats a value only to change when it expires. So it must not bring back what a concurrent delete has
 * removed (I281).
 */
import { Reader, Writer } from "../base/bytes.js";
import { NO_STAMP, readStamp, type Stamp } from "../base/hlc.js";
import { noText } from "../base/no-text.js";
import { valueStamp, type Sibling, type Touch } from "./sibling.js";
import { decodeVector, encodeVector } from "./vector-codec.js";
import { VersionVector } from "./version-vector.js";

/** Marks a write as a touch of the versions that its client has read (`PutCommand.touch`). */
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

/** Removes each touch whose values the tombstones among the siblings have deleted. */
export function withoutDeletedTouches(siblings: readonly Sibling[]): readonly Sibling[] {
  if (siblings.length < 2 || siblings.every(({ touch }) => touch === undefined)) return siblings;
  const tombstones = siblings.filter(({ deleted }) => deleted);
  if (tombstones.length === 0) return siblings;
  const deleted = seenBy(tombstones);
  const kept = siblings.filter(({ touch }) => touch === undefined || !deleted.dominates(touch.repeats));
  return kept.length === siblings.length ? siblings : kept;
}

/** By halves, because adding thousands of clocks one by one would copy their union as often. */
function seenBy(siblings: readonly Sibling[]): VersionVector {
  const half = siblings.length >>> 1;
  return half === 0
    ? (siblings[0] as Sibling).clock
    : seenBy(siblings.slice(0, half)).union(seenBy(siblings.slice(half)));
}
