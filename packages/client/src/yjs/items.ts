/**
 * Converts Yjs updates to the items of a collection (values under one key, each with its own sort key), and back
 * (design/formats/yjs.md).
 */
import { randomUUID } from "#platform";
import { contentSpansOf, includes, overlap, spansOf, type Spans } from "./spans.js";
import { deletedBy, merged, summaryOf } from "./updates.js";

/**
 * The prefix of the sort keys under which a document's Yjs updates are stored. The digit is the version of the format.
 */
export const UPDATES = "u1/";
const GENERATION_DIGITS = 10;
const SORT_KEY = /^(u1\/(\d{10})\/[\da-f]{32}(?:\/([1-9]\d{0,5}))?)(?:\/(0|[1-9]\d{0,5}))?$/;

/**
 * The approximate cost of reading one stored Yjs update in addition to its content, expressed in bytes. A document's
 * updates are merged into one (compacted) when they cost too much to read, and this makes many small updates count
 * toward that.
 */
const ITEM_WEIGHT_BYTES = 256;
const COMPACTED_WEIGHT_BYTES_MIN = 16 * 1024;
/**
 * If a Yjs document has more stored updates than this, they are merged into one (compacted), whatever their size.
 * Otherwise a large document would collect tens of thousands of tiny updates of single keystrokes, and load slowly.
 */
const UPDATES_MAX = 2_000;

export interface Item {
  readonly sort: string;
  /** The bytes of each of the item's siblings. A retried put can leave several that are equal. */
  readonly value: readonly Uint8Array[];
  readonly context: string;
}

/**
 * One stored Yjs update. It is one item (a value with its own sort key) in the document's collection, or if it is
 * large, several items that each hold a piece of it.
 */
export interface Entry {
  /**
   * Says how the update came about. It is 0 for a user's changes. A compaction merges the document's stored updates
   * into one, and gives that a higher generation than all updates that it replaces. The generation leads the sort key,
   * so the result sorts after them, and a range query that misses the deleted updates normally finds their replacement.
   */
  readonly generation: number;
  /**
   * The items that hold the update's pieces, by piece number from 1. An update that is split into several pieces may
   * also have an item 0, its summary, which lists its insertions and deletions without their content. A compaction,
   * which merges the stored updates into one, needs the summary to tell whether it may delete an update whose pieces
   * are incomplete.
   */
  readonly items: Map<number, Item>;
  /** The whole update. Undefined while a piece is missing, or if the items hold no valid update. */
  update?: Uint8Array | undefined;
  /**
   * The ranges of Yjs clock values that `update` inserts and deletes. They are computed when they are first needed.
   * They show whether a merged update includes this one.
   */
  spans?: Spans | undefined;
  /**
   * True if one of the stored versions (siblings) of this entry is not a valid Yjs update. When the document's updates
   * are merged into one and the old ones are deleted, such an entry is kept, because the merged update lacks its
   * content, which a later release may be able to read.
   */
  isInvalid?: boolean;
  weightBytes: number;
}

/**
 * The lowest sort key that an update of this generation can have. A user's changes have generation 0, and each
 * compaction, which merges the stored updates into one, writes its result with a higher generation than those updates.
 * So a range query from `startOf(1)` reads only the results of compactions.
 */
export function startOf(generation: number): string {
  return `${UPDATES}${String(Math.min(generation, 10 ** GENERATION_DIGITS - 1)).padStart(GENERATION_DIGITS, "0")}/`;
}

/**
 * The puts that store an update, in the order in which they must be sent. An update above `bytesMax` is split into
 * pieces. `generation` becomes part of the sort keys: it is 0 for a user's changes, and higher for the result of
 * merging stored updates.
 */
export function putsOf(update: Uint8Array, generation: number, bytesMax: number): [sort: string, value: Uint8Array][] {
  const name = startOf(generation) + randomUUID().replaceAll("-", "");
  const count = Math.ceil(update.length / bytesMax);
  if (count === 1) return [[name, update]];
  const pieces = Array.from({ length: count }, (_, at): [string, Uint8Array] => [
    `${name}/${count}/${at + 1}`,
    update.subarray(at * bytesMax, (at + 1) * bytesMax),
  ]);
  const summary: [string, Uint8Array] = [`${name}/${count}/0`, summaryOf(update)];
  // The summary lists what the update contains, without the content. A compaction (which merges the stored updates into
  // one, and deletes the old ones) needs it to delete an update whose pieces are incomplete. The summary is written
  // before and after the pieces, because a concurrent compaction may delete the first copy together with the first
  // pieces. Without the second copy, no compaction could then ever delete the later pieces.
  return summary[1].length > bytesMax ? pieces : [summary, ...pieces, summary];
}

/**
 * Assembles a document's stored Yjs updates from the items of its collection that a read or a watch has returned. A
 * large update is split over several items.
 */
export class Entries {
  readonly #byName = new Map<string, Entry>();

  constructor(readonly onInvalid: (sort: string) => void) {}

