/**
 * Picks the next page of a strongly consistent Query of a local index. Such a Query reads the current items from the
 * table, so they may arrive in any order, and are sorted here by their key in the index. Only about one page of them is
 * kept in memory.
 */
import type { KeyRange } from "../expressions/key-condition.js";
import { entryOf, isIndexed } from "../items/entries.js";
import { encodeItem } from "../items/stored.js";
import { PAGE_BYTES_MAX } from "../limits.js";
import type { Index } from "../table.js";
import { compareValues } from "../values/compare.js";
import { itemSize } from "../values/size.js";
import { attributeOf, type Item, type KeyValue } from "../values/value.js";
import { isInRange } from "./bounds.js";
import { fetchedBytes, neededOf } from "./page.js";
import type { Selection } from "./selection.js";

interface Candidate {
  /**
   * The JSON of the whole item if the page needs attributes that the index does not project. Otherwise only the item's
   * entry in the index is kept, to save memory: a megabyte of entries can belong to gigabytes of items.
   */
  readonly stored: Uint8Array;
  /** The item's sort key in the index, followed by its sort key in the table, which breaks ties. */
  readonly place: readonly [KeyValue, KeyValue];
  readonly bytes: number;
}

export class FirstInIndex {
  #kept: Candidate[] = [];
  /**
   * The last item of the page, once the items passed to `offer` fill one, and undefined until then. The caller need not
   * read items that sort after it.
   */
  last: Uint8Array | undefined;

  constructor(
    private readonly selection: Selection,
    readonly index: Index,
    private readonly range: KeyRange,
  ) {}

  /**
   * The items of the page so far, in the order of the query: the earliest of those passed to `offer` that lie in the
   * range and after the start key, up to as many as fill one page.
   */
  get items(): Uint8Array[] {
    return this.#kept.map(({ stored }) => stored);
  }

  offer(batch: readonly Uint8Array[]): void {
    const { index, range } = this;
    const { table, startKey, isFetched, limit = Infinity } = this.selection;
    const start = startKey && this.#placeOf(startKey);
    for (const stored of batch) {
      const item = neededOf(this.selection, stored);
      if (!isIndexed(index.key, item) || !isInRange(item, index.key, range)) continue;
      const place = this.#placeOf(item);
      if (start !== undefined && this.#compare(place, start) <= 0) continue;
      const entry = entryOf(table.key, index, item);
      const bytes = itemSize(entry) + fetchedBytes(this.selection, stored);
      this.#kept.push({ stored: isFetched || entry === item ? stored : encodeItem(entry), place, bytes });
    }
    this.#kept.sort((a, b) => this.#compare(a.place, b.place));
    let bytes = 0;
    const last = this.#kept.findIndex((each, at) => at + 1 === limit || (bytes += each.bytes) >= PAGE_BYTES_MAX);
    if (last >= 0) this.#kept.length = last + 1;
    this.last = this.#kept[last]?.stored;
  }

  #placeOf(item: Item): Candidate["place"] {
    const sortKeyIn = ({ key }: Pick<Index, "key">) => attributeOf(item, key.range[0]?.name ?? "") as KeyValue;
    return [sortKeyIn(this.index), sortKeyIn(this.selection.table)];
  }

  #compare(a: Candidate["place"], b: Candidate["place"]): number {
    const order = compareValues(a[0], b[0]) || compareValues(a[1], b[1]);
    return this.selection.isReverse === true ? -order : order;
  }
}
