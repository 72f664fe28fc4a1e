/**
 * The newest receipts of a partition, which do not fill a page yet. Until they do, each batch of them is stored in a
 * small record of its own, called a *slot*.
 */
import { Writer } from "../base/bytes.js";
import { noText } from "../base/no-text.js";
import type { RecordWrite, Storage, StorageError } from "../ports/storage.js";
import type { MadeBy } from "./pages.js";

/** Encoded receipts that are written to disk as one record, with the fingerprint (hash) of each. */
export interface Chunk extends MadeBy {
  readonly entries: Uint8Array;
  readonly fingerprints: readonly number[];
}

/**
 * Receipts that are being written to the journal. The field `write` has them as a write for the storage engine. The
 * caller must put that into a storage batch, apply the batch at once, and pass its outcome to {@link settle}.
 *
 * Every put creates an `Addition` on each replica. To keep that allocation cheap, it is a single object without
 * closures.
 */
export class Addition implements Chunk {
  readonly entries: Uint8Array;
  readonly fingerprints: readonly number[];
  readonly atMs: number;
  readonly madeByMs: number;

  /**
   * The journal writes receipts either as a *slot*, a small record for one batch, or as a *page*, a large record that
   * replaces several slots. For a slot, `slots` is undefined. For a page, it has the record numbers of the slots that
   * it replaces, which must be kept until the page is durable.
   */
  constructor(
    readonly open: OpenPage,
    readonly number: number,
    readonly slots: readonly number[] | undefined,
    readonly write: RecordWrite,
    chunk: Chunk,
    private readonly onSettled: (addition: Addition, isDurable: boolean) => void,
  ) {
    this.entries = chunk.entries;
    this.fingerprints = chunk.fingerprints;
    this.atMs = chunk.atMs;
    this.madeByMs = chunk.madeByMs;
    open.unflushed.push(this);
    open.changes++;
  }

  settle(error: StorageError | undefined): void {
    const { unflushed } = this.open;
    if (unflushed[0] === this) unflushed.shift();
    else unflushed.splice(unflushed.indexOf(this), 1);
    this.onSettled(this, error === undefined);
  }

  /** Writes these receipts to disk in a storage batch of their own. */
  apply(storage: Storage): void {
    storage.apply({ records: [this.write] }, (error) => this.settle(error));
  }
}

export class OpenPage {
  /** The receipts whose write to disk has not completed yet. It may still fail if the disk is full. */
  readonly unflushed: Chunk[] = [];
  /**
   * Counts the batches of receipts that this partition has received, so that a caller can tell whether there are new
   * ones.
   */
  changes = 0;
  readonly #entries = new Writer(noText);
  #fingerprints: number[] = [];
  #slots: number[] = [];
  #atMs = 0;
  #madeByMs = -Infinity;

  constructor(readonly partition: number) {}

  /** The size of the partition's receipts that are on disk in slots (small records of their own), and not in a page yet. */
  get bytes(): number {
    return this.#entries.length;
  }

  /**
   * All the partition's receipts that are not in a page yet, including those that are still being written. The bytes
   * are valid only until this object next changes.
   */
  get chunks(): readonly Chunk[] {
    return this.bytes === 0 ? this.unflushed : [this.#asChunk(this.#entries.view()), ...this.unflushed];
  }

  mayHave(fingerprint: number): boolean {
    if (this.#fingerprints.includes(fingerprint)) return true;
    for (const { fingerprints } of this.unflushed) if (fingerprints.includes(fingerprint)) return true;
    return false;
  }

  /**
   * Adds receipts that have become durable to those that this partition collects for its next page. `slots` has the
   * numbers of the small journal records that hold them on disk until that page is written.
   */
  add({ entries, fingerprints, atMs, madeByMs }: Chunk, slots: readonly number[]): void {
    this.#entries.raw(entries);
    for (const fingerprint of fingerprints) this.#fingerprints.push(fingerprint);
    for (const slot of slots) this.#slots.push(slot);
    this.#atMs = Math.max(this.#atMs, atMs);
    this.#madeByMs = Math.max(this.#madeByMs, madeByMs);
  }

  /**
   * Removes and returns the receipts that this partition has collected for its next page of the journal, so that the
   * page can be written. Until then, each batch of them is on disk as a small journal record of its own, a *slot*.
   * `slots` has the record numbers of those slots, which can be reused once the page is durable.
   */
  take(): { readonly chunk: Chunk; readonly slots: readonly number[] } {
    const taken = { chunk: this.#asChunk(this.#entries.take()), slots: this.#slots };
    this.#entries.reset();
    this.#fingerprints = [];
    this.#slots = [];
    this.#atMs = 0;
    this.#madeByMs = -Infinity;
    return taken;
  }

  #asChunk(entries: Uint8Array): Chunk {
    return { entries, fingerprints: this.#fingerprints, atMs: this.#atMs, madeByMs: this.#madeByMs };
  }
}
