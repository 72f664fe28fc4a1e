/**
 * Keeps the older pages of a journal, for which the index in memory has no room (I951). A page is a record on disk with
 * many receipts, and a fingerprint is a hash of a receipt's key and idempotency key.
 *
 * For an archived page, only the range of its fingerprints is kept in memory. A lookup must read each page of the key's
 * partition whose range includes the fingerprint. To keep those few, pages are compacted as in an LSM tree: four pages
 * with the same range and a similar size are rewritten as one page, or as several with narrower ranges.
 */
import { Writer } from "../base/bytes.js";
import { noText } from "../base/no-text.js";
import { NONE } from "../base/none.js";
import { together } from "../base/repeat.js";
import type { ReceiptKind } from "../wire/receipt-messages.js";
import { entriesIn, fingerprintOf, writeEntry } from "./entries.js";
import type { JournalRecords } from "./journal-records.js";
import { Page, PAGE_OVERHEAD_BYTES } from "./pages.js";

export interface ArchiveOptions {
  readonly kind: ReceiptKind;
  readonly records: JournalRecords;
  readonly read: (page: Page, done: (entries: Uint8Array) => void) => void;
  /**
   * Is called with the old pages after a compaction, once their receipts are durable in new pages. The old ones can
   * then be deleted.
   */
  readonly onMoved: (pages: readonly Page[]) => void;
}

/**
 * Pages of the journal that are *archived*, which means that the journal's index in memory no longer has room for their
 * receipts. The pages of a group have the same partition and range of fingerprints, and a similar size. They are
 * compacted together once there are enough of them.
 */
interface Group {
  readonly pages: Page[];
  /** When the oldest receipts in this group of journal pages were made, on the monotonic clock. */
  readonly sinceMs: number;
}

const MERGED_PAGES = 4;
const MERGED_BYTES_MAX = 32 * 1024;
/** A receipt of this size or more gets a page of its own, so that later compactions need not copy it again. */
const LARGE_BYTES = MERGED_BYTES_MAX / MERGED_PAGES;
/**
 * Pages of receipts are compacted into one only if their ages differ by at most this much. A page stays on disk until
 * its newest receipt expires, so this limits how much longer than necessary the older receipts are kept.
 */
const SPAN_MS_MAX = 2 * 60_000;
/** How many compactions of pages may run at once, so that their writes share one fsync. */
const MERGES_AT_ONCE = 16;
/** The bytes that a page needs for each receipt besides the receipt itself: the key's hash, and the receipt's size. */
const ENTRY_HEAD_BYTES = 9;

export class Archive {
  diskBytes = 0;
  isStopped = false;
  readonly #options: ArchiveOptions;
  readonly #byPartition = new Map<number, Set<Page>>();
  readonly #groups = new Map<string, Group>();
  readonly #due: Group[] = [];
  #merging = 0;
  #count = 0;
  #newestMs = -Infinity;

  constructor(options: ArchiveOptions) {
    this.#options = options;
  }

  get memoryBytes(): number {
    return this.#count * PAGE_OVERHEAD_BYTES;
  }

