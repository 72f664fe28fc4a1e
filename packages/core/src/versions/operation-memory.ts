/**
 * Remembers recent writes of clients whose versions were replaced, so that a late retry is still recognised. Kept apart
 * from the keys' states, it costs the same however often a key is written.
 *
 * A ring buffer in typed arrays, indexed by operation id, which keeps the newest entries. It exists in memory only.
 * That is enough, because the current version of a key names the operations that it replaced, and other replicas
 * remember them too. A member that receives a partition also receives what its source remembers.
 */
import { stampMs, type Stamp } from "../base/hlc.js";
import { partitionOfHigh } from "../base/key-id.js";
import { limits } from "../base/limits.js";
import { ampleMemory } from "../base/memory-shares.js";
import type { KeyState } from "./key-state.js";
import { decodePast, endOfPast, PAST_BYTES_MAX, type PastOperation } from "./past-operation.js";

/** Layout of a slot: the key's hash, the length, the encoded operation. */
const LENGTH_AT = 8;
const BYTES_AT = 9;
const SLOT_BYTES = BYTES_AT + PAST_BYTES_MAX;
const SLOTS_FIRST = 1024;

/** How many operations fit into this memory. Each has two words in the index. */
export function operationSlotsIn(bytes: number): number {
  return Math.max(SLOTS_FIRST, 2 ** (31 - Math.clz32(bytes / (SLOT_BYTES + 8))));
}

export class OperationMemory {
  #slots = new Uint8Array(SLOTS_FIRST * SLOT_BYTES);
  #view = new DataView(this.#slots.buffer);
  /** By hash chain: the number of its newest operation; 0 for an empty chain. */
  #heads = new Uint32Array(SLOTS_FIRST);
  /** By slot: the number of the next older operation in the same chain. */
  #next = new Uint32Array(SLOTS_FIRST);
  /** Undefined just after the node's start, while other members may still bring states whose earlier writes it has missed. */
  #completeSince: Stamp | undefined;
  /** The number of the newest operation. Numbers count up to 2^32 - 1 and start again at 1. */
  #last = 0;

  /** `slotsMax`: a power of two, at least 1,024. */
  constructor(readonly slotsMax: number = operationSlotsIn(ampleMemory.operationsBytesMax)) {}

  get memoryBytes(): number {
    return this.#slots.length + this.#heads.byteLength + this.#next.byteLength;
  }

  /** From now on the node sees the versions of its keys come and go. A new stamp marks the moment also if its own clock is behind. */
  markComplete(now: Stamp): void {
    this.#completeSince = now;
  }

  /**
   * Whether a version with this stamp may name writes that the node has lost by its restart. The version that replaces
   * it must then name them too, or no member would recognise their duplicates. Old versions are left out, so that a
   * restart does not slow down the next write of every key.
   */
  mayHaveForgotten(stamp: Stamp): boolean {
    const since = this.#completeSince;
    return since === undefined || (stamp < since && stampMs(since) - stampMs(stamp) < limits.operationMemoryMs);
  }

