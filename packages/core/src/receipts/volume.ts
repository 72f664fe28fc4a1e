/**
 * A *volume* stores the journal's receipts of one kind, such as those of registers. A receipt is first written to a
 * small record, a *slot*, in the same storage batch that removes it from its key's state. When a partition's slots hold
 * a few kilobytes, they are rewritten as one large record, a *page*, and the slots are reused. A crash in between
 * leaves some receipts on disk twice, which does no harm.
 */
import type { KeyId } from "../base/key-id.js";
import { limits } from "../base/limits.js";
import { NONE } from "../base/none.js";
import { together } from "../base/repeat.js";
import type { Clock } from "../ports/clock.js";
import { receiptKinds, type ReceiptKind } from "../wire/receipt-messages.js";
import { Archive } from "./archive.js";
import { fingerprintOf, fingerprintsIn, receiptsIn, sizeOfEntries, type JournalEntry } from "./entries.js";
import type { JournalRecord, JournalRecords } from "./journal-records.js";
import { Addition, OpenPage, type Chunk } from "./open-page.js";
import { Page, Pages, type MadeBy, type PageBudget } from "./pages.js";

export interface VolumeOptions {
  readonly kind: ReceiptKind;
  readonly records: JournalRecords;
  readonly clock: Pick<Clock, "wallMs" | "monotonicMs">;
  readonly budget: PageBudget;
  readonly pageBytes: number;
  /** Is called when the volume has written a new page, and when it may have lost receipts. */
  readonly onChange: () => void;
}

type Key = Pick<KeyId, "partition" | "hash">;

/**
 * Pass this as `sinceMs` of {@link Volume.find} to search only the receipts that are indexed in memory. That skips the
 * older pages for which the index has no room, and so seldom reads from the disk.
 */
export const ONLY_INDEXED = Infinity;

const NO_ENTRIES = new Uint8Array();
const REMOVALS_AT_ONCE = 1_024;

export class Volume {
  readonly kind: ReceiptKind;
  readonly pages: Pages;
  readonly archive: Archive;
  readonly #options: VolumeOptions;
  readonly #open = new Map<number, OpenPage>();
  readonly #freeSlots: number[] = [];
  /**
   * The journal identifies each of its records on disk, such as a page of receipts, by a number. These are the numbers
   * of the records that are no longer needed, and are waiting to be deleted.
   */
  #surplus: number[] = [];
  #horizon: MadeBy | undefined;
  #isHorizonStored = true;
  #loaded: { readonly page: Page; readonly fingerprints: Uint32Array }[] = [];

  constructor(options: VolumeOptions) {
    this.#options = options;
    this.kind = options.kind;
    this.pages = new Pages(options.budget);
    this.archive = new Archive({
      kind: options.kind,
      records: options.records,
      read: (page, done) => this.read(page, (entries) => done(entries ?? NO_ENTRIES)),
      onMoved: (pages) => this.#discard(pages),
    });
  }

  get diskBytes(): number {
    return this.pages.diskBytes + this.archive.diskBytes;
  }

  /**
   * The time up to which this volume may have lost receipts. Undefined if it has lost none that a retry may still need.
   */
  get horizon(): MadeBy | undefined {
    return this.#horizon;
  }

  get memoryBytes(): number {
    return this.pages.memoryBytes + this.archive.memoryBytes + this.openBytes;
  }

