/**
 * Keeps a record within its size limit (I275, I625), which for a small value is the size of that value plus 512 bytes.
 * The outline has priority: which write has last changed each path that has a value. The remaining space goes to
 * details, the newest first: earlier values, and the names of removed paths. For example, 100 writes each replace one
 * of 100 short fields:
 *
 *     value     1,191 bytes, so the record may take 1,703
 *     outline   all 100 fields keep an entry that names their write
 *     details   about a quarter of them also keep their earlier value
 *
 * If even the outline is too large, its oldest entries are folded into their parents (forgetting.ts).
 * design/formats/changes.md, "Size", has the exact order.
 */
import type { TextCodec } from "../../base/bytes.js";
import { sharedLimits } from "../../base/limits.js";
import { carriedBy } from "./carried.js";
import { encodeRecord, withFront, type Encoding } from "./codec.js";
import { compactNodesMax } from "./compact.js";
import { earlierBytes, keepDetails, type Detailed } from "./details.js";
import type { Measures } from "./encoder.js";
import { keptOf, shortenMarks, withEarlier, withoutValues } from "./forgetting.js";
import { assertEntry } from "./invariants.js";
import { MARKS_MAX, OWN, OWN_STAMP, type Marks } from "./marks.js";
import { boundOf, leafOf, NO_EARLIER, type ChangeNode, type Lineage, type PathEntry } from "./record.js";
import { DETAILS_BYTES_MIN, isCounted, limitOf, RECENT, recordBytesMax } from "./room.js";
import { eachDecodedEntry } from "./stored-children.js";

/**
 * A change record stores each timestamp as its distance from a base, `newest`. If that base moved with each write, all
 * the distances would change too. So for a value of at least `valueBytes`, the base is rounded up to a multiple of
 * `stamps`. It then stays the same for hours, and the records of successive versions differ in only a few bytes.
 */
const STEADY = { valueBytes: 16 * 1024, stamps: 2 ** 34 };

/** The options for encoding a record within its size limit. */
export interface Fitting extends Encoding {
  /**
   * The dots of the versions that the writer has read. They serve as an upper bound in place of lists of marks that are
   * too long.
   */
  readonly read: Marks;
  /**
   * Is called once before a record that is too large is trimmed. It may add entries for paths that must not be affected
   * by the trimming, such as unchanged counters (idle-counters.ts).
   */
  readonly beforeCut?: (() => unknown) | undefined;
}

/**
 * Encodes the change record of a write, and drops as much history as necessary to stay within the size limit. Modifies
 * `root`, so that it matches the returned bytes.
 */
export function fitted(root: ChangeNode, asked: Fitting): Uint8Array {
  eachDecodedEntry(root, assertEntry);
  const { valueBytes, newest } = asked;
  const fitting =
    valueBytes < STEADY.valueBytes ? asked : { ...asked, newest: Math.ceil(newest / STEADY.stamps) * STEADY.stamps };
  const measures: Measures = { sizes: [], marksMax: 0 };
  let bytes = encodeRecord(root, fitting, false, measures);
  // Encode the change record again in two cases:
  // - A list of marks is too long. `shortenMarks` replaces it by a shorter upper bound.
  // - The record is above its usual size limit, and the encoder has copied some subtrees from the old record without
  //   decoding or measuring them. A record may exceed that limit for the entries that merges need most, such as those
  //   of counters, but `limitOf` needs the size of every entry to work out by how much. In this case `shortenMarks` is
  //   called only for its side effect: it visits the whole tree, which decodes it, so that the second encoding measures
  //   everything.
  if (measures.marksMax > MARKS_MAX || (measures.hasCopies === true && bytes.length > recordBytesMax(valueBytes))) {
    shortenMarks(root, fitting.read);
    measures.sizes = [];
    bytes = encodeRecord(root, fitting, false, measures);
  }
  if (bytes.length <= recordBytesMax(valueBytes)) return bytes;
  if (bytes.length <= limitOf(root, measures.sizes, fitting)) return bytes;
  fitting.beforeCut?.();
  return new Trimmer(root, fitting).bytes();
}

/**
 * Encodes a record without dropping anything, in the compact format if it would otherwise be too large. This is for
 * records that are rewritten from an original which was within the size limit, as in an import.
 */
export function encodedWhole(root: ChangeNode, encoding: Encoding): Uint8Array {
  const bytes = encodeRecord(root, encoding);
  const most = recordBytesMax(encoding.valueBytes) + sharedLimits.changesCountedBytesMax;
  return bytes.length <= most ? bytes : encodeRecord(root, encoding, true);
}

