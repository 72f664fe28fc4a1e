/**
 * The journal's receipts of one kind. A receipt is written to a small record, a slot, in the batch that takes it out of its
 * key's state. When a partition's slots fill a page, that is written, and the slots are used again. A crash in between
 * leaves some receipts twice, which does no harm.
 */
import { CopyPool, Writer } from "../base/bytes.js";
import type { KeyId } from "../base/key-id.js";
import { limits } from "../base/limits.js";
import { noText } from "../base/no-text.js";
import { inSeries } from "../base/repeat.js";
import type { Clock } from "../ports/clock.js";
import type { RecordWrite, StorageError } from "../ports/storage.js";
import { receiptKinds, type ReceiptKind } from "../wire/receipt-messages.js";
import { fingerprintOf, fingerprintsIn, receiptsIn, writeEntry, type Entry } from "./entries.js";
import type { JournalRecord, JournalRecords } from "./journal-records.js";
import { OpenPage, type Chunk } from "./open-page.js";
import { Pages, type MadeBy, type Page, type PageBudget } from "./pages.js";

/** A record for the caller's batch, which must be applied at once. `settle` must get the batch's outcome. */
export interface Addition {
  readonly write: RecordWrite;
  readonly settle: (error: StorageError | undefined) => void;
}

export interface VolumeOptions {
  readonly kind: ReceiptKind;
  readonly records: JournalRecords;
  readonly clock: Pick<Clock, "wallMs" | "monotonicMs">;
  readonly budget: PageBudget;
  readonly pageBytes: number;
}

type Key = Pick<KeyId, "partition" | "hash">;

const NONE: readonly never[] = [];
const NO_ENTRIES = new Uint8Array();
const REMOVALS_AT_ONCE = 1_024;

export class Volume {
  readonly kind: ReceiptKind;
  readonly pages: Pages;
  readonly #options: VolumeOptions;
  readonly #open = new Map<number, OpenPage>();
  readonly #writer = new Writer(noText);
  readonly #copies = new CopyPool();
  readonly #freeSlots: number[] = [];
  /** Records that are given up, and still on disk. */
  #surplus: number[] = [];
  #horizon: MadeBy | undefined;
  #isHorizonStored = true;
  #loaded: (Omit<Page, "end"> & { readonly fingerprints: Uint32Array })[] = [];

  constructor(options: VolumeOptions) {
    this.#options = options;
    this.kind = options.kind;
    this.pages = new Pages(options.budget);
  }

  /** Receipts that were made until then may be lost. Undefined if it has lost none that a retry may still need. */
  get horizon(): MadeBy | undefined {
    return this.#horizon;
  }

  get memoryBytes(): number {
    return this.pages.memoryBytes + [...this.#open.values()].reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Takes a record that the start has read. */
  load({ number, form, partition, atMs, entries }: JournalRecord): void {
    const { clock, budget } = this.#options;
    // The machine's clock may be wrong at a start. It is believed only where the newest pages stay in any case.
    const madeByMs = clock.monotonicMs() - (budget.lastingBytes > 0 ? Math.max(0, clock.wallMs() - atMs) : 0);
    const fingerprints = fingerprintsIn(this.kind, entries);
    if (form !== "horizon") this.#openPage(partition).changes++;
    if (form === "horizon") this.#horizon = { atMs, madeByMs };
    else if (form === "slot") this.#openPage(partition).add({ entries, fingerprints, atMs, madeByMs }, [number]);
    else {
      const bytes = entries.length;
      this.#loaded.push({ number, partition, bytes, atMs, madeByMs, fingerprints: new Uint32Array(fingerprints) });
      if (this.pages.memoryBytes < budget.cacheBytes / 2) this.pages.cache(number, new Uint8Array(entries));
    }
  }

  endLoad(): void {
    for (const page of this.#loaded.sort((a, b) => a.number - b.number)) this.pages.add(page, page.fingerprints);
    this.#loaded = [];
  }

  /** False is certain. It reads nothing, so every write can ask. */
  mayHave({ partition, hash }: Key, id: Uint8Array): boolean {
    const fingerprint = fingerprintOf(this.kind, hash, id);
    return (
      this.#open.get(partition)?.mayHave(fingerprint) === true || this.pages.with(partition, fingerprint).length > 0
    );
  }

  /** The key's receipts with this id, as far as they are in memory. `onUnread` hears of pages that may have more. */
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

  /** All of them. Look at the horizon afterwards: a page may turn out to be damaged. */
  find(key: Key, id: Uint8Array, done: (receipts: readonly Uint8Array[]) => void): void {
    const unread: Page[] = [];
    const found = [...this.atHand(key, id, (page) => unread.push(page))];
    const search = (page: Page, next: () => void): void =>
      this.read(page, (entries) => {
        if (entries.length > 0) this.pages.cache(page.number, entries);
        found.push(...receiptsIn(this.kind, entries, key.hash, id));
        next();
      });
    inSeries(unread, search, () => done(found));
  }

  /** A page that cannot be read has no entries, and raises the horizon. */
  read(page: Page, done: (entries: Uint8Array) => void): void {
    const cached = this.pages.cached(page.number);
    if (cached !== undefined) return done(cached);
    this.#options.records.read(page.number, (record) => {
      if (record === undefined) this.#giveUp([page]);
      done(record?.entries ?? NO_ENTRIES);
    });
  }

  /** The partition's receipts that are in no page yet; valid until the next change. */
  chunksOf(partition: number): readonly Chunk[] {
    return this.#open.get(partition)?.chunks ?? NONE;
  }

  /** Rises when the partition gets receipts; 0 if it has had none since the start. */
  changesIn(partition: number): number {
    return this.#open.get(partition)?.changes ?? 0;
  }

  /** `made`: for receipts that another member has kept until now. */
  add(partition: number, added: readonly Entry[], made: MadeBy = this.#now()): Addition {
    const writer = this.#writer;
    writer.reset();
    for (const entry of added) writeEntry(writer, entry);
    const isPage = writer.length >= this.#options.pageBytes;
    const entries = isPage ? writer.take() : this.#copies.copy(writer.view());
    const fingerprints = added.map(({ keyHash, receipt }) => fingerprintOf(this.kind, keyHash, receipt));
    const chunk = { entries, fingerprints, atMs: made.atMs, madeByMs: made.madeByMs };
    return isPage ? this.#asPage(partition, chunk, NONE) : this.#asSlot(partition, chunk);
  }

  /** Receipts may be lost that were made until then. Batches that are applied after this call are durable after the horizon. */
  lose(made: MadeBy = this.#now()): void {
    this.#raise(made);
    this.#store();
  }

  /** Gives up what is too old, and the slots that are not in use: they still hold their last receipts. */
  tidy(): void {
    if (this.#options.budget.lastingBytes === 0)
      for (const [partition, open] of this.#open) if (open.bytes > 0) this.#close(partition, open);
    if (this.#horizon !== undefined && this.#isOld(this.#horizon)) {
      this.#horizon = undefined;
      this.#isHorizonStored = false;
    }
    this.#surplus = this.#surplus.concat(this.#freeSlots.splice(0));
    this.#giveUp(this.pages.trim(this.#isOld));
  }

  #asSlot(partition: number, chunk: Chunk): Addition {
    const number = this.#freeSlots.pop() ?? this.#options.records.newNumber();
    return this.#addition(number, "slot", partition, chunk, (open, isDurable) => {
      if (!isDurable) return void this.#freeSlots.push(number);
      open.add(chunk, [number]);
      if (open.bytes >= this.#options.pageBytes) this.#close(partition, open);
    });
  }

  #close(partition: number, open: OpenPage): void {
    const { chunk, slots } = open.take();
    const { write, settle } = this.#asPage(partition, chunk, slots);
    this.#options.records.storage.apply({ records: [write] }, settle);
  }

