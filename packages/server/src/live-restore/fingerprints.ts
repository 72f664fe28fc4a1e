/**
 * A hash table with a fingerprint of each key in a backup and of its values. The backup and the live bucket may list
 * their keys in different orders, so a comparison must hold one of them in memory. A JavaScript `Map` holds at most 16
 * million keys, so this table is a typed array, which needs 32 to 64 bytes for each key.
 */
import { createHash } from "node:crypto";
import type { ItemKey } from "@kvorum/client";
import type { ExportedVersion } from "../values/exported-versions.js";

/**
 * The result of comparing a key of the backup with the live bucket or table that is restored (the target): the target
 * lacks it, has other values, or has the same.
 */
export const standings = { missing: 1, different: 2, equal: 3 } as const;
export type Standing = (typeof standings)[keyof typeof standings];

/**
 * How many 32-bit words the hash of a key takes in a slot of the {@link Fingerprints} table. A slot has `WORDS` words:
 * that hash, the hash of the key's values from the offset `VALUES`, and at `STANDING` the result of comparing the key
 * with the live data ({@link standings}), which is 0 in a free slot.
 */
const KEY_WORDS = 3;
const VALUES = 3;
const STANDING = 5;
const WORDS = 6;
const LOAD_MAX = 0.75;

export class Fingerprints {
  size = 0;
  #slots = new Uint32Array(1_024 * WORDS);

  /** Adds a key of the backup. It counts as missing in the live bucket or table until `compare` finds it there. */
  add(key: ItemKey, versions: readonly ExportedVersion[]): void {
    if ((this.size + 1) * WORDS > LOAD_MAX * this.#slots.length) this.#grow();
    const hash = keyHash(key);
    const at = this.#find(hash);
    if (this.#slots[at + STANDING] === 0) this.size++;
    this.#slots.set([...hash, ...valuesHash(versions), standings.missing], at);
  }

  /**
   * Compares a key's versions in the live bucket or table with those in the backup, and records the result, by which
   * the restore later decides whether to write the key. Undefined if the backup lacks the key.
   */
  compare(key: ItemKey, versions: readonly ExportedVersion[]): Standing | undefined {
    const slots = this.#slots;
    const at = this.#find(keyHash(key));
    if (slots[at + STANDING] === 0) return undefined;
    const isEqual = valuesHash(versions).every((word, index) => word === slots[at + VALUES + index]);
    return (slots[at + STANDING] = isEqual ? standings.equal : standings.different);
  }

  standingOf(key: ItemKey): Standing | undefined {
    return (this.#slots[this.#find(keyHash(key)) + STANDING] as Standing | 0) || undefined;
  }

  /** Marks all keys of the backup as missing in the live bucket or table again, before a new comparison with it. */
  reset(): void {
    const slots = this.#slots;
    for (let at = STANDING; at < slots.length; at += WORDS) if (slots[at] !== 0) slots[at] = standings.missing;
  }

  /** The offset of the slot with this hash, or of the free slot where it belongs (linear probing). */
  #find(hash: ArrayLike<number>): number {
    const slots = this.#slots;
    for (let at = ((hash[0] as number) % (slots.length / WORDS)) * WORDS; ; at = (at + WORDS) % slots.length) {
      if (slots[at + STANDING] === 0) return at;
      if (slots[at] === hash[0] && slots[at + 1] === hash[1] && slots[at + 2] === hash[2]) return at;
    }
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Uint32Array(2 * old.length);
    for (let at = 0; at < old.length; at += WORDS) {
      const slot = old.subarray(at, at + WORDS);
      if (slot[STANDING] !== 0) this.#slots.set(slot, this.#find(slot));
    }
  }
}

function keyHash({ key, sort = "" }: ItemKey): number[] {
  return wordsOf([key, sort], KEY_WORDS);
}

/**
 * Hashes a key's values with their content types and expiries, to compare the backup's with the live ones. Timestamps,
 * writers and change records are left out, because a restore stores each value as a new write, and so they would
 * differ.
 */
function valuesHash(versions: readonly ExportedVersion[]): number[] {
  const parts = versions.map(({ value, encoding, contentType, expires }) => [value, encoding, contentType, expires]);
  return wordsOf(parts, STANDING - VALUES);
}

function wordsOf(parts: readonly unknown[], count: number): number[] {
  const digest = createHash("sha256").update(JSON.stringify(parts)).digest();
  return Array.from({ length: count }, (_, at) => digest.readUInt32LE(4 * at));
}