/** An encoded record that states the lineage of a written value, and otherwise says no more than a merge assumes without one. */
export function recordOfLineage(
  { value }: { readonly value: Uint8Array },
  lineage: Lineage,
  text: TextCodec,
): Uint8Array {
  const root = { ...leafOf(boundOf(OWN, OWN, OWN_STAMP)), lineage };
  const encoding = { newest: 0, valueBytes: value.length, text };
  return withFront(root, encodeRecord(root, encoding), [], encoding);
}

interface Part extends Detailed {
  readonly below: Part[];
  /** The timestamp of the last change that the change record shows at this path or below it. */
  stamp: number;
  /** Whether the write that is being recorded has changed this path or one below it. */
  isOwn: boolean;
  /**
   * Whether the write that is being recorded stores a conflicting value again at this path or below it, to keep its
   * conflict open.
   */
  isCarried: boolean;
  /**
   * Whether this path, or one below it, has an entry that merges need however old it is, such as that of a counter (see
   * {@link isCounted}).
   */
  isCounted: boolean;
}

/**
 * Chooses what to keep of a change record that is too large. It builds a parallel tree of `Part`s, notes there what to
 * drop, and encodes the result to see whether it fits.
 */
class Trimmer {
  /** One `Part` for each node of the record except the root, with children before their parents. */
  readonly #parts: Part[] = [];
  readonly #top: Part;
  #isCompact = false;

  constructor(
    private readonly root: ChangeNode,
    private readonly fitting: Fitting,
  ) {
    this.#top = this.#outline(root, "", false);
  }

