/** The full pages of one kind of receipts, the oldest first, with their index and a cache. */
import { BYTES_PER_FINGERPRINT, FingerprintQueue } from "./fingerprint-queue.js";

/** A moment by which receipts were made, on both clocks of this node. After a start, the monotonic one says little. */
export interface MadeBy {
  readonly atMs: number;
  readonly madeByMs: number;
}

export interface Page extends MadeBy {
  readonly number: number;
  readonly partition: number;
  readonly bytes: number;
  /** The number behind its last entry in the index. */
  readonly end: number;
}

export interface PageBudget {
  readonly diskBytes: number;
  /** Pages that no retry needs any more stay while all pages together are no larger than this. */
  readonly lastingBytes: number;
  readonly indexBytes: number;
  readonly cacheBytes: number;
}

/** What a page takes in memory beside its fingerprints, here and in the store's index; and again if it is cached. */
const PAGE_OVERHEAD_BYTES = 160;
/** A journal at its budget gives up several pages in one batch. */
const SHARE_KEPT = 63 / 64;
const NONE: readonly Page[] = [];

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

  get isOverBudget(): boolean {
    return this.#exceeds(1, this.all.length);
  }

  add({ number, partition, bytes, atMs, madeByMs }: Omit<Page, "end">, fingerprints: ArrayLike<number>): void {
    this.all.push({ number, partition, bytes, atMs, madeByMs, end: this.#index.push(fingerprints) });
    this.diskBytes += bytes;
  }

  /** The pages that have an entry with this fingerprint. */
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

  /** Takes the pages out that are beyond the budget. */
  trim(isOld: (page: Page) => boolean): readonly Page[] {
    const share = this.isOverBudget ? SHARE_KEPT : 1;
    let count = 0;
    for (const page of this.all) {
      const isSurplus = isOld(page) && this.diskBytes > this.budget.lastingBytes;
      if (!isSurplus && !this.#exceeds(share, this.all.length - count)) break;
      this.diskBytes -= page.bytes;
      this.#index.dropBefore(page.end);
      this.#uncache(page.number);
      count++;
    }
    return this.all.splice(0, count);
  }

  #exceeds(share: number, pages: number): boolean {
    const indexBytes = this.#index.size * BYTES_PER_FINGERPRINT + pages * PAGE_OVERHEAD_BYTES;
    return this.diskBytes > share * this.budget.diskBytes || indexBytes > share * this.budget.indexBytes;
  }

  #uncache(number: number): void {
    const entries = this.#cache.get(number);
    if (entries !== undefined) this.#cachedBytes -= PAGE_OVERHEAD_BYTES + entries.length;
    this.#cache.delete(number);
  }

  #pageOf(entry: number): Page {
    let [low, high] = [0, this.all.length - 1];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.all[middle] as Page).end > entry) high = middle;
      else low = middle + 1;
    }
    return this.all[low] as Page;
  }
}
