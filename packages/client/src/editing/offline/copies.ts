/**
 * The copies in the offline store of the documents under one key (a single document, or the items of a collection),
 * which a page shows until it reaches the cluster. They are only a cache, so any tab may overwrite them.
 */
import { ValidationError } from "../../base/errors.js";
import type { ReadResult } from "../../base/results/read-result.js";
import type { Device } from "./device.js";
import { keyOf, UnreadableRecord, type Copy } from "./records.js";

export class Copies {
  /** Set if loading or writing the cached documents in the offline store has failed, or a copy could not be decoded. */
  error: Error | undefined;
  readonly #generation: number;
  /**
   * The documents' states that still have to be written to the offline store, by sort key. Undefined means that the
   * document's copy must be removed.
   */
  readonly #due = new Map<string, ReadResult | undefined>();
  /**
   * The cached documents that this object has loaded or was given, by sort key. They are kept in memory so that they
   * can be written again if the browser clears the offline store.
   */
  readonly #all = new Map<string, ReadResult>();
  #isComplete = false;
  readonly #stopRewriting: () => void;
  #writing: Promise<void> | undefined;
  /**
   * The offline store's keys of the cached copies that cannot be decoded. When the whole collection has been read from
   * the cluster, the copies of existing items are overwritten. The keys that are then left here belong to items that no
   * longer exist, and `#writeMark` deletes them.
   */
  readonly #damaged = new Set<string>();
  #isCompleteDue = false;
  readonly #retry = (): void => this.#start();

  constructor(
    private readonly device: Device,
    private readonly bucket: string,
    private readonly key: string,
    private readonly changed: () => void,
  ) {
    this.#generation = device.generation;
    this.#stopRewriting = device.onCleared(() => {
      for (const [sort, read] of this.#all) this.#due.set(sort, read);
      this.#isCompleteDue = this.#isComplete;
      this.#start();
    });
  }

  /**
   * Call it when no editor shows the cached documents any more. Until then, this object writes its copies again
   * whenever the browser clears the offline store, and this call ends that. All other writes of copies continue.
   */
  close(): void {
    this.#stopRewriting();
  }

  /**
   * Loads the offline store's cached copy of the item with the sort key `sort`, or without `sort` those of all items.
   * It never rejects. A copy that cannot be decoded is left out, and sets `error`. `isComplete` says that a list editor
   * has copied the whole collection, so that a document that has no entry in the store did not exist at that time.
   */
  async load(sort?: string): Promise<{ readonly copies: readonly Copy[]; readonly isComplete: boolean }> {
    const { device, bucket, key } = this;
    try {
      const [mark, found] = await Promise.all([
        device.get(this.#listKey),
        sort === undefined
          ? device.entries(keyOf("copy", bucket, key))
          : device.entry(this.#keyOf(sort)).then((entry) => [entry]),
      ]);
      const copies = found.flatMap(([at, bytes]) => (bytes && this.#decoded(bytes, at)) ?? []);
      for (const copy of copies) if (!this.#all.has(copy.sort)) this.#all.set(copy.sort, copy.read);
      this.#isComplete ||= mark !== undefined && sort === undefined && this.#damaged.size === 0;
      return { copies, isComplete: mark !== undefined && (sort === undefined || this.#damaged.size === 0) };
    } catch (error) {
      this.error = error as Error;
      device.retryLater(this.#retry);
      return { copies: [], isComplete: false };
    }
  }

  keep(sort: string, read: ReadResult | undefined): void {
    this.#due.set(sort, read);
    if (read === undefined) this.#all.delete(sort);
    else this.#all.set(sort, read);
    this.#start();
  }

  /**
   * Marks in the offline store that it has a copy of every item of the collection, so that after a reload, a list
   * editor can finish loading without the cluster. Call it after the whole collection was read, and each item passed to
   * {@link keep}.
   */
  complete(): void {
    this.#isComplete = this.#isCompleteDue = true;
    this.#start();
  }

  /** Resolves when all writes of cached copies to the offline store so far have succeeded or failed. */
  async settled(): Promise<void> {
    await this.#writing;
  }

  get #listKey(): string {
    return `${keyOf("list", this.bucket, this.key)}all`;
  }

  #keyOf(sort: string): string {
    return `${keyOf("copy", this.bucket, this.key, sort)}last`;
  }

  #decoded(bytes: Uint8Array, key: string): Copy | undefined {
    try {
      const copy = this.device.records.copy(bytes);
      this.device.restored(copy.read, copy.cluster);
      return copy;
    } catch (error) {
      if (!(error instanceof UnreadableRecord)) throw error;
      this.#damaged.add(key);
      this.error = new ValidationError(
        "bad-value",
        `a document's local copy ${error.message}, and is left out until the cluster is reached`,
      );
      return undefined;
    }
  }

  #start(): void {
    this.#writing ??= this.device.track(this.#writeAll());
  }

  async #writeAll(): Promise<void> {
    // Wait for a microtask, so that all changes from one response of the watch are written together.
    await Promise.resolve();
    const failed = new Map<string, ReadResult | undefined>();
    let error: Error | undefined;
    while (this.device.mayWrite(this.#generation)) {
      const due = [...this.#due];
      this.#due.clear();
      for (const [at, end] of (await Promise.allSettled(due.map((each) => this.#write(...each)))).entries()) {
        const [sort, read] = due[at] as (typeof due)[number];
        failed.delete(sort);
        if (end.status === "fulfilled") continue;
        failed.set(sort, read);
        error = end.reason as Error;
      }
      if (this.#due.size > 0) continue;
      if (!this.#isCompleteDue || error !== undefined) break;
      await this.#writeMark().catch((cause: Error) => (error = cause));
    }
    for (const [sort, read] of failed) this.#due.set(sort, read);
    if (error !== undefined) this.device.retryLater(this.#retry);
    this.#writing = undefined;
    if (error?.message === this.error?.message) return;
    this.error = error;
    this.changed();
  }

  async #write(sort: string, read: ReadResult | undefined): Promise<void> {
    const { device } = this;
    const key = this.#keyOf(sort);
    await (read
      ? device.put(key, device.records.ofCopy({ sort, read, cluster: device.clusterOf(read) }))
      : device.delete(key));
    this.#damaged.delete(key);
  }

  /**
   * Writes the entry which says that the offline store has a cached copy of every item of the collection, so that a
   * document without a copy counts as missing. Copies that could not be decoded, and that were not overwritten since,
   * are removed first, because their items no longer exist.
   */
  async #writeMark(): Promise<void> {
    const { device } = this;
    const { clears } = device;
    await Promise.all([...this.#damaged].map((key) => device.delete(key)));
    this.#damaged.clear();
    if (clears !== device.clears) return;
    await device.put(this.#listKey, device.records.ofOwner({}));
    // If the store was cleared meanwhile, the entry just written would claim that the collection is completely copied
    // although its copies are gone. A list editor would then show an empty list as saved, so remove the entry.
    if (clears === device.clears) this.#isCompleteDue = false;
    else await device.delete(this.#listKey);
  }
}