  get #capacity(): number {
    return this.#next.length;
  }

  /** Adds the operations that a version of the key replaced, encoded by past-operation.ts. */
  remember(keyHash: bigint, replaced: Uint8Array): void {
    for (let at = 0; at < replaced.length;) {
      const end = endOfPast(replaced, at);
      if (!this.#has(keyHash, replaced, at, end)) this.#add(keyHash, replaced, at, end);
      at = end;
    }
  }

  /** Adds the operations that a state of the key names as replaced. */
  rememberFrom(keyHash: bigint, { siblings }: KeyState): void {
    for (const { replaced } of siblings) if (replaced !== undefined) this.remember(keyHash, replaced);
  }

  /** The remembered operations with this id on the key. */
  find(keyHash: bigint, id: Uint8Array): PastOperation[] {
    const found: PastOperation[] = [];
    for (let number = this.#newestOf(chainOf(id, 0)); number !== 0; number = this.#olderThan(number)) {
      const at = this.#slotOf(number) * SLOT_BYTES;
      if (!this.#isAt(at + BYTES_AT, id, 0, id.length) || this.#view.getBigUint64(at) !== keyHash) continue;
      const from = at + BYTES_AT;
      found.push(...decodePast(this.#slots.slice(from, from + (this.#slots[at + LENGTH_AT] as number))));
    }
    return found;
  }

  /** Whether {@link find} would return anything. */
  names(keyHash: bigint, id: Uint8Array): boolean {
    for (let number = this.#newestOf(chainOf(id, 0)); number !== 0; number = this.#olderThan(number)) {
      const at = this.#slotOf(number) * SLOT_BYTES;
      if (this.#isAt(at + BYTES_AT, id, 0, id.length) && this.#view.getBigUint64(at) === keyHash) return true;
    }
    return false;
  }

  /** The newest operations on keys of a partition, at most `most`, oldest first. Each is encoded for {@link remember}. */
  ofPartition(partition: number, partitions: number, most: number): { hash: bigint; past: Uint8Array }[] {
    const found: { hash: bigint; past: Uint8Array }[] = [];
    for (let age = 0; age < this.#capacity && found.length < most; age++) {
      const at = this.#slotOf(this.#last - age) * SLOT_BYTES;
      const length = this.#slots[at + LENGTH_AT] as number;
      if (length === 0) break;
      if (partitionOfHigh(this.#view.getUint32(at), partitions) !== partition) continue;
      found.push({ hash: this.#view.getBigUint64(at), past: this.#slots.slice(at + BYTES_AT, at + BYTES_AT + length) });
    }
    return found.toReversed();
  }

  #has(keyHash: bigint, bytes: Uint8Array, from: number, end: number): boolean {
    for (let number = this.#newestOf(chainOf(bytes, from)); number !== 0; number = this.#olderThan(number)) {
      const at = this.#slotOf(number) * SLOT_BYTES;
      if (this.#slots[at + LENGTH_AT] !== end - from || !this.#isAt(at + BYTES_AT, bytes, from, end)) continue;
      if (this.#view.getBigUint64(at) === keyHash) return true;
    }
    return false;
  }

  #add(keyHash: bigint, bytes: Uint8Array, from: number, end: number): void {
    if (this.#last === this.#capacity && this.#capacity < this.slotsMax) this.#grow();
    // 0 means "no operation".
    this.#last = (this.#last + 1) >>> 0 || 1;
    const slot = this.#slotOf(this.#last);
    const at = slot * SLOT_BYTES;
    this.#view.setBigUint64(at, keyHash);
    this.#slots[at + LENGTH_AT] = end - from;
    for (let i = from; i < end; i++) this.#slots[at + BYTES_AT + i - from] = bytes[i] as number;
    const chain = chainOf(bytes, from) & (this.#heads.length - 1);
    this.#next[slot] = this.#heads[chain] as number;
    this.#heads[chain] = this.#last;
  }

  /** The number of a chain's newest operation; 0 if none is left. */
  #newestOf(chain: number): number {
    const number = this.#heads[chain & (this.#heads.length - 1)] as number;
    return number !== 0 && this.#ageOf(number) < this.#capacity ? number : 0;
  }

  /**
   * The number of the next older operation in the same chain; 0 at its end. The oldest slots are overwritten first, so
   * a chain ends where its next link is not older.
   */
  #olderThan(number: number): number {
    const next = this.#next[this.#slotOf(number)] as number;
    const age = this.#ageOf(next);
    return next !== 0 && age > this.#ageOf(number) && age < this.#capacity ? next : 0;
  }

  /** How many operations were added since. */
  #ageOf(number: number): number {
    return (this.#last - number) >>> 0;
  }

  #isAt(at: number, bytes: Uint8Array, from: number, end: number): boolean {
    for (let i = from; i < end; i++) if (this.#slots[at + i - from] !== bytes[i]) return false;
    return true;
  }

  #slotOf(number: number): number {
    return number & (this.#capacity - 1);
  }

  /** Doubles the number of slots. Called only before any slot was overwritten, so all operations keep their numbers. */
  #grow(): void {
    const [slots, capacity] = [this.#slots, this.#capacity];
    this.#next = new Uint32Array(capacity * 2);
    this.#heads = new Uint32Array(capacity * 2);
    this.#slots = new Uint8Array(slots.length * 2);
    this.#view = new DataView(this.#slots.buffer);
    // Each operation keeps its slot, except the newest: its number had wrapped around to slot 0.
    this.#slots.set(slots);
    this.#slots.copyWithin(capacity * SLOT_BYTES, 0, SLOT_BYTES);
    for (let number = 1; number <= capacity; number++) {
      const slot = this.#slotOf(number);
      const chain = chainOf(this.#slots, slot * SLOT_BYTES + BYTES_AT) & (this.#heads.length - 1);
      this.#next[slot] = this.#heads[chain] as number;
      this.#heads[chain] = number;
    }
  }
}

/** Uses the id's last bytes: ids are random, or counted up from a random one. */
function chainOf(id: Uint8Array, from: number): number {
  const word = (at: number): number =>
    ((id[at] as number) << 24) |
    ((id[at + 1] as number) << 16) |
    ((id[at + 2] as number) << 8) |
    (id[at + 3] as number);
  return word(from + 12) ^ word(from + 8);
}
