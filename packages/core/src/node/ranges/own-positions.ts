/**
 * Finds the positions of this node's items under a prefix, for one answer (I560). A frequent prefix is found soonest by
 * walking the bucket's items, and a rare one by taking all its names and sorting them. Which it is shows only in the
 * end, so both ways take turns.
 */
import { compareBytes, startsWith } from "../../base/bytes.js";
import { hashOfId, isItem, sortStartOf } from "../../base/key-id.js";
import type { Primitives } from "../../base/primitives.js";
import { ItemSpace } from "../../ordering/item-entries.js";
import {
  behindKey,
  groupAt,
  idAt,
  isUnder,
  positionIn,
  positionOf,
  spanOfPart,
} from "../../ordering/item-positions.js";
import { bucketEntry, idInBucketEntry, spaces } from "../../ordering/spaces.js";
import { contains, cutBehind, endOf, restOf, spanUnder, within, type Span } from "../../ordering/span.js";

/** All positions that a span has before `cut`. */
export interface Stretch {
  readonly positions: readonly Uint8Array[];
  readonly cut: Uint8Array;
}

/** Undefined means "don't know". */
type Done<T> = (found: T | undefined) => void;
export type ReadEntries = (span: Span, limit: number, done: Done<readonly Uint8Array[]>) => void;
type Space = Pick<ItemSpace, "entriesIn" | "positionOf">;

const ENTRIES_AT_ONCE = { first: 32, max: 1_024 };
/** Work is counted in entries. A seek takes as long as this many. */
const SEEK_WORK = 16;
/** For each of the two ways. */
const WORK_MAX = 32_768;

export type Positions = Pick<OwnPositions, "next" | "isSpent">;

/** The positions of these ids, in place of those that the order has. */
export function namedPositions(primitives: Primitives, prefix: Uint8Array, ids: readonly Uint8Array[]): Positions {
  const all = ids
    .filter((id) => isUnder(id, prefix))
    .map((id) => positionOf(hashOfId(primitives, id), id))
    .sort(compareBytes)
    .filter((position, at, sorted) => at === 0 || compareBytes(position, sorted[at - 1] as Uint8Array) !== 0);
  return {
    isSpent: false,
    next: (rest, _, done) => done({ positions: all.filter((position) => contains(rest, position)), cut: rest.to }),
  };
}

export class OwnPositions {
  readonly #space: ItemSpace;
  readonly #isFiltered: boolean;
  readonly #items = { work: 0, atOnce: ENTRIES_AT_ONCE.first };
  readonly #names = { work: 0, atOnce: ENTRIES_AT_ONCE.first };
  /** Undefined when all names are read. */
  #unreadNames: Span | undefined;
  /** The positions of the keys that were named, without sort keys. Once all are known, the next one is the last. */
  readonly #keys: Uint8Array[] = [];

  /** `jumps`: the caller mostly needs only the first item of a key. Only the items of one key can be read in reverse. */
  constructor(
    readonly primitives: Primitives,
    readonly read: ReadEntries,
    readonly prefix: Uint8Array,
    readonly jumps: boolean,
  ) {
    this.#space = new ItemSpace(prefix);
    this.#isFiltered = prefix.length > this.#space.idHead.length && sortStartOf(prefix) === 0;
    this.#unreadNames = spanUnder(bucketEntry(spaces.name, prefix));
  }

  /** Whether the answer should end, so that other requests have their turn. */
  get isSpent(): boolean {
    return this.#items.work >= WORK_MAX;
  }

