/**
 * The in-memory index of one partition: tables of entries for consecutive ranges of hashes. A table is fast only while
 * its hashes are evenly spread, but the items of one key in an ordered bucket share the first 16 bits of their hashes.
 * So a table that has become slow is split, until each part is evenly spread or small (I401). A partition of plain keys
 * usually has one table.
 */
import { ENTRY_WORDS, EntryTable } from "./entry-table.js";
import { planTables, type GroupCounts } from "./table-plan.js";

/** A scan copies about this many entries at a time. */
const SLOTS_AT_ONCE = 2_048;

export class PartitionIndex {
  readonly #tables: EntryTable[];
  /** For each table, the upper 32 bits of the lowest hash that belongs in it. */
  readonly #firstHighs: number[];

  constructor(expected?: GroupCounts) {
    const [first, ...others] = expected === undefined ? [] : planTables(expected);
    this.#tables = [first, ...others].map((each) => new EntryTable(each));
    this.#firstHighs = [0, ...others.map(({ firstHigh }) => firstHigh)];
  }

  /** The partition's tables, in the order of their hashes. They are valid only until the index changes. */
  get tables(): readonly EntryTable[] {
    return this.#tables;
  }

  get isEmpty(): boolean {
    return this.#tables.length === 1 && this.#tables[0]?.count === 0;
  }

  /** The table for the hashes whose upper 32 bits are `high`. It is valid only until the index changes. */
  tableOf(high: number): EntryTable {
    return this.#tables[this.#placeOf(high)] as EntryTable;
  }

  /** Adds the entry that begins at offset `from` of `entry`. Its key must not be in the index yet. */
  insert(entry: Uint32Array, from: number, isLoading = false): void {
    const place = this.#placeOf(entry[from] as number);
    (this.#tables[place] as EntryTable).insert(entry, from, isLoading);
    this.#split(place);
  }

  /**
   * Removes the entry at offset `at` from the table for the hashes whose upper 32 bits are `high`. A table that has
   * become sparse is shrunk, so that deletes free memory (I2522). While the store is being opened, a table is sparse
   * because its entries are still to come.
   */
  removeAt(high: number, at: number, isLoading = false): void {
    const place = this.#placeOf(high);
    const table = this.#tables[place] as EntryTable;
    table.removeAt(at);
    if (table.isSparse && table.count > 0 && !isLoading) {
      table.fit();
      return this.#split(place);
    }
    if (table.count > 0 || this.#tables.length === 1) return;
    this.#tables.splice(place, 1);
    this.#firstHighs.splice(Math.max(1, place), 1);
  }

  /**
   * Where the next portion of a scan ends, if it begins at the hashes whose upper 32 bits are `high`. The result is the
   * upper 32 bits of a hash in the same table, or Infinity if the portion reaches the partition's end.
   */
  pauseAfter(high: number): number {
    const place = this.#placeOf(high);
    const lastHigh = (this.#firstHighs[place + 1] ?? Infinity) - 1;
    return Math.min(lastHigh, (this.#tables[place] as EntryTable).highAfter(high, SLOTS_AT_ONCE));
  }

  /** Returns a copy of all entries, in order. */
  all(): Uint32Array {
    const entries = new Uint32Array(this.#tables.reduce((sum, { count }) => sum + count, 0) * ENTRY_WORDS);
    let at = 0;
    for (const table of this.#tables) {
      entries.set(table.all(), at);
      at += table.count * ENTRY_WORDS;
    }
    return entries;
  }

  /** Shrinks the tables to fit their entries, once a store is loaded. */
  fit(): void {
    for (let place = this.#tables.length - 1; place >= 0; place--) {
      this.#tables[place]?.fit();
      this.#split(place);
    }
  }

  #split(place: number): void {
    const table = this.#tables[place] as EntryTable;
    const upper = table.wantsSplit ? table.split() : undefined;
    if (upper === undefined) return;
    this.#tables.splice(place + 1, 0, upper.table);
    this.#firstHighs.splice(place + 1, 0, upper.firstHigh);
    this.#split(place + 1);
    this.#split(place);
  }

  #placeOf(high: number): number {
    const firstHighs = this.#firstHighs;
    let first = 0;
    for (let last = firstHighs.length - 1; first < last;) {
      const middle = (first + last + 1) >>> 1;
      if ((firstHighs[middle] as number) <= high) first = middle;
      else last = middle - 1;
    }
    return first;
  }
}
