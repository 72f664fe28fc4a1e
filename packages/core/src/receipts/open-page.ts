/** The newest receipts of a partition, which lie in slots until they fill a page. */
import { Writer } from "../base/bytes.js";
import { noText } from "../base/no-text.js";
import type { MadeBy } from "./pages.js";

/** Entries that are written as one record. */
export interface Chunk extends MadeBy {
  readonly entries: Uint8Array;
  readonly fingerprints: readonly number[];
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
    [this.#fingerprints, this.#slots, this.#atMs, this.#madeByMs] = [[], [], 0, -Infinity];
    return taken;
  }

  #asChunk(entries: Uint8Array): Chunk {
    return { entries, fingerprints: this.#fingerprints, atMs: this.#atMs, madeByMs: this.#madeByMs };
  }
}