  bytes(): Uint8Array {
    const { changesCountedBytesMax } = sharedLimits;
    const usual = recordBytesMax(this.fitting.valueBytes);
    const measures = { sizes: [], marksMax: 0 };
    const outline = keptOf(this.#top);
    let size = encodeRecord(outline, this.fitting, false, measures).length;
    let limit = limitOf(outline, measures.sizes, this.fitting, true);
    if (size > limit - DETAILS_BYTES_MIN)
      size = this.#shrink(size, limit - DETAILS_BYTES_MIN, usual + changesCountedBytesMax);
    if (this.#isCompact) limit = Math.min(limit, Math.max(usual, size + DETAILS_BYTES_MIN));

    // Leave some space free, so that the next writes need not trim the record again.
    const spare = Math.min(limit / 8, (limit - size) / 4);
    const parts = [...this.#parts, this.#top];
    for (let room = limit - size, tries = 1; ; tries++) {
      const used = keepDetails(parts, room, spare);
      const kept = keptOf(this.#top);
      const bytes = encodeRecord(kept, this.fitting, this.#isCompact);
      if (bytes.length <= limit || room < 0) {
        Object.assign(this.root, kept);
        return bytes;
      }
      room = Math.min(used, room) - (bytes.length - limit) * 4 ** (tries - 1);
    }
  }

  #outline(node: ChangeNode, token: string, isInSet: boolean): Part {
    const { entry: full } = node;
    const isCandidate = carriedBy(full) !== undefined;
    const isRemoved = node !== this.root && full?.isAbsent === true && !isCandidate && node.children === undefined;
    const isOwn = full?.marks === OWN;
    // Even without its earlier values, an entry normally says which write created its path. If another version lacks
    // the path and has not seen that write, a merge then knows that it has not removed the path. An element of a set
    // does not need that, because an addition wins over a concurrent removal anyway.
    const entry =
      full === undefined || isCandidate ? full : isInSet ? withEarlier(full, NO_EARLIER) : withoutValues(full);
    const part: Part = {
      node,
      token,
      below: [],
      entry,
      outline: isCandidate ? undefined : entry,
      isRemoved,
      isDropped: isRemoved,
      stamp: full?.stamp ?? 0,
      isOwn,
      isCarried: isOwn && isCandidate,
      isCounted: isCounted(full, isInSet),
    };
    node.children?.forEach((child, name) => {
      const below = this.#outline(child, name, node.shape === "[]");
      this.#parts.push(below);
      part.below.push(below);
      part.stamp = Math.max(part.stamp, below.stamp);
      part.isOwn ||= below.isOwn;
      part.isCarried ||= below.isCarried;
      part.isCounted ||= below.isCounted;
    });
    // When a record is trimmed, the entries of removed members are normally dropped, and their dots are added to the
    // parent's entry. If only one member was removed, that would save no space, so its entry is kept.
    const removed = part.below.filter((below) => below.isRemoved);
    if (removed.length === 1 && full?.isShallow !== true)
      Object.assign(removed[0] as Part, { isRemoved: false, isDropped: false });
    return part;
  }

  /**
   * Shrinks a change record that is too large even without its earlier values, and now takes `size` bytes. Returns the
   * new size. It tries these steps in order, until the record fits into `room` bytes:
   * 1. Drop the entries that are no longer recent.
   * 2. If the compact format, which writes equal entries only once, would save little: keep the ordinary format, and
   *    drop entries of earlier writes, the oldest first. This is undone if it is not enough.
   * 3. Switch to the compact format, and drop entries of earlier writes, the oldest first.
   * 4. The entry of a carried conflicting value also stores what its path held before the conflict. Drop the largest of
   *    those old values.
   * 5. Drop entries of the write that is being recorded too, but only down to `roomMax` bytes.
   */
  #shrink(size: number, room: number, roomMax: number): number {
    // The record is too large, so sort the nodes of its tree into the order in which they are given up. The oldest come
    // first. Last come those that merges need however old they are, such as the entries of counters (`isCounted`), and
    // those of the write that is being recorded (`isOwn`).
    //
    // A child must be dropped before its parent. That holds because a parent has the flags and the newest stamp of its
    // children, children come first in `#parts`, and the sort is stable.
    const rank = ({ isOwn, isCounted }: Part): number => 2 * Number(isOwn) + Number(isCounted);
    const all = this.#parts
      .filter(({ isRemoved, isCarried }) => !isRemoved && !isCarried)
      .sort((a, b) => rank(a) - rank(b) || (a.stamp === b.stamp ? 0 : a.stamp - b.stamp));
    const old = all.filter(({ isOwn }) => !isOwn);
    const ancient = old.filter(({ stamp, isCounted }) => !isCounted && stamp < this.fitting.newest - RECENT);
    const plain = this.#dropOldest(ancient, size, room);
    if (plain !== undefined) return plain;

    const compact = encodeRecord(keptOf(this.#top), this.fitting, true).length;
    const withoutGain = compact > size * 0.85 ? this.#dropOldest(old, size, room) : undefined;
    if (withoutGain !== undefined) return withoutGain;
    const nodes = this.#parts.reduce((sum, { isDropped }) => sum + Number(!isDropped), 1);
    this.#isCompact = nodes < compactNodesMax(this.fitting.valueBytes + compact / 2);
    const withAncestors = this.#dropOldest(old, this.#isCompact ? compact : size, room);
    if (withAncestors !== undefined) return withAncestors;

    this.#dropLargestAncestors();
    const thin = this.#size();
    return this.#dropOldest(old, thin, room) ?? this.#dropOldest(all, thin, roomMax) ?? thin;
  }

  /**
   * Drops the change record's entries in the order of `parts`, until the record, which now takes `size` bytes, fits
   * into `room`. Returns its new size. If dropping them all is not enough, it drops none and returns undefined.
   */
  #dropOldest(parts: readonly Part[], size: number, room: number): number | undefined {
    if (size <= room) return size;
    const sizeWithout = (count: number): number => {
      parts.forEach((part, at) => (part.isDropped = at < count));
      return count === 0 ? size : this.#size();
    };
    const least = sizeWithout(parts.length);
    if (least > room) return void sizeWithout(0);
    const goal = room - (room - least) / 16;
    for (let count = 0, left = size; ;) {
      count += Math.ceil(((parts.length - count) * (left - goal)) / (left - least));
      if ((left = sizeWithout(count)) > room) continue;
      // The entries that were just dropped from the change record must stay dropped. `keepDetails` later fills any
      // remaining space, starting from each path's minimal entry (`outline`). It skips the paths that have none, so
      // clear that field.
      for (const part of parts.slice(0, count)) for (const each of [part, ...part.below]) each.outline = undefined;
      return left;
    }
  }

  /**
   * Saves space in the entries of carried conflicting values, each of which stores the value from before its conflict
   * (the ancestor). The smallest ancestors are kept as long as they fit a fixed budget, and the others are dropped.
   */
  #dropLargestAncestors(): void {
    const carried = this.#parts.concat(this.#top).filter(({ entry }) => carriedBy(entry) !== undefined);
    const bytesOf = ({ entry }: Part): number => earlierBytes(entry as PathEntry);
    let room = sharedLimits.changesCountedBytesMax / 8;
    for (const part of carried.sort((a, b) => bytesOf(a) - bytesOf(b)))
      if ((room -= bytesOf(part)) < 0) part.entry = withoutValues(part.entry as PathEntry);
  }

  #size(): number {
    return encodeRecord(keptOf(this.#top), this.fitting, this.#isCompact).length;
  }
}
