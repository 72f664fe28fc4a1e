/** Keeps a record within its limit. What is dropped joins the entry above it, so a record says less, and nothing false. */
import type { TextCodec } from "../../base/bytes.js";
import { sharedLimits } from "../../base/limits.js";
import { carriedBy } from "./carried.js";
import { encodeRecord } from "./codec.js";
import { NO_MARKS, OWN, OWN_STAMP, unionOf, type Marks } from "./marks.js";
import { NO_EARLIER, boundOf, type ChangeNode, type Earlier, type Entry, type KeptValue } from "./record.js";

/** Longer lists of marks are replaced by the dots of the versions that were read. */
const MARKS_MAX = 16;
const TALLY_MARKS_MAX = 64;
/** A record that is too large is cut to this part of its limit, so that the next writes need not cut again. */
const CUT_TO = 7 / 8;

export interface Fitting {
  /** The dots of the versions that were read, and their largest stamp. */
  readonly read: Marks;
  readonly newest: number;
  readonly valueBytes: number;
  readonly text: TextCodec;
  /** Is called once if the record is too large. It may add entries, and returns whether it did. */
  readonly beforeCut?: (() => boolean) | undefined;
}

export function recordBytesMax(valueBytes: number): number {
  return Math.max(sharedLimits.changesBytes, valueBytes >>> 2);
}

/** Encodes the record, which it changes. Undefined if not even its root fits. */
export function fitted(root: ChangeNode, fitting: Fitting): Uint8Array | undefined {
  const limit = recordBytesMax(fitting.valueBytes);
  for (let { beforeCut } = fitting; ; beforeCut = undefined) {
    const { bytes, sizes } = encoded(root, fitting);
    if (bytes.length <= limit) return bytes;
    const places = placesIn(root, sizes);
    const counted = places.reduce((sum, { isCounted, size }) => sum + (isCounted ? size.all - size.earlier : 0), 0);
    const over = bytes.length - Math.min(counted, sharedLimits.changesCountedBytesMax) - limit;
    if (over <= 0) return bytes;
    if (beforeCut?.() === true) continue;
    if (!cut(places, over + limit * (1 - CUT_TO), limit, counted > sharedLimits.changesCountedBytesMax))
      return undefined;
  }
}

function encoded(root: ChangeNode, fitting: Fitting, isShortened = false): { bytes: Uint8Array; sizes: number[] } {
  const measures = { sizes: [], marksMax: 0 };
  const bytes = encodeRecord(root, fitting, measures);
  if (isShortened || measures.marksMax <= MARKS_MAX) return { bytes, sizes: measures.sizes };
  shortenMarks(root, fitting.read);
  return encoded(root, fitting, true);
}

function shortenMarks(node: ChangeNode, read: Marks): void {
  const { entry } = node;
  if (entry !== undefined && hasLongMarks(entry)) {
    const short = (marks: Marks, most: number): Marks =>
      marks.length <= most ? marks : read.length <= most ? read : OWN;
    const { marks, removals, earlier, tally } = entry;
    const isKept = marks.length <= MARKS_MAX;
    node.entry = {
      ...entry,
      marks: short(marks, MARKS_MAX),
      removals: short(removals, MARKS_MAX),
      isExact: entry.isExact && isKept,
      earlier: isKept && earlier.every(({ since }) => since.length <= MARKS_MAX) ? earlier : NO_EARLIER,
      tally: tally && { ...tally, base: short(tally.base, Math.max(TALLY_MARKS_MAX, read.length)) },
    };
  }
  node.children?.forEach((child) => shortenMarks(child, read));
}

function hasLongMarks({ marks, removals, earlier, tally }: Entry): boolean {
  return (
    Math.max(marks.length, removals.length) > MARKS_MAX ||
    earlier.some(({ since }) => since.length > MARKS_MAX) ||
    (tally?.base.length ?? 0) > TALLY_MARKS_MAX
  );
}

interface Place {
  readonly node: ChangeNode;
  readonly parent: Place | undefined;
  readonly token: string;
  readonly depth: number;
  /** Its bytes without its children, and how many of them are earlier values. */
  readonly size: { readonly all: number; readonly earlier: number };
  /** The last change at or below it. */
  stamp: number;
  /** Whether it is, or leads to, a counter, a carried candidate or an element of a set. These have room beside the limit. */
  isCounted: boolean;
}

