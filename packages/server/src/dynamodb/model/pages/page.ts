/**
 * Builds one page of a Query or a Scan. Its limits on items and bytes count what is read, before the filter drops items
 * and the projection drops attributes.
 */
import { holds } from "../expressions/evaluate.js";
import { project } from "../expressions/project.js";
import { readUnits, sumOf, unitsOf, type Usage } from "../items/capacity.js";
import { entryOf, isIndexed, indexedPartOf } from "../items/entries.js";
import { namesOfKeys } from "../items/keys.js";
import { attributesIn, storedSize } from "../items/outline.js";
import { decodeItem, encodeItem } from "../items/stored.js";
import { PAGE_BYTES_MAX, INDEX_PAGE_READ_BYTES_MAX } from "../limits.js";
import { isGlobal } from "../table.js";
import { itemSize } from "../values/size.js";
import type { Item } from "../values/value.js";
import type { Selection } from "./selection.js";
import { pageKeyOf } from "./start-key.js";

/**
 * The bytes that an item adds to the size of a Query's or Scan's page, in addition to its index entry. They are the
 * whole item's size if the request needs attributes that its local index does not project (`isFetched`), and otherwise
 * 0. Without this, a page of small entries could bring gigabytes of items into one response.
 */
export const fetchedBytes = ({ isFetched }: Selection, stored: Uint8Array): number =>
  isFetched ? storedSize(stored) : 0;

/**
 * Parses as much of a stored item as a Query's or Scan's page needs. For an index that projects only some attributes,
 * those and the keys are enough, unless the request asks for others (`isFetched`). The result may have more.
 */
export function neededOf({ table, index, isFetched }: Selection, stored: Uint8Array): Item {
  const isWhole = index === undefined || isFetched || index.projection.type === "ALL";
  return isWhole ? decodeItem(stored) : indexedPartOf(table.key, [index], stored);
}

export class Page {
  /**
   * The JSON of the items for the response: those that have passed the filter, cut down to the projected attributes.
   */
  readonly shown: Uint8Array[] = [];
  #count = 0;
  #last: Uint8Array | undefined;
  /** The part of {@link size} that has been measured so far, in bytes. It lacks the items in `#unsized`. */
  #bytes = 0;
  #unsized: Uint8Array[] = [];
  /**
   * The total length of the JSON of the items in `#unsized`, whose size by Amazon's rules has not been computed yet. It
   * is an upper bound for that size, so the costly measuring can wait until the page may be full, or until its exact
   * size is asked for.
   */
  #unsizedBytes = 0;
  /**
   * The part of the page's size that comes from whole items, which are read if a request needs attributes that its
   * local index does not project. In the consumed capacity, these reads are charged to the table and not to the index.
   */
  #fetchedBytes = 0;
  #fetchUnits = 0;
  #indexReadBytes = 0;

  constructor(private readonly selection: Selection) {}

  get scannedCount(): number {
    return this.#count;
  }

  /**
   * How many more items the request's `Limit` allows for this page. It is 0 if the page is full by one of its limits on
   * bytes.
   */
  get room(): number {
    const { limit = Infinity, bytesMax = PAGE_BYTES_MAX } = this.selection;
    if (this.#bytes + this.#unsizedBytes >= bytesMax && this.size >= bytesMax) return 0;
    return this.#indexReadBytes >= INDEX_PAGE_READ_BYTES_MAX ? 0 : limit - this.#count;
  }

  /**
   * The key of the last item that was read, whether or not it has passed the filter. It becomes the `LastEvaluatedKey`,
   * after which the next page begins.
   */
  get lastKey(): Item | undefined {
    return this.#last && pageKeyOf(this.selection, this.#keysIn(this.#last));
  }

  get usage(): Usage {
    const { index, isConsistent } = this.selection;
    return sumOf([unitsOf(readUnits(this.size - this.#fetchedBytes, isConsistent), index), unitsOf(this.#fetchUnits)]);
  }

  add(stored: Uint8Array): void {
    const { table, index, range, filter, projection, isFetched, isWhole, isConsistent } = this.selection;
    this.#last = stored;
    if (index !== undefined) this.#indexReadBytes += Math.max(1024, stored.length);
    // The scan of a local index reads the whole table, so items that are not in the index are skipped here.
    if (index && !isGlobal(index) && range === undefined && !isIndexed(index.key, this.#keysIn(stored))) return;
    this.#count++;
    if (filter === undefined && projection === undefined && (index === undefined || index.projection.type === "ALL")) {
      this.#unsized.push(stored);
      this.#unsizedBytes += stored.length;
      this.shown.push(stored);
      return;
    }
    const item = neededOf(this.selection, stored);
    const entry = index === undefined ? item : entryOf(table.key, index, item);
    const fetched = fetchedBytes(this.selection, stored);
    this.#bytes += (entry === item ? storedSize(stored) : itemSize(entry)) + fetched;
    this.#fetchedBytes += fetched;
    if (isFetched) this.#fetchUnits += readUnits(fetched, isConsistent);
    if (filter !== undefined && !holds(filter, isFetched ? item : entry)) return;
    const shown = projection === undefined ? (isWhole === true ? item : entry) : project(projection, item);
    this.shown.push(shown === item ? stored : encodeItem(shown));
  }

  #keysIn(stored: Uint8Array): Item {
    const { table, index = table } = this.selection;
    return attributesIn(stored, namesOfKeys([table, index]));
  }

  /**
   * The bytes that were read for this page, by Amazon's rules. In an index, an item counts with its projected
   * attributes, plus its whole size if it had to be fetched from the table.
   */
  get size(): number {
    for (const stored of this.#unsized) this.#bytes += storedSize(stored);
    this.#unsized = [];
    this.#unsizedBytes = 0;
    return this.#bytes;
  }
}
