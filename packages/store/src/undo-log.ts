/**
 * The index entries that a commit group has replaced, so that the group can be undone. They are kept as words in one
 * typed array rather than as objects, because one is saved for every written record, and nearly every group succeeds.
 */
import { assert } from "@kvorum/core";
import type { Fact, KeyIndex, Name } from "./index/key-index.js";
import { ENTRY_WORDS } from "./index/entry-table.js";
import type { PartitionIndex } from "./index/partition-index.js";

/**
 * The 32-bit words of one undo step: a value of `codes`, the partition, the three words that identify the key, and the
 * key's previous index entry.
 */
const WORDS = 5 + ENTRY_WORDS;
const INITIAL_STEPS = 256;
/**
 * If an unusually large commit group has grown the array beyond this many steps, it is replaced by a small one
 * afterwards.
 */
const KEPT_STEPS_MAX = 16_384;

const codes = { wasAbsent: 0, wasThere: 1, other: 2 } as const;

/**
 * What is needed to undo a change other than to a single key: the drop of a partition, changes to the sorted index, or
 * a write of a fact.
 */
type Other =
  | { readonly kind: "table"; readonly partition: number; readonly before: PartitionIndex }
  | { readonly kind: "entries"; readonly undo: () => void }
  | { readonly kind: "fact"; readonly name: string; readonly before: Fact | undefined };

export class UndoLog {
  #words = new Uint32Array(INITIAL_STEPS * WORDS);
  #steps = 0;
  readonly #others: Other[] = [];

  /** Puts the entry at `from` into the index and remembers the previous one. */
  put(index: KeyIndex, partition: number, entry: Uint32Array, from: number): void {
    const at = this.#next();
    const words = this.#words;
    words[at + 1] = partition;
    words[at + 2] = entry[from] as number;
    words[at + 3] = entry[from + 1] as number;
    words[at + 4] = entry[from + 4] as number;
    words[at] = index.put(partition, entry, from, words, at + 5) ? codes.wasThere : codes.wasAbsent;
  }

  remove(index: KeyIndex, partition: number, name: Name): void {
    const at = this.#next();
    const words = this.#words;
    words[at + 1] = partition;
    words[at + 2] = name.high;
    words[at + 3] = name.low;
    words[at + 4] = name.fingerprint;
    words[at] = index.remove(partition, name, words, at + 5) ? codes.wasThere : codes.wasAbsent;
  }

  drop(index: KeyIndex, partition: number): void {
    const before = index.drop(partition);
    if (before !== undefined) this.#addOther({ kind: "table", partition, before });
  }

  setFact(index: KeyIndex, name: string, fact: Fact | undefined): void {
    this.#addOther({ kind: "fact", name, before: index.setFact(name, fact) });
  }

  /**
   * Remembers how to undo a batch's changes to the sorted index. `undo` is the function that `Order.apply` has
   * returned.
   */
  changedEntries(undo: () => void): void {
    this.#addOther({ kind: "entries", undo });
  }

  /** Undoes all changes, the last one first. */
  revert(index: KeyIndex): void {
    const words = this.#words;
    let other = this.#others.length;
    for (let step = this.#steps - 1; step >= 0; step--) {
      const at = step * WORDS;
      const partition = words[at + 1] as number;
      if (words[at] === codes.other) this.#revertOther(index, this.#others[--other] as Other);
      else if (words[at] === codes.wasThere) index.put(partition, words, at + 5);
      else index.remove(partition, nameIn(words, at));
    }
    assert(other === 0, "a group is undone completely");
  }

  /** Whether the group changed this key. */
  touches(partition: number, { high, low, fingerprint }: Name): boolean {
    if (this.#others.some((other) => other.kind === "table" && other.partition === partition)) return true;
    for (const at of this.#entriesOf(partition)) {
      const name = nameIn(this.#words, at);
      if (name.high === high && name.low === low && name.fingerprint === fingerprint) return true;
    }
    return false;
  }

  touchesFact(name: string): boolean {
    return this.#others.some((other) => other.kind === "fact" && other.name === name);
  }

  /** The keys of a partition that the group changed, without those of a dropped partition. */
  *namesOf(partition: number): Iterable<Name> {
    for (const at of this.#entriesOf(partition)) yield nameIn(this.#words, at);
  }

  reset(): void {
    this.#steps = 0;
    this.#others.length = 0;
    if (this.#words.length > KEPT_STEPS_MAX * WORDS) this.#words = new Uint32Array(INITIAL_STEPS * WORDS);
  }

  *#entriesOf(partition: number): Iterable<number> {
    for (let at = 0; at < this.#steps * WORDS; at += WORDS) {
      if (this.#words[at] !== codes.other && this.#words[at + 1] === partition) yield at;
    }
  }

  #addOther(other: Other): void {
    const at = this.#next();
    this.#words[at] = codes.other;
    this.#others.push(other);
  }

  #revertOther(index: KeyIndex, other: Other): void {
    if (other.kind === "fact") index.setFact(other.name, other.before);
    else if (other.kind === "entries") other.undo();
    else index.undrop(other.partition, other.before);
  }

  #next(): number {
    const at = this.#steps++ * WORDS;
    if (at + WORDS > this.#words.length) {
      const grown = new Uint32Array(this.#words.length * 2);
      grown.set(this.#words);
      this.#words = grown;
    }
    return at;
  }
}

function nameIn(words: Uint32Array, at: number): Name {
  return { high: words[at + 2] as number, low: words[at + 3] as number, fingerprint: words[at + 4] as number };
}