  /**
   * The size of the newest receipts, which are not yet enough to be written as a page. They are in memory, and also in
   * small records on disk, which do not count against the journal's disk budget.
   */
  get openBytes(): number {
    return this.#open.values().reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Adds one record that was read from the disk at startup. Call `endLoad` after the last one. */
  load({ number, form, partition, atMs, entries }: JournalRecord): void {
    const { clock, budget } = this.#options;
    // Work out the receipts' age from the wall clock. That clock may be wrong at startup, and could make recent
    // receipts look expired. For receipts of eventually consistent keys that does little harm, because they are kept
    // even when expired, up to `lastingBytes`. Receipts of registers would be deleted, so they count as made just now.
    const madeByMs = clock.monotonicMs() - (budget.lastingBytes > 0 ? Math.max(0, clock.wallMs() - atMs) : 0);
    const fingerprints = fingerprintsIn(this.kind, entries);
    if (form !== "horizon") this.#openPage(partition).changes++;
    if (form === "horizon") this.#horizon = { atMs, madeByMs };
    else if (form === "slot") this.#openPage(partition).add({ entries, fingerprints, atMs, madeByMs }, [number]);
    else if (form === "archived") {
      const low = Math.min(...fingerprints);
      const high = Math.max(...fingerprints) + 1;
      this.archive.keep(new Page(number, partition, entries.length, { atMs, madeByMs }, low, high));
    } else {
      const page = new Page(number, partition, entries.length, { atMs, madeByMs });
      this.#loaded.push({ page, fingerprints: new Uint32Array(fingerprints) });
      if (this.pages.memoryBytes < budget.cacheBytes / 2) this.pages.cache(number, new Uint8Array(entries));
    }
  }

  endLoad(): void {
    this.#loaded.sort((a, b) => a.page.number - b.page.number);
    for (const { page, fingerprints } of this.#loaded) this.pages.add(page, fingerprints);
    this.#loaded = [];
  }

  /**
   * Whether the journal may have a receipt for this key and this write's `id`. It checks only the index in memory, so
   * every write can afford it. False means that there is no such receipt, except perhaps in the archive, the older
   * pages for which the index has no room.
   */
  mayHave({ partition, hash }: Key, id: Uint8Array): boolean {
    const fingerprint = fingerprintOf(this.kind, hash, id);
    return (
      this.#open.get(partition)?.mayHave(fingerprint) === true || this.pages.with(partition, fingerprint).length > 0
    );
  }

  /**
   * The receipts for this key and this write's `id` that are available in memory. `onUnread` is called for each indexed
   * page that may have more, but would have to be read from the disk.
   */
  atHand(key: Key, id: Uint8Array, onUnread?: (page: Page) => void): readonly Uint8Array[] {
    if (!this.mayHave(key, id)) return NONE;
    const searched = this.chunksOf(key.partition).map(({ entries }) => entries);
    for (const page of this.pages.with(key.partition, fingerprintOf(this.kind, key.hash, id))) {
      const entries = this.pages.cached(page.number);
      if (entries === undefined) onUnread?.(page);
      else searched.push(entries);
    }
    return searched.flatMap((entries) => receiptsIn(this.kind, entries, key.hash, id));
  }

  /**
   * When the journal's index in memory is full, its oldest pages of receipts are *archived*: they leave that index, but
   * stay on disk. This returns the archived pages that may have a receipt for this key and this write's `id`, made at
   * `sinceMs` or later on the monotonic clock.
   */
  archived({ partition, hash }: Key, id: Uint8Array, sinceMs: number): readonly Page[] {
    return this.archive.with(partition, fingerprintOf(this.kind, hash, id), sinceMs);
  }

  /**
   * Finds the receipts for this key and this write's `id`, reading from the disk if necessary. Receipts from before
   * `sinceMs` may be left out if they are *archived*, that is, in older pages for which the index in memory has no
   * room. Check {@link horizon} afterwards, and not before: the search may find that a page is damaged, and its
   * receipts lost.
   */
  find(key: Key, id: Uint8Array, done: (receipts: readonly Uint8Array[]) => void, sinceMs = -Infinity): void {
    const unread: Page[] = [];
    const found = [...this.atHand(key, id, (page) => unread.push(page))];
    let hasMoved = false;
    const search = (page: Page, end: () => void): void =>
      this.read(page, (entries) => {
        if (entries === undefined) hasMoved = true;
        else found.push(...receiptsIn(this.kind, entries, key.hash, id));
        if (entries?.length && unread.includes(page)) this.pages.cache(page.number, entries);
        end();
      });
    together([...unread, ...this.archived(key, id, sinceMs)], search, () =>
      hasMoved ? this.find(key, id, done, sinceMs) : done(found),
    );
  }

  /**
   * Reads a page's receipts. `done` gets undefined if a compaction has moved them to other pages in the meantime. If
   * the page is damaged, `done` gets no receipts, and the loss is noted in {@link horizon}.
   */
  read(page: Page, done: (entries: Uint8Array | undefined) => void): void {
    const cached = this.pages.cached(page.number);
    if (cached !== undefined) return done(cached);
    this.#options.records.read(page.number, (record) => {
      if (record !== undefined || page.isMoved) return done(record?.entries);
      this.#giveUp([page]);
      done(NO_ENTRIES);
    });
  }

