/**
 * The partitions that this instance has merged from every other owner. For these, a key that this node does not have is
 * proven absent (I27). They are on disk, so that this is still true after a restart.
 */
import { Reader, Writer } from "../../base/bytes.js";
import type { Primitives } from "../../base/primitives.js";
import { seal, unseal } from "../../base/sealed.js";
import type { MetaWrite, ReadOutcome } from "../../ports/storage.js";

export const syncedMetaName = "whole";

export class SyncedPartitions {
  readonly #synced: Set<number>;
  /**
   * When release 0.2.0 restored a data directory from a backup, it had the node fetch all partitions from their other
   * owners again. This set has the partitions that were complete in that backup, and are not fetched again yet. The
   * node still has its consensus votes for them. Later releases read this set from such a directory, but never add to
   * it.
   */
  readonly #restored: Set<number>;

  constructor(synced: Iterable<number> = [], restored: Iterable<number> = []) {
    this.#synced = new Set(synced);
    this.#restored = new Set(restored);
  }

  /**
   * Decodes the stored set of partitions that this node has completely fetched from their other owners. If the record
   * is missing or damaged, the set is empty, so all partitions are fetched again.
   */
  static decode(primitives: Primitives, outcome: ReadOutcome): SyncedPartitions {
    const bytes = outcome.kind === "found" ? unseal(primitives, syncedMetaName, outcome.value) : undefined;
    if (bytes === undefined) return new SyncedPartitions();
    const reader = new Reader(primitives.text, bytes);
    const synced = partitionsIn(reader.blob());
    return new SyncedPartitions(synced, reader.remaining > 0 ? partitionsIn(reader.blob()) : []);
  }

  encode(primitives: Primitives, partitions: number): MetaWrite {
    const writer = new Writer(primitives.text);
    writer.blob(bitsOf(this.#synced, partitions));
    if (this.#restored.size > 0) writer.blob(bitsOf(this.#restored, partitions));
    return { name: syncedMetaName, value: seal(primitives, syncedMetaName, writer.take()) };
  }

  get size(): number {
    return this.#synced.size;
  }

  has(partition: number): boolean {
    return this.#synced.has(partition);
  }

  /** Whether this node still has all consensus votes that it has cast in the partition. */
  hasVotes(partition: number): boolean {
    return this.#synced.has(partition) || this.#restored.has(partition);
  }

  add(partition: number): void {
    this.#synced.add(partition);
    this.#restored.delete(partition);
  }

  /**
   * Records that this node may lack data of the partition, and so must fetch it from the other owners before it can
   * report a key as absent. Returns whether that is a change, which the caller must then store.
   */
  delete(partition: number): boolean {
    return this.#synced.delete(partition) || this.#restored.delete(partition);
  }
}

function bitsOf(set: ReadonlySet<number>, partitions: number): Uint8Array {
  const bits = new Uint8Array(Math.ceil(partitions / 8));
  for (const partition of set) bits[partition >> 3] = (bits[partition >> 3] as number) | (1 << (partition & 7));
  return bits;
}

function partitionsIn(bits: Uint8Array): number[] {
  const all = Array.from({ length: bits.length * 8 }, (_, partition) => partition);
  return all.filter((partition) => ((bits[partition >> 3] as number) >> (partition & 7)) & 1);
}