  /** The beginning of `rest`, which may only shrink from call to call. It may have more positions than `wanted`, or none. */
  next(rest: Span, wanted: number, done: Done<Stretch>): void {
    const unread = this.#unreadNames;
    if (unread === undefined) this.#ofNamedKeys(rest, wanted, done);
    else if (this.#isFiltered && this.#names.work <= this.#items.work)
      this.#readNames(unread, (isRead) => (isRead ? this.next(rest, wanted, done) : done(undefined)));
    else if (this.#isFiltered || this.jumps) this.#walk(rest, done);
    else this.#readItems(rest, wanted, done);
  }

  #readItems(span: Span, wanted: number, done: Done<Stretch>, space: Space = this.#space): void {
    const limit = Math.min(ENTRIES_AT_ONCE.max, wanted);
    this.read(space.entriesIn(span), limit, (entries) => {
      if (entries === undefined) return done(undefined);
      this.#items.work += SEEK_WORK + entries.length;
      const positions = entries.map((entry) => space.positionOf(entry));
      const last = positions[limit - 1];
      done({ positions, cut: last === undefined ? endOf(span) : cutBehind(span, last) });
    });
  }

  #walk(rest: Span, done: Done<Stretch>): void {
    this.#readItems(rest, this.#items.atOnce, (all) => {
      const last = all?.positions.at(-1);
      if (all === undefined || last === undefined) return done(all);
      const positions = all.positions.filter((position) => startsWith(idAt(position), this.prefix));
      this.#items.atOnce = atOnceAfter(keysAmong(all.positions.map(idAt)).length + (this.jumps ? 0 : positions.length));
      // A large collection beside the prefix is passed with one seek.
      const group = groupAt(last);
      const start = positionIn(group, this.prefix);
      const next = startsWith(last, start) || compareBytes(last, start) < 0 ? start : spanOfPart(group).to;
      done({ positions, cut: compareBytes(next, all.cut) > 0 ? next : all.cut });
    });
  }

  #readNames(unread: Span, done: Done<true>): void {
    const names = this.#names;
    this.read(unread, names.atOnce, (entries) => {
      if (entries === undefined) return done(undefined);
      const keys = keysAmong(entries.map((entry) => idInBucketEntry(entry)));
      for (const id of keys) this.#keys.push(positionOf(hashOfId(this.primitives, id), id));
      if (entries.length < names.atOnce) {
        this.#unreadNames = undefined;
        this.#keys.sort((a, b) => compareBytes(b, a));
      } else {
        const last = bucketEntry(spaces.name, keys.at(-1) as Uint8Array);
        this.#unreadNames = restOf(unread, isItem(this.prefix) ? spanUnder(last).to : cutBehind(unread, last));
      }
      names.work += SEEK_WORK + entries.length;
      names.atOnce = atOnceAfter(keys.length);
      done(true);
    });
  }

  #ofNamedKeys(rest: Span, wanted: number, done: Done<Stretch>): void {
    const keys = this.#keys;
    if (!isItem(this.prefix))
      return done({ positions: keys.filter((position) => contains(rest, position)).reverse(), cut: rest.to });
    while (keys.length > 0 && compareBytes(behindKey(keys.at(-1) as Uint8Array), rest.from) <= 0) keys.pop();
    const key = keys.at(-1);
    if (key === undefined || compareBytes(key, rest.to) >= 0) return done({ positions: [], cut: rest.to });
    // The prefix's names lie side by side and were just read, while each key's items have a block of their own.
    const names: Space = {
      entriesIn: ({ from, to, reverse }) => ({ from: nameAt(from), to: nameAt(to), reverse }),
      positionOf: (entry) => positionIn(groupAt(key), idInBucketEntry(entry)),
    };
    this.#readItems(within(rest, spanUnder(key)), this.jumps ? Math.min(wanted, SEEK_WORK) : wanted, done, names);
  }
}

function nameAt(position: Uint8Array): Uint8Array {
  return bucketEntry(spaces.name, idAt(position));
}

/** Reads grow while they bring much that is of use, and shrink among large collections. */
function atOnceAfter(useful: number): number {
  return Math.min(ENTRIES_AT_ONCE.max, Math.max(SEEK_WORK, 4 * useful));
}

/** Sorted ids without their sort keys, each once. */
function keysAmong(ids: readonly Uint8Array[]): readonly Uint8Array[] {
  if (ids[0] === undefined || !isItem(ids[0])) return ids;
  const keys: Uint8Array[] = [];
  for (const id of ids)
    if (keys.length === 0 || !startsWith(id, keys.at(-1) as Uint8Array)) keys.push(id.slice(0, sortStartOf(id)));
  return keys;
}
