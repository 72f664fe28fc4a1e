/** Collects writes that LMDB commits in one transaction. They can be read before they are on disk. */
import type { StorageError } from "@kvorum/core";

export const PAGE_BYTES = 4096;

export interface KeyedWrite {
  readonly key: Buffer;
  /** The new value, or undefined to remove the key. */
  readonly value: Uint8Array | undefined;
}

/**
 * Collects the writes of several storage batches, which LMDB then commits in one transaction. Only the last write to
 * each key is committed, so a key that changes often is written once in each transaction.
 */
export class Group {
  readonly #writes = new Map<string, KeyedWrite>();
  readonly #callbacks: ((error: StorageError | undefined) => void)[] = [];

  get empty(): boolean {
    return this.#callbacks.length === 0;
  }

  /**
   * Estimates how much disk space LMDB needs to commit these writes: for each one its key and value, a leaf page, and
   * one more page for the branches above it. If a commit fails with a general I/O error, and less than this is free,
   * the disk is taken to be full.
   */
  get pageBytes(): number {
    let bytes = 0;
    for (const { key, value } of this.writes()) bytes += key.length + (value?.length ?? 0) + 2 * PAGE_BYTES;
    return bytes;
  }

  writes(): Iterable<KeyedWrite> {
    return this.#writes.values();
  }

  /** The writes in the order of their keys: LMDB is faster when neighbouring keys follow each other. */
  sortedWrites(): readonly KeyedWrite[] {
    return [...this.#writes.values()].sort((a, b) => a.key.compare(b.key));
  }

  put(key: Buffer, value: Uint8Array | undefined): void {
    this.#writes.set(textOf(key), { key, value });
  }

  onSettled(done: (error: StorageError | undefined) => void): void {
    this.#callbacks.push(done);
  }

  get(key: Buffer): KeyedWrite | undefined {
    return this.#writes.size === 0 ? undefined : this.#writes.get(textOf(key));
  }

  /** Reports the commit's result to all batches of the group, in the order in which they were applied. */
  settle(error: StorageError | undefined): void {
    for (const done of this.#callbacks) done(error);
  }
}

/**
 * The last write of each key with `from <= key < end`, sorted by key, which a scan merges with what LMDB has committed.
 * `groups` are sets of uncommitted writes, the oldest first.
 */
export function writesBetween(groups: readonly (Group | undefined)[], from: Buffer, end: Buffer): KeyedWrite[] {
  const latest = new Map<string, KeyedWrite>();
  for (const group of groups) {
    for (const write of group?.writes() ?? []) {
      if (write.key.compare(from) >= 0 && write.key.compare(end) < 0) latest.set(textOf(write.key), write);
    }
  }
  return [...latest.values()].sort((a, b) => a.key.compare(b.key));
}

/** The bytes as a string, one character for each: a `Map` finds equal strings, but not equal buffers. */
function textOf(key: Buffer): string {
  return key.toString("latin1");
}
