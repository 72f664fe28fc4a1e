/**
 * A *topic* is a single number that identifies the keys which a watch covers.
 *
 * Every watch covers a prefix of the byte string "key, 0xff, sort key", and its topic combines the length and the hash
 * of that prefix. So a topic has a fixed size, however long its key is. If two prefixes collide, that only causes
 * needless notifications, because each watcher also compares the actual names.
 */
import { idOf, isItem, keyStartOf, slashOf } from "../../base/key-id.js";
import type { Primitives } from "../../base/primitives.js";
import type { WatchScope } from "../../wire/watch-messages.js";

const KEY_END = 0xff;
const HASHES = 2 ** 32;
/**
 * The parameters of the FNV-1a hash, which is used because it yields the hashes of all prefixes of a key in one pass.
 */
const FNV = { basis: 0x811c9dc5, prime: 0x01000193 };

function extended(hash: number, byte: number): number {
  return Math.imul(hash ^ byte, FNV.prime) >>> 0;
}

export function topicOf(primitives: Primitives, { bucket, key, prefix }: WatchScope): number {
  const id = key === "" ? idOf(primitives, bucket, prefix, "plain") : idOf(primitives, bucket, key, "ordered", prefix);
  const bytes = id.subarray(keyStartOf(id, slashOf(id)));
  return bytes.length * HASHES + bytes.reduce(extended, FNV.basis);
}

/**
 * A map keyed by *topics*, the numbers that stand for watched keys and key prefixes. It finds all its topics that
 * include a given key, in a time that does not depend on how many topics it has.
 */
export class TopicMap<T> {
  readonly #values = new Map<number, T>();
  /**
   * Each topic stands for a key prefix. For each length of such a prefix, this counts the topics in the map that have
   * that length, so that a lookup tries only the lengths that occur.
   */
  readonly #lengths = new Map<number, number>();

  get size(): number {
    return this.#values.size;
  }

  get(topic: number): T | undefined {
    return this.#values.get(topic);
  }

  set(topic: number, value: T): void {
    if (!this.#values.has(topic)) this.#count(topic, 1);
    this.#values.set(topic, value);
  }

  delete(topic: number): void {
    if (this.#values.delete(topic)) this.#count(topic, -1);
  }

  entries(): Iterable<[number, T]> {
    return this.#values;
  }

  /** The topics (watched keys and prefixes) in this map that include the key with this ID. */
  covering(id: Uint8Array): number[] {
    const topics: number[] = [];
    const start = keyStartOf(id, slashOf(id));
    const end = isItem(id) ? id.length : id.length + 1;
    let hash = FNV.basis;
    for (let at = start, lengthsLeft = this.#lengths.size; at <= end && lengthsLeft > 0; at++) {
      if (this.#lengths.has(at - start)) {
        lengthsLeft--;
        const topic = (at - start) * HASHES + hash;
        if (this.#values.has(topic)) topics.push(topic);
      }
      hash = extended(hash, id[at] ?? KEY_END);
    }
    return topics;
  }

  #count(topic: number, change: number): void {
    const length = Math.floor(topic / HASHES);
    const count = (this.#lengths.get(length) ?? 0) + change;
    if (count === 0) this.#lengths.delete(length);
    else this.#lengths.set(length, count);
  }
}
