/** The changes to the sorted index that are only in memory and in the log, and not yet in one of the index's files. */
import { SortedSet, wait, type EntryChanges } from "@kvorum/core";
import { emptyBlock, type Block } from "../format/run-block.js";
import { entryBytes } from "../space-budget.js";
import type { Source } from "./cursor.js";

const ENTRIES_AT_ONCE = { min: 16, max: 512 };

export class Memtable {
  /** The entries that were added, and below those that were removed. No entry is in both sets. */
  readonly #added = new SortedSet();
  readonly #removed = new SortedSet();

  /**
   * The total size of all changes that were applied. It is an upper bound for the file that this memtable will become.
   */
  changedBytes = 0;

  get memoryBytes(): number {
    return this.#added.memoryBytes + this.#removed.memoryBytes;
  }

  /** Applies a batch's changes, and returns the function that undoes them. Later changes must be undone first. */
  apply({ removed, added }: EntryChanges): () => void {
    const origins: (SortedSet | undefined)[] = [];
    this.changedBytes += entryBytes(removed) + entryBytes(added);
    for (const entry of removed) origins.push(move(entry, this.#added, this.#removed));
    for (const entry of added) origins.push(move(entry, this.#removed, this.#added));
    return () => {
      for (const entry of [...removed, ...added].reverse()) {
        this.#added.delete(entry);
        this.#removed.delete(entry);
        origins.pop()?.add(entry);
      }
    };
  }

  /**
   * Returns the added and the removed entries as sources for a cursor. `wanted` is about how many entries will be read.
   */
  sources(wanted: number): Source[] {
    return [this.#added, this.#removed]
      .filter(({ size }) => size > 0)
      .map((set): Source => {
        let most = Math.max(ENTRIES_AT_ONCE.min, wanted);
        return (span) => {
          const entries = set.take(span, Math.min(most, ENTRIES_AT_ONCE.max));
          most *= 2;
          if (span.reverse) entries.reverse();
          return wait((done) => done(entries.length === 0 ? "end" : blockOf(entries, set === this.#removed)));
        };
      });
  }
}

/** Moves an entry into the set `to`. Returns the set that contained it before, if any. */
function move(entry: Uint8Array, from: SortedSet, to: SortedSet): SortedSet | undefined {
  if (!to.add(entry)) return to;
  return from.size > 0 && from.delete(entry) ? from : undefined;
}

function blockOf(entries: readonly Uint8Array[], areRemovals: boolean): Block {
  const block = emptyBlock(
    entries.length,
    entries.reduce((sum, { length }) => sum + length, 0),
  );
  let at = 0;
  entries.forEach((entry, index) => {
    block.bytes.set(entry, at);
    block.starts[index + 1] = at += entry.length;
  });
  block.removals.fill(Number(areRemovals));
  return block;
}
