/**
 * The newest full pages of one kind of receipts, the oldest first. A page is a record on disk with many receipts of one
 * partition. This file keeps an index of their receipts in memory, and caches some pages.
 */
import { NONE } from "../base/none.js";
import { FINGERPRINTS } from "./entries.js";
import { BYTES_PER_FINGERPRINT, FingerprintQueue } from "./fingerprint-queue.js";

/**
 * A time by which some receipts had been made: `atMs` on the wall clock, and `madeByMs` on this node's monotonic clock.
 * For receipts from before a restart, the monotonic time is only an estimate.
 */
export interface MadeBy {
  readonly atMs: number;
  readonly madeByMs: number;
}

export class Page implements MadeBy {
  readonly atMs: number;
  readonly madeByMs: number;
  /**
   * The journal's index in memory numbers its receipts consecutively, page after page. This is the number that follows
   * this page's last receipt, so removing the page drops the index entries below it.
   */
  end = 0;
  /**
   * Set when a compaction has copied this page's receipts to other pages. If the page's record is missing after that,
   * nothing is lost.
   */
  isMoved = false;

  /** The fingerprints (hashes) of all receipts in the page are at least `low`, and below `high`. */
  constructor(
    readonly number: number,
    readonly partition: number,
    readonly bytes: number,
    made: MadeBy,
    readonly low = 0,
    readonly high = FINGERPRINTS,
  ) {
    this.atMs = made.atMs;
    this.madeByMs = made.madeByMs;
  }
}

export interface PageBudget {
  /**
   * How many bytes of the journal's pages may be on disk before the pages that are too old for any retry are deleted.
   * Until then such pages are kept, to recognize a duplicate write that a replica brings after a long outage.
   *
   * The limit counts only the pages whose receipts are in the journal's index in memory. When that index is full, its
   * oldest pages leave it, whatever their age, and no longer count.
   */
  readonly lastingBytes: number;
  readonly indexBytes: number;
  readonly cacheBytes: number;
}

/**
 * The memory for one page apart from its receipts' index entries: its object here, and its entry in the storage
 * engine's index. A cached page costs this much again.
 */
export const PAGE_OVERHEAD_BYTES = 160;
/**
 * The journal has a memory budget for its index of receipts, and a budget on disk. When it exceeds one, it shrinks to
 * this fraction of it, by taking the oldest pages out of the index or by deleting them. So it handles several pages at
 * once, and not one after each write.
 */
export const SHARE_KEPT = 63 / 64;

export class Pages {
  readonly all: Page[] = [];
  diskBytes = 0;
  readonly #index: FingerprintQueue;
  readonly #cache = new Map<number, Uint8Array>();
  #cachedBytes = 0;

  constructor(readonly budget: PageBudget) {
    this.#index = new FingerprintQueue(budget.indexBytes / BYTES_PER_FINGERPRINT);
  }

  get memoryBytes(): number {
    return this.#index.memoryBytes + this.all.length * PAGE_OVERHEAD_BYTES + this.#cachedBytes;
  }

  add(page: Page, fingerprints: ArrayLike<number>): void {
    page.end = this.#index.push(fingerprints);
    this.all.push(page);
    this.diskBytes += page.bytes;
  }

  /**
   * The indexed pages of this partition that have a receipt with this fingerprint (a hash of its key and idempotency
   * key).
   */
  with(partition: number, fingerprint: number): readonly Page[] {
    const entries = this.#index.find(fingerprint);
    if (entries.length === 0) return NONE;
    return [...new Set(entries.map((entry) => this.#pageOf(entry)))].filter((page) => page.partition === partition);
  }

  cached(number: number): Uint8Array | undefined {
    return this.#cache.get(number);
  }

  cache(number: number, entries: Uint8Array): void {
    this.#uncache(number);
    for (const oldest of this.#cache.keys()) {
      if (this.#cachedBytes + entries.length <= this.budget.cacheBytes) break;
      this.#uncache(oldest);
    }
    this.#cache.set(number, entries);
    this.#cachedBytes += PAGE_OVERHEAD_BYTES + entries.length;
  }

  /**
   * If the index of receipts exceeds its memory budget, this removes the oldest pages from it, and returns them. They
   * stay on disk, and the caller archives or deletes them.
   */
  shed(): readonly Page[] {
    const exceeds = (share: number, taken: number): boolean =>
      this.#index.size * BYTES_PER_FINGERPRINT + (this.all.length - taken) * PAGE_OVERHEAD_BYTES >
      share * this.budget.indexBytes;
    return exceeds(1, 0) ? this.takeWhile((_, taken) => exceeds(SHARE_KEPT, taken)) : NONE;
  }

  /**
   * Removes the oldest pages of receipts from the journal's index in memory, for as long as `goes` returns true, and
   * returns them. `goes` gets the next page, and in `taken` the number of pages removed so far. `diskBytes` and the
   * index's size already exclude those pages.
   */
  takeWhile(goes: (page: Page, taken: number) => boolean): readonly Page[] {
    let taken = 0;
    for (const page of this.all) {
      if (!goes(page, taken)) break;
      this.diskBytes -= page.bytes;
      this.#index.dropBefore(page.end);
      this.#uncache(page.number);
      taken++;
    }
    return this.all.splice(0, taken);
  }

  #uncache(number: number): void {
    const entries = this.#cache.get(number);
    if (entries !== undefined) this.#cachedBytes -= PAGE_OVERHEAD_BYTES + entries.length;
    this.#cache.delete(number);
  }

  #pageOf(entry: number): Page {
    let low = 0;
    let high = this.all.length - 1;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.all[middle] as Page).end > entry) high = middle;
      else low = middle + 1;
    }
    return this.all[low] as Page;
  }
}