  get all(): Entry[] {
    return [...this.#byName.values()];
  }

  get updates(): Uint8Array[] {
    return this.all.flatMap(({ update }) => update ?? []);
  }

  /**
   * Whether the document's stored updates should be merged into one (compacted). That is so if there are more than
   * `UPDATES_MAX` complete and valid ones, or if all except the largest together cost more to read than both the
   * largest and a fixed minimum. It is not done earlier, because the merged update holds the whole document, and is
   * sent to every client that has the document open.
   */
  get needCompaction(): boolean {
    const whole = this.all.filter(({ update, isInvalid }) => update !== undefined && !isInvalid);
    const [largest, ...others] = whole.sort((a, b) => (b.update?.length ?? 0) - (a.update?.length ?? 0));
    const weightBytes = others.reduce((sum, each) => sum + each.weightBytes, 0);
    return (
      whole.length > UPDATES_MAX || weightBytes > Math.max(COMPACTED_WEIGHT_BYTES_MIN, largest?.update?.length ?? 0)
    );
  }

  /** The complete and valid updates that still have content which some update has deleted. */
  get withDeletedContent(): Entry[] {
    const whole = this.all.filter(({ update, isInvalid }) => update !== undefined && !isInvalid);
    const deleted = spansOf(merged(whole.map(({ update }) => update as Uint8Array)));
    return whole.filter(({ update }) => overlap(contentSpansOf(update as Uint8Array), deleted));
  }

  /**
   * Adds a stored item, which holds a Yjs update or a part of one. Returns the whole update. Undefined if that is
   * invalid or still lacks pieces, or if the item is only the summary of a split update (its number is 0).
   */
  add(item: Item): Uint8Array | undefined {
    const place = placeOf(item.sort);
    if (place === undefined) {
      this.onInvalid(item.sort);
      return undefined;
    }
    const { name, generation, count, number } = place;
    const entry: Entry = this.#byName.get(name) ?? { generation, items: new Map(), weightBytes: 0 };
    this.#byName.set(name, entry);
    entry.items.set(number, item);
    if (number === 0 || entry.items.size - Number(entry.items.has(0)) < count) return undefined;

    const pieces = Array.from({ length: count }, (_, at) => (entry.items.get(at + 1) as Item).value);
    const siblings = pieces.reduce((most, { length }) => Math.max(most, length), 0);
    const versions = Array.from({ length: siblings }, (_, at) => joined(pieces.map((each) => each[at] ?? each[0])));
    const deleted = versions.map(deletedBy);
    const valid = versions.filter((_, at) => deleted[at] !== undefined);
    entry.update = valid.length > 0 ? merged(valid) : undefined;
    entry.spans = undefined;
    entry.isInvalid = valid.length < versions.length;
    // `weightBytes` estimates the cost of reading this update, and decides when the stored updates are merged into one.
    // It includes two bytes for each character or element that the update deletes. A deletion is small, but until that
    // merge, the deleted text still takes space in the update that inserted it.
    entry.weightBytes = ITEM_WEIGHT_BYTES + (entry.update?.length ?? 0) + 2 * (deleted[0] ?? 0);
    if (entry.isInvalid) this.onInvalid(name);
    return entry.update;
  }

  /**
   * Forgets an item that has been deleted in the cluster. Returns "unreplaced" if the delete may have lost content: the
   * item held all or part of a complete update, and no known result of a later compaction includes that update. A
   * compaction merges updates into one of a higher `generation`, and writes that before it deletes the old ones.
   */
  delete(sort: string): "unreplaced" | undefined {
    const { name = "", number = 0 } = placeOf(sort) ?? {};
    const entry = this.#byName.get(name);
    if (entry?.items.delete(number) !== true) return undefined;
    if (entry.items.size === 0) this.#byName.delete(name);
    const { update, generation } = entry;
    if (number === 0 || update === undefined) return undefined;
    entry.update = undefined;
    const spans = entry.spans ?? spansOf(update);
    const replaces = (other: Entry): boolean =>
      other.generation > generation &&
      other.update !== undefined &&
      includes((other.spans ??= spansOf(other.update)), spans);
    return this.all.some(replaces) ? undefined : "unreplaced";
  }
}

function placeOf(sort: string): { name: string; generation: number; count: number; number: number } | undefined {
  const [, name, generation, count, number] = SORT_KEY.exec(sort) ?? [];
  if (name === undefined || (count === undefined) !== (number === undefined)) return undefined;
  const place = { name, generation: Number(generation), count: Number(count ?? 1), number: Number(number ?? 1) };
  return place.number <= place.count ? place : undefined;
}

function joined(pieces: readonly (Uint8Array | undefined)[]): Uint8Array {
  const whole = new Uint8Array(pieces.reduce((sum, piece) => sum + (piece?.length ?? 0), 0));
  let offset = 0;
  for (const piece of pieces) {
    whole.set(piece ?? [], offset);
    offset += piece?.length ?? 0;
  }
  return whole;
}
