/**
 * Finds this node's items whose keys have a given prefix, and returns their positions in the sorted index. An owner
 * uses this to build one response to a range query, a scan or a list of keys (I560).
 *
 * There are two ways to find them. If the prefix is frequent, it is fastest to walk all of the bucket's items in the
 * order of their positions, and filter them. If it is rare, it is fastest to collect the keys with the prefix from the
 * part of the index that is sorted by key name, and then sort them by position. Which case applies is known only at the
 * end, so the two ways alternate until one finishes.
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

/**
 * The result of one search in the sorted index: the positions of all wanted items from the start of the requested span
 * up to the boundary `cut`. The next search continues from there.
 */
export interface Stretch {
  readonly positions: readonly Uint8Array[];
  readonly cut: Uint8Array;
}

/**
 * A callback for a read of the sorted index. Undefined means that the index could not be read, not that nothing was
 * found.
 */
type Done<T> = (found: T | undefined) => void;
export type ReadEntries = (span: Span, limit: number, done: Done<readonly Uint8Array[]>) => void;
type Space = Pick<ItemSpace, "entriesIn" | "positionOf">;

const ENTRIES_AT_ONCE = { first: 32, max: 1_024 };
/** The cost of one seek in the sorted index, in units of the work of reading one entry. */
const SEEK_WORK = 16;
/**
 * An owner has two strategies to find the keys with a wanted prefix for a range query or a list: filtering all of the
 * bucket's items, and looking the prefix up among the keys sorted by name. They alternate. This is about how many index
 * entries each strategy may read for one response, so together they may read twice as many.
 */
const WORK_MAX = 32_768;

export type Positions = Pick<OwnPositions, "next" | "isSpent">;

/**
 * Serves a request for an explicit list of items with the code for range queries. The result behaves like a search of
 * the sorted index (`OwnPositions`), but yields the positions of the given `ids`, without reading the index. IDs that
 * do not begin with `prefix` are left out.
 */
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
  /**
   * One part of the sorted index (the space `name`) lists all keys in the order of their names, so the keys with the
   * prefix that the query asks for are adjacent there. This is the range of those keys that is still to be read.
   * Undefined once all of it has been read.
   */
  #unreadNames: Span | undefined;
  /**
   * The keys with the query's prefix that have been found so far in the part of the sorted index that lists all keys in
   * the order of their names. Each is stored as its position without a sort key. Once all are known, they are sorted in
   * descending order, so that the next one to return is at the end.
   */
  readonly #keys: Uint8Array[] = [];

  /**
   * Prepares a search of the sorted index for the items whose IDs begin with `prefix`. `jumps` says that the caller
   * mostly needs only the first item of each key, and skips the others. Reading in reverse is supported only within the
   * items of one key.
   */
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

  /**
   * Whether this search has read as many index entries as one response may (`WORK_MAX`). The response should then end
   * with what it has, to let other requests run.
   */
  get isSpent(): boolean {
    return this.#items.work >= WORK_MAX;
  }

  /**
   * Finds the positions of the first matching items in the span `rest`, which is the part of the query's range that is
   * still to be read, and may only shrink from one call to the next. `wanted` is only a hint: the result may have more
   * positions, or none.
   */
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
      // If the last item that was read does not have the wanted prefix, let the next read begin at the next position
      // where the prefix can occur. Otherwise an unwanted key with many items would be read item by item.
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
    // Read the items of `key`, the next key with the query's prefix. The sorted index lists each item twice: by
    // position (the space `item`), and by name (the space `name`). Use the second list. All keys with the prefix are
    // adjacent there, in disk blocks that were just read. Positions begin with bits of the key's hash, so in the first
    // list these keys are scattered, and each would cost the read of another block.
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

/**
 * The size of the next read from the sorted index, given how many results of the last one were useful. Reads grow while
 * they are productive, and shrink where keys have many unwanted items.
 */
function atOnceAfter(useful: number): number {
  return Math.min(ENTRIES_AT_ONCE.max, Math.max(SEEK_WORK, 4 * useful));
}

/** Strips the sort keys from a sorted list of item IDs, and returns each key's ID once. */
function keysAmong(ids: readonly Uint8Array[]): readonly Uint8Array[] {
  if (ids[0] === undefined || !isItem(ids[0])) return ids;
  const keys: Uint8Array[] = [];
  for (const id of ids)
    if (keys.length === 0 || !startsWith(id, keys.at(-1) as Uint8Array)) keys.push(id.slice(0, sortStartOf(id)));
  return keys;
}
