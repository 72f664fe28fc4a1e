/** How updates become the items of a collection, and items become updates again (docs/formats/yjs.md). */
import { randomUUID } from "#platform";
import { includes, spansOf, type Spans } from "./spans.js";
import { deletedBy, merged, summaryOf } from "./updates.js";

/** The digit is the version of the format. */
export const UPDATES = "u1/";
const GENERATION_DIGITS = 10;
const SORT_KEY = /^(u1\/(\d{10})\/[\da-f]{32}(?:\/([1-9]\d{0,5}))?)(?:\/(0|[1-9]\d{0,5}))?$/;

/** About what an item costs a reader besides its value. */
const ITEM_WEIGHT_BYTES = 256;
const COMPACTED_WEIGHT_BYTES_MIN = 16 * 1024;
/** Keeps the loading of a large document fast, which would otherwise collect tens of thousands of keystrokes. */
const UPDATES_MAX = 2_000;

export interface Item {
  readonly sort: string;
  /** One for each sibling. A retried put can leave several that are equal. */
  readonly value: readonly Uint8Array[];
  readonly context: string;
}

/** One stored update, which is one item or a set of pieces. */
export interface Entry {
  readonly generation: number;
  /** By their numbers, from 1. The summary of a set of pieces has the number 0. */
  readonly items: Map<number, Item>;
  /** Undefined while a piece is missing, and if the items have no valid update. */
  update?: Uint8Array | undefined;
  /** Those of `update`, once they were needed. */
  spans?: Spans | undefined;
  /** Compaction leaves such an entry alone. */
  isInvalid?: boolean;
  weightBytes: number;
}

/** The least sort key of a generation. */
export function startOf(generation: number): string {
  return `${UPDATES}${String(Math.min(generation, 10 ** GENERATION_DIGITS - 1)).padStart(GENERATION_DIGITS, "0")}/`;
}

/** The puts that store an update, in their order. */
export function putsOf(update: Uint8Array, generation: number, bytesMax: number): [sort: string, value: Uint8Array][] {
  const name = startOf(generation) + randomUUID().replaceAll("-", "");
  const count = Math.ceil(update.length / bytesMax);
  if (count === 1) return [[name, update]];
  const pieces = Array.from({ length: count }, (_, at): [string, Uint8Array] => [
    `${name}/${count}/${at + 1}`,
    update.subarray(at * bytesMax, (at + 1) * bytesMax),
  ]);
  const summary: [string, Uint8Array] = [`${name}/${count}/0`, summaryOf(update)];
  // A compaction may delete the summary with the first pieces. The later ones need it too, or they would stay permanently.
  return summary[1].length > bytesMax ? pieces : [summary, ...pieces, summary];
}

/** The updates among the items that a reader has seen. */
export class Entries {
  readonly #byName = new Map<string, Entry>();

  constructor(readonly onInvalid: (sort: string) => void) {}

  get all(): Entry[] {
    return [...this.#byName.values()];
  }

  get updates(): Uint8Array[] {
    return this.all.flatMap(({ update }) => update ?? []);
  }

  /** Whether the other updates outweigh the largest. Compacting earlier would send the whole document to each viewer too often. */
  get needCompaction(): boolean {
    const whole = this.all.filter(({ update, isInvalid }) => update !== undefined && !isInvalid);
    const [largest, ...others] = whole.sort((a, b) => (b.update?.length ?? 0) - (a.update?.length ?? 0));
    const weightBytes = others.reduce((sum, each) => sum + each.weightBytes, 0);
    return (
      whole.length > UPDATES_MAX || weightBytes > Math.max(COMPACTED_WEIGHT_BYTES_MIN, largest?.update?.length ?? 0)
    );
  }

  /** Returns the update that this item completes. */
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
    // A deletion is small, but leaves dead weight in the update that inserted the text.
    entry.weightBytes = ITEM_WEIGHT_BYTES + (entry.update?.length ?? 0) + 2 * (deleted[0] ?? 0);
    if (entry.isInvalid) this.onInvalid(name);
    return entry.update;
  }

  /** Returns "unreplaced" if that removes an update which no compacted one includes. */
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
