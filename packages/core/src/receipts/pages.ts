/** The newest full pages of one kind of receipts, in the order of their age, with their index and a cache. */
import { FINGERPRINTS } from "./entries.js";
import { BYTES_PER_FINGERPRINT, FingerprintQueue } from "./fingerprint-queue.js";

/** A moment by which receipts were made, on both clocks of this node. After a start, the monotonic one says little. */
export interface MadeBy {
  readonly atMs: number;
  readonly madeByMs: number;
}

export class Page implements MadeBy {
  readonly atMs: number;
  readonly madeByMs: number;
  /** The number behind its last entry in the index. */
  end = 0;
  /** A merge has copied its receipts to other pages, so its record may be gone without a loss. */
  isMoved = false;

  /** Its fingerprints are at least `low`, and below `high`. */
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
  /** Pages that no retry needs any more stay while all indexed pages together are no larger than this. */
  readonly lastingBytes: number;
  readonly indexBytes: number;
  readonly cacheBytes: number;
}

/** What a page takes in memory beside its fingerprints, here and in the store's index; and again if it is cached. */
export const PAGE_OVERHEAD_BYTES = 160;
/** A journal at a budget moves or gives up several pages at once. */
export const SHARE_KEPT = 63 / 64;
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

  add(page: Page, fingerprints: ArrayLike<number>): void {
    page.end = this.#index.push(fingerprints);
    this.all.push(page);
    this.diskBytes += page.bytes;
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

  /** Takes out the oldest pages, for which the index has no room. */
  shed(): readonly Page[] {
    const exceeds = (share: number, taken: number): boolean =>
      this.#index.size * BYTES_PER_FINGERPRINT + (this.all.length - taken) * PAGE_OVERHEAD_BYTES >
      share * this.budget.indexBytes;
    return exceeds(1, 0) ? this.takeWhile((_, taken) => exceeds(SHARE_KEPT, taken)) : NONE;
  }

  /** Takes out the oldest pages. `goes` sees the sizes without those that were taken before. */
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
