/** The newest receipts of a partition, which lie in slots until they fill a page. */
import { Writer } from "../base/bytes.js";
import { noText } from "../base/no-text.js";
import type { RecordWrite, Storage, StorageError } from "../ports/storage.js";
import type { MadeBy } from "./pages.js";

/** Entries that are written as one record. */
export interface Chunk extends MadeBy {
  readonly entries: Uint8Array;
  readonly fingerprints: readonly number[];
}

/**
 * A chunk on its way to the disk. `write` is for the caller's batch, which must be applied at once, and {@link settle} must get that
 * batch's outcome. Every put makes one on each replica, so it is one object, without closures.
 */
export class Addition implements Chunk {
  readonly entries: Uint8Array;
  readonly fingerprints: readonly number[];
  readonly atMs: number;
  readonly madeByMs: number;

  /** `slots`: for a page, those that have the chunk until it is durable. Undefined for a slot. */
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

  /** Writes it in a batch of its own. */
  apply(storage: Storage): void {
    storage.apply({ records: [this.write] }, (error) => this.settle(error));
  }
}

export class OpenPage {
  /** On their way to the disk. A full disk may still refuse them. */
  readonly unflushed: Chunk[] = [];
  /** Rises with each chunk. */
  changes = 0;
  readonly #entries = new Writer(noText);
  #fingerprints: number[] = [];
  #slots: number[] = [];
  #atMs = 0;
  #madeByMs = -Infinity;

  constructor(readonly partition: number) {}

  /** Of the entries in slots. */
  get bytes(): number {
    return this.#entries.length;
  }

  /** Valid until the next change. */
  get chunks(): readonly Chunk[] {
    return this.bytes === 0 ? this.unflushed : [this.#asChunk(this.#entries.view()), ...this.unflushed];
  }

  mayHave(fingerprint: number): boolean {
    if (this.#fingerprints.includes(fingerprint)) return true;
    for (const { fingerprints } of this.unflushed) if (fingerprints.includes(fingerprint)) return true;
    return false;
  }

  /** The chunk is on disk, in these slots. */
  add({ entries, fingerprints, atMs, madeByMs }: Chunk, slots: readonly number[]): void {
    this.#entries.raw(entries);
    for (const fingerprint of fingerprints) this.#fingerprints.push(fingerprint);
    for (const slot of slots) this.#slots.push(slot);
    this.#atMs = Math.max(this.#atMs, atMs);
    this.#madeByMs = Math.max(this.#madeByMs, madeByMs);
  }

  /** Takes out all that lies in slots. */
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
