/**
 * The pages of one kind of receipts for which the index in memory has no room (I951). They stay on disk, and the archive knows
 * only the range of each page's fingerprints. A search reads all pages of the key's partition whose range has its fingerprint.
 * To keep these few, four pages of one range and of a similar size are written again: as one page, or as pages of narrower ranges.
 */
import { Writer } from "../base/bytes.js";
import { noText } from "../base/no-text.js";
import { together } from "../base/repeat.js";
import type { ReceiptKind } from "../wire/receipt-messages.js";
import { entriesIn, fingerprintOf, writeEntry } from "./entries.js";
import type { JournalRecords } from "./journal-records.js";
import { Page, PAGE_OVERHEAD_BYTES } from "./pages.js";

export interface ArchiveOptions {
  readonly kind: ReceiptKind;
  readonly records: JournalRecords;
  readonly read: (page: Page, done: (entries: Uint8Array) => void) => void;
  /** Gets the pages whose receipts are durable in others now. */
  readonly onMoved: (pages: readonly Page[]) => void;
}

/** Pages that will be merged. */
interface Group {
  readonly pages: Page[];
  /** The time of their oldest receipts, on the monotonic clock. */
  readonly sinceMs: number;
}

const MERGED_PAGES = 4;
const MERGED_BYTES_MAX = 32 * 1024;
/** A receipt of this size gets a page of its own, and is not copied again. */
const LARGE_BYTES = MERGED_BYTES_MAX / MERGED_PAGES;
/** A page stays as long as its newest receipt, so a merge may prolong the life of the others by this much. */
const SPAN_MS_MAX = 2 * 60_000;
/** So many merges share a flush. */
const MERGES_AT_ONCE = 16;
/** The key's hash, and the receipt's size. */
const ENTRY_HEAD_BYTES = 9;
const NONE: readonly Page[] = [];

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

  /** The pages that may have a receipt with this fingerprint which was made at `sinceMs` or later. */
  with(partition: number, fingerprint: number, sinceMs: number): readonly Page[] {
    if (this.#count === 0 || this.#newestMs < sinceMs) return NONE;
    const found: Page[] = [];
    for (const page of this.of(partition))
      if (page.low <= fingerprint && fingerprint < page.high && page.madeByMs >= sinceMs) found.push(page);
    return found;
  }

  /** Takes a page that stays as it is. */
  keep(page: Page): void {
    const pages = this.#byPartition.get(page.partition) ?? new Set();
    this.#byPartition.set(page.partition, pages.add(page));
    this.diskBytes += page.bytes;
    this.#count++;
    this.#newestMs = Math.max(this.#newestMs, page.madeByMs);
  }

  /** Takes a page that is merged with later ones. */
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

  /** Takes the pages out. Their records stay. */
  remove(pages: readonly Page[]): void {
    for (const page of pages) {
      if (this.#byPartition.get(page.partition)?.delete(page) !== true) continue;
      this.diskBytes -= page.bytes;
      this.#count--;
    }
  }

  /** Forgets the groups that have lost a page. */
  tidy(): void {
    for (const [name, group] of this.#groups) if (!this.#isWhole(group)) this.#groups.delete(name);
  }

  #isWhole({ pages }: Group): boolean {
    return pages.every((page) => this.#byPartition.get(page.partition)?.has(page) === true);
  }

  /** A merge that a full disk refuses is not repeated: its pages only take longer to search. */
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

  /** The old pages go only when the new ones are durable. A crash in between leaves their receipts twice, which does no harm. */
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
      // A copy must leave the reserve of a full disk to deletes.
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

/** Divides the entries among equal parts of the range, so that each part fits into a page. */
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