function placesIn(root: ChangeNode, sizes: readonly number[]): Place[] {
  const places: Place[] = [];
  const visit = (node: ChangeNode, parent: Place | undefined, token: string): Place => {
    const { entry } = node;
    const isCarried = carriedBy(entry) !== undefined;
    const isCounted =
      isCarried || entry?.tally !== undefined || (parent?.node.shape === "[]" && entry?.isAbsent === false);
    const depth = (parent?.depth ?? 0) + 1;
    const size = {
      all: sizes[2 * places.length] as number,
      earlier: isCarried ? 0 : (sizes[2 * places.length + 1] as number),
    };
    const place: Place = { node, parent, token, depth, size, stamp: entry?.stamp ?? 0, isCounted };
    places.push(place);
    node.children?.forEach((child, name) => {
      const below = visit(child, place, name);
      place.stamp = Math.max(place.stamp, below.stamp);
      place.isCounted ||= below.isCounted;
    });
    return place;
  };
  visit(root, undefined, "");
  return places;
}

/** Takes the first of these steps that is possible, for about `bytes` bytes. False if none is. */
function cut(places: readonly Place[], bytes: number, limit: number, mayDropCounted: boolean): boolean {
  // Earlier values judge the writers that have no record. This write's may have half of the room, and older ones what is
  // left of a quarter.
  let room = limit / 2;
  const isSpare = ({ size, node }: Place): boolean => {
    if (size.earlier > room - (node.entry?.stamp === OWN_STAMP ? 0 : limit / 4)) return true;
    room -= size.earlier;
    return false;
  };
  const keeping = places.filter(({ size }) => size.earlier > 0).sort(newestEntryFirst);
  const spare = keeping.filter(isSpare).reverse();
  // Children come before their parents, because none is newer and each is deeper.
  const entries = places
    .filter(({ parent }) => parent !== undefined)
    .sort((a, b) => (a.stamp === b.stamp ? b.depth - a.depth : a.stamp - b.stamp));
  const uncounted = entries.filter(({ isCounted }) => !isCounted);
  const old = uncounted.filter(({ size, node }) => size.earlier === 0 && node.children === undefined);

  const some = (list: readonly Place[], saving: (place: Place) => number): readonly Place[] => {
    let left = bytes;
    return list.filter((place) => left > 0 && ((left -= saving(place)), true));
  };
  const thin = (list: readonly Place[]): boolean =>
    some(list, ({ size }) => size.earlier / 2).map(({ node }) => thinEarlier(node)).length > 0;
  const drop = (list: readonly Place[]): boolean => dropEntries(some(list, ({ size }) => size.all));
  return (
    thin(spare) ||
    drop(old) ||
    thin(keeping.toReversed()) ||
    drop(mayDropCounted && uncounted.length === 0 ? entries : uncounted)
  );
}

function newestEntryFirst(a: Place, b: Place): number {
  const [x, y] = [(a.node.entry as Entry).stamp, (b.node.entry as Entry).stamp];
  return x === y ? a.size.earlier - b.size.earlier : y - x;
}

/** Drops the older of two earlier values, or else the shares, or else the value. */
function thinEarlier(node: ChangeNode): void {
  const entry = node.entry as Entry;
  const [first, second] = entry.earlier as [Earlier, Earlier?];
  const { kept } = first;
  const hasShare = (part: { readonly kind: string }): boolean => "share" in part && part.share !== undefined;
  const bare = <Part extends { readonly kind: string }>(part: Part): Part | KeptValue =>
    hasShare(part) ? { ...part, share: undefined } : part;
  let earlier = NO_EARLIER;
  if (second !== undefined) earlier = [first];
  else if (hasShare(kept)) earlier = [{ ...first, kept: bare(kept) }];
  else if (kept.kind === "lines" && kept.lines.some(hasShare)) {
    earlier = [{ ...first, kept: { kind: "lines", lines: kept.lines.map(bare) } }];
  }
  node.entry = { ...entry, earlier };
}

/** Each of the places has no children, or they come before it. */
function dropEntries(places: readonly Place[]): boolean {
  for (const { node, token, parent } of places) {
    const holder = (parent as Place).node;
    holder.children?.delete(token);
    if (holder.children?.size === 0) holder.children = undefined;
    if (node.entry === undefined) continue;
    const { marks, removals, isAbsent, stamp } = node.entry;
    let nearest = parent as Place;
    while (nearest.node.entry === undefined) nearest = nearest.parent as Place;
    const old = nearest.node.entry;
    holder.entry = boundOf(
      isAbsent ? old.marks : unionOf([old.marks, marks]),
      unionOf([holder.entry?.removals ?? NO_MARKS, isAbsent ? marks : removals]),
      Math.max(old.stamp, stamp),
    );
  }
  return places.length > 0;
}