  /** `slots`: they have the chunk until the page is durable. */
  #asPage(partition: number, chunk: Chunk, slots: readonly number[]): Addition {
    const number = this.#options.records.newNumber();
    return this.#addition(number, "page", partition, chunk, (open, isDurable) => {
      if (!isDurable) return slots.length === 0 ? undefined : open.add(chunk, slots);
      const { entries, fingerprints, atMs, madeByMs } = chunk;
      for (const slot of slots) this.#freeSlots.push(slot);
      this.pages.add({ number, partition, bytes: entries.length, atMs, madeByMs }, fingerprints);
      this.pages.cache(number, entries);
      if (this.pages.isOverBudget) this.#giveUp(this.pages.trim(this.#isOld));
    });
  }

  #addition(
    number: number,
    form: "slot" | "page",
    partition: number,
    chunk: Chunk,
    settled: (open: OpenPage, isDurable: boolean) => void,
  ): Addition {
    const { kind, records } = this.#options;
    const open = this.#openPage(partition);
    open.unflushed.push(chunk);
    open.changes++;
    return {
      write: records.write({ number, form, kind, partition, atMs: chunk.atMs, entries: chunk.entries }),
      settle: (error) => {
        open.unflushed.splice(open.unflushed.indexOf(chunk), 1);
        settled(open, error === undefined);
      },
    };
  }

  #giveUp(pages: readonly Page[]): void {
    for (const page of pages) {
      this.#raise(page);
      this.#surplus.push(page.number);
    }
    this.#store();
  }

  #raise(made: MadeBy): void {
    const { atMs, madeByMs } = this.#horizon ?? { atMs: 0, madeByMs: -Infinity };
    if (this.#isOld(made) || (made.atMs <= atMs && made.madeByMs <= madeByMs)) return;
    this.#horizon = { atMs: Math.max(atMs, made.atMs), madeByMs: Math.max(madeByMs, made.madeByMs) };
    this.#isHorizonStored = false;
  }

  /** The horizon is written with the removals that have raised it. What the disk refuses is tried again by {@link tidy}. */
  #store(): void {
    const { kind, records } = this.#options;
    const removed = this.#surplus.splice(0, REMOVALS_AT_ONCE);
    const writes = removed.map((number) => records.removal(number));
    if (!this.#isHorizonStored) {
      const [number, atMs] = [receiptKinds.indexOf(kind), this.#horizon?.atMs];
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

  /** By the monotonic clock, so that a wrong time ends no receipt. */
  readonly #isOld = ({ madeByMs }: MadeBy): boolean =>
    this.#options.clock.monotonicMs() - madeByMs > limits.receiptLifeMs;

  #now(): MadeBy {
    const { clock } = this.#options;
    return { atMs: clock.wallMs(), madeByMs: clock.monotonicMs() };
  }

  #openPage(partition: number): OpenPage {
    let open = this.#open.get(partition);
    if (open === undefined) this.#open.set(partition, (open = new OpenPage()));
    return open;
  }
}