  get all(): Page[] {
    return [...this.#byPartition.values()].flatMap((pages) => [...pages]);
  }

  of(partition: number): Iterable<Page> {
    return this.#byPartition.get(partition) ?? NONE;
  }

  /**
   * The archived pages of a partition that may contain a receipt with this fingerprint (a hash of its key and
   * idempotency key), made at `sinceMs` or later.
   */
  with(partition: number, fingerprint: number, sinceMs: number): readonly Page[] {
    if (this.#count === 0 || this.#newestMs < sinceMs) return NONE;
    const found: Page[] = [];
    for (const page of this.of(partition))
      if (page.low <= fingerprint && fingerprint < page.high && page.madeByMs >= sinceMs) found.push(page);
    return found;
  }

  /**
   * Adds a page of receipts to the archive, the part of the journal that has no index in memory. Unlike {@link add}, it
   * does not schedule the page for compaction.
   */
  keep(page: Page): void {
    this.#byPartition.getOrInsertComputed(page.partition, () => new Set()).add(page);
    this.diskBytes += page.bytes;
    this.#count++;
    this.#newestMs = Math.max(this.#newestMs, page.madeByMs);
  }

  /**
   * Adds a page of receipts to the archive, the part of the journal that has no index in memory. It also schedules the
   * page for compaction with others that have the same partition and range of fingerprints, and about the same size and
   * age. `sinceMs` is the time of the page's oldest receipts.
   */
  add(page: Page, sinceMs = page.madeByMs): void {
    this.keep(page);
    if (page.high - page.low < MERGED_PAGES) return;
    let size = LARGE_BYTES;
    while (size > page.bytes) size /= MERGED_PAGES;
    const name = `${page.partition} ${page.low} ${page.high} ${size}`;
    const known = this.#groups.get(name);
    let group = { pages: [...(known?.pages ?? []), page], sinceMs: Math.min(known?.sinceMs ?? Infinity, sinceMs) };
    if (group.pages.some(({ madeByMs }) => madeByMs - group.sinceMs > SPAN_MS_MAX)) group = { pages: [page], sinceMs };
    if (group.pages.length < MERGED_PAGES) return void this.#groups.set(name, group);
    this.#groups.delete(name);
    this.#due.push(group);
    this.#mergeDue();
  }

  /**
   * Removes pages of receipts from the list of archived pages, those that the journal's index in memory does not cover.
   * Lookups then no longer read them. This does not delete them from the disk.
   */
  remove(pages: readonly Page[]): void {
    for (const page of pages) {
      if (this.#byPartition.get(page.partition)?.delete(page) !== true) continue;
      this.diskBytes -= page.bytes;
      this.#count--;
    }
  }

  /**
   * Pages of the journal wait in groups until there are enough to compact them together. This forgets each group of
   * which a page has been removed while it waited. The group's other pages are kept as they are.
   */
  tidy(): void {
    for (const [name, group] of this.#groups) if (!this.#isWhole(group)) this.#groups.delete(name);
  }

  #isWhole({ pages }: Group): boolean {
    return pages.every((page) => this.#byPartition.get(page.partition)?.has(page) === true);
  }

  /**
   * Starts the compactions that are due, each of which rewrites a group of the journal's older pages into new ones. A
   * compaction that cannot be written because the disk is full is not retried: the old pages stay valid, and only take
   * longer to search.
   */
  #mergeDue(): void {
    while (this.#merging < MERGES_AT_ONCE && this.#due.length > 0) {
      const group = this.#due.shift() as Group;
      if (!this.#mayWrite || !this.#isWhole(group)) continue;
      this.#merging++;
      together<Page, Uint8Array>(group.pages, this.#options.read, (contents) =>
        this.#merge(group, contents, () => {
          this.#merging--;
          this.#mergeDue();
        }),
      );
    }
  }

  get #mayWrite(): boolean {
    return !this.isStopped && this.#options.records.hasRoom;
  }

  /**
   * Rewrites a group of pages as new ones. The old pages are deleted only when the new ones are durable. A crash in
   * between leaves their receipts on disk twice, which does no harm.
   */
  #merge({ pages: old, sinceMs }: Group, contents: readonly Uint8Array[], done: () => void): void {
    if (!this.#mayWrite) return done();
    const { kind, records, onMoved } = this.#options;
    const { partition, low, high } = old[0] as Page;
    const atMs = Math.max(...old.map((page) => page.atMs));
    const madeByMs = Math.max(...old.map((page) => page.madeByMs));
    const pages: Page[] = [];
    const writes = divided(kind, contents, low, high).map((part) => {
      const number = records.newNumber();
      const entries = part.writer.view();
      pages.push(new Page(number, partition, entries.length, { atMs, madeByMs }, part.low, part.high));
      // A journal write may normally use the space that a full disk reserves for deletes, because a delete leaves a
      // receipt too. A compaction only copies receipts, so it may not.
      return { ...records.write({ number, form: "archived", kind, partition, atMs, entries }), reserve: undefined };
    });
    records.storage.apply({ records: writes }, (error) => {
      if (error !== undefined || this.isStopped) return done();
      this.remove(old);
      for (const page of old) page.isMoved = true;
      for (const page of pages) this.add(page, sinceMs);
      onMoved(old);
      done();
    });
  }
}

interface Part {
  readonly low: number;
  readonly high: number;
  readonly writer: Writer;
}

/**
 * Distributes the receipts of several pages over new pages. It splits the range of fingerprints from `low` to `high`
 * into equal parts that are narrow enough for each to fit into a page. A large receipt gets a page of its own.
 */
function divided(kind: ReceiptKind, contents: readonly Uint8Array[], low: number, high: number): Part[] {
  const entries = contents.flatMap((each) => entriesIn(kind, each));
  const bytes = entries.reduce(
    (sum, { receipt }) => sum + (receipt.length < LARGE_BYTES ? receipt.length + ENTRY_HEAD_BYTES : 0),
    0,
  );
  let width = high - low;
  while (width > 1 && (bytes * width) / (high - low) >= MERGED_BYTES_MAX) width /= MERGED_PAGES;
  const parts = new Map<number, Part>();
  const large: Part[] = [];
  for (const entry of entries) {
    const fingerprint = fingerprintOf(kind, entry.keyHash, entry.receipt);
    const from = fingerprint - (fingerprint % width);
    const isLarge = entry.receipt.length >= LARGE_BYTES;
    let part = isLarge ? undefined : parts.get(from);
    if (isLarge) large.push((part = { low: fingerprint, high: fingerprint + 1, writer: new Writer(noText) }));
    if (part === undefined) parts.set(from, (part = { low: from, high: from + width, writer: new Writer(noText) }));
    writeEntry(part.writer, entry);
  }
  return [...parts.values(), ...large];
}