  pagesOf(partition: number): Page[] {
    return [...this.archive.of(partition), ...this.pages.all.filter((page) => page.partition === partition)];
  }

  /**
   * The partition's newest receipts, which are not in a page yet. The bytes are valid only until the partition's
   * receipts next change.
   */
  chunksOf(partition: number): readonly Chunk[] {
    return this.#open.get(partition)?.chunks ?? NONE;
  }

  /**
   * A counter that rises whenever the partition gets receipts. It is 0 if the partition had none at startup, and has
   * got none since.
   */
  changesIn(partition: number): number {
    return this.#open.get(partition)?.changes ?? 0;
  }

  /**
   * Prepares a storage write that adds these receipts to the journal. The caller must apply it (see {@link Addition}).
   * `made` says when the receipts were made. It defaults to now, and needs to be given only for receipts that are
   * copied from another node.
   */
  add(partition: number, added: readonly JournalEntry[], made: MadeBy = this.#now()): Addition {
    const { kind, records, pageBytes } = this.#options;
    const { atMs, madeByMs } = made;
    const bytes = sizeOfEntries(added);
    const isPage = bytes >= pageBytes;
    const number = (isPage ? undefined : this.#freeSlots.pop()) ?? records.newNumber();
    const write = records.write({ number, form: isPage ? "page" : "slot", kind, partition, atMs, entries: added });
    // The journal record that was just encoded ends with the added receipts, so their bytes are taken from there. If
    // the record is a page, they are copied, because they go into the cache of pages, where they would keep a large
    // shared buffer alive. The receipts of a smaller record (a slot) are not cached, and need no copy.
    const value = write.value as Uint8Array;
    const entries = isPage ? value.slice(-bytes) : value.subarray(value.length - bytes);
    const fingerprints = added.map(({ keyHash, receipt }) => fingerprintOf(kind, keyHash, receipt));
    const chunk = { entries, fingerprints, atMs, madeByMs };
    return new Addition(this.#openPage(partition), number, isPage ? NONE : undefined, write, chunk, this.#settled);
  }

  /**
   * Records that receipts made up to the time `made` may have been lost, by advancing the horizon. It is written to
   * disk at once, so any storage batch that is applied after this call becomes durable after it.
   */
  lose(made: MadeBy = this.#now()): void {
    this.#raise(made);
    this.#store();
    this.#options.onChange();
  }

  /**
   * Deletes the oldest pages of receipts, until this kind of receipt takes at most `bytes` on disk. Returns true if a
   * deleted page was recent enough that a retry may still have needed it.
   */
  shrinkTo(bytes: number): boolean {
    const gone = [...this.pages.takeWhile((page) => this.#isOld(page) && this.diskBytes > bytes)];
    for (const page of this.archive.all.sort((a, b) => a.madeByMs - b.madeByMs)) {
      if (this.diskBytes <= bytes) break;
      this.archive.remove([page]);
      gone.push(page);
    }
    const all = gone.concat(this.pages.takeWhile(() => this.diskBytes > bytes));
    this.#giveUp(all);
    return !all.every(this.#isOld);
  }

  /**
   * Deletes the pages that are too old for any retry. Some are normally kept anyway, to recognize a duplicate write
   * that a replica brings after a long outage. With `isAll`, those are deleted too.
   */
  dropOld(isAll: boolean): void {
    const lastingBytes = isAll ? 0 : this.#options.budget.lastingBytes;
    const archived = this.archive.all.filter(this.#isOld);
    this.archive.remove(archived);
    this.archive.tidy();
    this.#discard(
      archived.concat(this.pages.takeWhile((page) => this.#isOld(page) && this.pages.diskBytes > lastingBytes)),
    );
  }

  /**
   * Periodic cleanup of the journal. It deletes the pages of receipts that are too old, and the unused *slots*.
   *
   * A slot is a small record on disk that holds new receipts until they are rewritten as part of a page. After that,
   * the slot waits to be overwritten with other receipts, and still has its old ones. This method deletes the slots
   * that are waiting, so that those old receipts do not stay on disk.
   */
  tidy(): void {
    if (this.#options.budget.lastingBytes === 0)
      for (const open of this.#open.values()) if (open.bytes > 0) this.#close(open);
    if (this.#horizon !== undefined && this.#isOld(this.#horizon)) {
      this.#horizon = undefined;
      this.#isHorizonStored = false;
    }
    this.#surplus = this.#surplus.concat(this.#freeSlots.splice(0));
    this.dropOld(false);
    this.#shed();
  }

  #shed(): void {
    const pages = this.pages.shed();
    if (pages.length === 0) return;
    for (const page of pages) if (!this.#isOld(page)) this.archive.add(page);
    this.#discard(pages.filter(this.#isOld));
  }

  /** Rewrites the receipts that a partition has collected in small records (slots) as one page. */
  #close(open: OpenPage): void {
    const { kind, records } = this.#options;
    const { chunk, slots } = open.take();
    const { atMs, entries } = chunk;
    const number = records.newNumber();
    const write = records.write({ number, form: "page", kind, partition: open.partition, atMs, entries });
    new Addition(open, number, slots, write, chunk, this.#settled).apply(records.storage);
  }

  readonly #settled = (added: Addition, isDurable: boolean): void => {
    const { open, number, slots } = added;
    if (slots === undefined) {
      if (!isDurable) return void this.#freeSlots.push(number);
      open.add(added, [number]);
      if (open.bytes >= this.#options.pageBytes) this.#close(open);
    } else if (isDurable) {
      for (const slot of slots) this.#freeSlots.push(slot);
      this.pages.add(new Page(number, open.partition, added.entries.length, added), added.fingerprints);
      this.pages.cache(number, added.entries);
      this.#shed();
      this.#options.onChange();
    } else if (slots.length > 0) open.add(added, slots);
  };

  #giveUp(pages: readonly Page[]): void {
    for (const page of pages) this.#raise(page);
    this.#discard(pages);
    this.#options.onChange();
  }

  #discard(pages: readonly Page[]): void {
    for (const { number } of pages) this.#surplus.push(number);
    this.#store();
  }

  #raise(made: MadeBy): void {
    const { atMs, madeByMs } = this.#horizon ?? { atMs: 0, madeByMs: -Infinity };
    if (this.#isOld(made) || (made.atMs <= atMs && made.madeByMs <= madeByMs)) return;
    this.#horizon = { atMs: Math.max(atMs, made.atMs), madeByMs: Math.max(madeByMs, made.madeByMs) };
    this.#isHorizonStored = false;
  }

  /**
   * Deletes the records that are no longer needed, and saves the horizon (the time up to which receipts may be lost).
   * Both go into one batch, so receipts never disappear without the horizon showing it. If the batch fails,
   * {@link tidy} tries again.
   */
  #store(): void {
    const { kind, records } = this.#options;
    const removed = this.#surplus.splice(0, REMOVALS_AT_ONCE);
    const writes = removed.map((number) => records.removal(number));
    if (!this.#isHorizonStored) {
      const number = receiptKinds.indexOf(kind);
      const atMs = this.#horizon?.atMs;
      const horizon = { number, form: "horizon", kind, partition: 0, entries: NO_ENTRIES } as const;
      writes.push(atMs === undefined ? records.removal(number) : records.write({ ...horizon, atMs }));
    }
    if (writes.length === 0) return;
    this.#isHorizonStored = true;
    records.storage.apply({ records: writes }, (error) => {
      if (error === undefined) return this.#store();
      this.#isHorizonStored = false;
      this.#surplus.push(...removed);
    });
  }

  /**
   * Whether receipts from this time are too old for any retry. This uses the monotonic clock, so that a jump of the
   * wall clock cannot expire receipts early.
   */
  readonly #isOld = ({ madeByMs }: MadeBy): boolean =>
    this.#options.clock.monotonicMs() - madeByMs > limits.receiptLifeMs;

  #now(): MadeBy {
    const { clock } = this.#options;
    return { atMs: clock.wallMs(), madeByMs: clock.monotonicMs() };
  }

  #openPage(partition: number): OpenPage {
    let open = this.#open.get(partition);
    if (open === undefined) this.#open.set(partition, (open = new OpenPage(partition)));
    return open;
  }
}
