/**
 * The version vector of a state on the fast path (plain-state.ts). It has only a few lifetimes, each with a single
 * chain and therefore a single counter. Its arrays are reused for each vector that is read.
 */
import type { Writer } from "../../base/bytes.js";
import type { Cursor } from "./cursor.js";
import { COUNTER_MAX, type Lifetime } from "../actor.js";
import type { VersionVector } from "../version-vector.js";

/**
 * The most entries (lifetimes) that a version vector may have on the fast path. States with more take the general path.
 */
const LIFETIMES_MAX = 8;

export class PlainVector {
  /** The number of entries (lifetimes) in the vector. The arrays hold them in the order of the encoding. */
  size = 0;
  readonly #instances = new Float64Array(LIFETIMES_MAX);
  readonly #boots = new Float64Array(LIFETIMES_MAX);
  readonly #births = new Float64Array(LIFETIMES_MAX);
  readonly #counters = new Float64Array(LIFETIMES_MAX);

  /**
   * Reads an encoded version vector. Returns false if it is malformed, or too complex for the fast path: it has more
   * than `LIFETIMES_MAX` entries, or an entry with several chains.
   */
  read(cursor: Cursor): boolean {
    this.size = 0;
    const instances = cursor.uvarint();
    let previous = -1;
    for (let i = 0; i < instances; i++) {
      const instance = cursor.u48();
      const count = cursor.uvarint();
      if (instance <= previous || count < 1 || this.size + count > LIFETIMES_MAX) return false;
      previous = instance;
      for (let left = count; left > 0; left--) if (!this.#readLifetime(cursor, instance, left < count)) return false;
    }
    return cursor.at >= 0;
  }

  instanceAt(place: number): number {
    return this.#instances[place] as number;
  }

  bootAt(place: number): number {
    return this.#boots[place] as number;
  }

  birthAt(place: number): number {
    return this.#births[place] as number;
  }

  /** The counter of the vector's entry at this index. */
  counterAt(place: number): number {
    return this.#counters[place] as number;
  }

  /**
   * How many writes this vector has seen from the given lifetime of the key on the node `instance`, or 0 if it has no
   * entry for that lifetime.
   */
  eventsOf(instance: number, { boot, birth }: Lifetime): number {
    for (let i = 0; i < this.size; i++) if (this.#isLifetime(i, instance, boot, birth)) return this.counterAt(i);
    return 0;
  }

  /** Whether both vectors have seen exactly the same events. */
  equals({ lifetimes }: VersionVector): boolean {
    if (lifetimes.length !== this.size) return false;
    for (let i = 0; i < lifetimes.length; i++) {
      const { instance, boot, birth, runs } = lifetimes[i] as (typeof lifetimes)[number];
      const isOneChain = runs.length === 2 && runs[0] === 1;
      if (!isOneChain || runs[1] !== this.#counters[i] || !this.#isLifetime(i, instance, boot, birth)) return false;
    }
    return true;
  }

  /** Whether this vector covers every write in the given vector. */
  hasSeen({ lifetimes }: VersionVector): boolean {
    for (const lifetime of lifetimes) {
      const { instance, runs } = lifetime;
      const isOneChain = runs.length === 2 && runs[0] === 1;
      if (!isOneChain || this.eventsOf(instance, lifetime) < (runs[1] as number)) return false;
    }
    return true;
  }

  /** Whether this vector covers every write in `other`. */
  covers(other: PlainVector): boolean {
    let i = 0;
    for (let j = 0; j < other.size; j++) {
      while (i < this.size && this.#orderTo(i, other, j) < 0) i++;
      if (i === this.size || this.#orderTo(i, other, j) !== 0 || this.counterAt(i) < other.counterAt(j)) return false;
    }
    return true;
  }

  /** Whether `other` covers the latest write of this vector's entry at the index `place`. */
  isSeenAt(place: number, other: PlainVector): boolean {
    const lifetime = { boot: this.bootAt(place), birth: this.birthAt(place) };
    return other.eventsOf(this.instanceAt(place), lifetime) >= this.counterAt(place);
  }

  /**
   * The index of the vector's entry for the given instance and lifetime or, if there is none, the index at which it
   * would be inserted.
   */
  placeOf(instance: number, { boot, birth }: Lifetime): number {
    let place = 0;
    while (place < this.size && this.#orderOf(place, instance, boot, birth) < 0) place++;
    return place;
  }

  hasAt(place: number, instance: number, { boot, birth }: Lifetime): boolean {
    return place < this.size && this.#isLifetime(place, instance, boot, birth);
  }

  /** Whether the vector has its maximum number of entries, so that {@link writeNext} cannot add another lifetime. */
  get isFull(): boolean {
    return this.size === LIFETIMES_MAX;
  }

  /**
   * Encodes this vector with the counter of one lifetime increased by one. If the vector has no entry for that
   * lifetime, one is inserted with the counter 1. `place` is the entry's index, or the index at which to insert it.
   */
  writeNext(into: Writer, place: number, instance: number, lifetime: Lifetime): void {
    const isKnown = this.hasAt(place, instance, lifetime);
    const countAt = into.length;
    let instances = 0;
    let previous = -1;
    /** The encoded vector groups its entries by instance. This is the offset in `into` of the current group's count. */
    let lifetimesAt = 0;
    /** The number of entries (lifetimes) that were encoded so far for the instance that is being written. */
    let lifetimes = 0;
    const total = this.size + (isKnown ? 0 : 1);
    into.u8(0);
    for (let i = 0; i < total; i++) {
      const isNew = !isKnown && i === place;
      const from = !isKnown && i > place ? i - 1 : i;
      const by = isNew ? instance : this.instanceAt(from);
      if (by !== previous) {
        instances++;
        into.u48(by);
        lifetimesAt = into.length;
        into.u8(0);
        previous = by;
        lifetimes = 0;
      }
      into.patchU8(lifetimesAt, ++lifetimes);
      into.uvarint(isNew ? lifetime.boot : this.bootAt(from));
      into.uvarint(isNew ? lifetime.birth : this.birthAt(from));
      into.u8(1);
      into.u8(1);
      into.uvarint(isNew ? 1 : this.counterAt(from) + (i === place ? 1 : 0));
    }
    into.patchU8(countAt, instances);
  }

  #readLifetime(cursor: Cursor, instance: number, isLater: boolean): boolean {
    const at = this.size++;
    const boot = cursor.uvarint();
    const birth = cursor.uvarint();
    const isOneChain = cursor.uvarint() === 1 && cursor.uvarint() === 1;
    const counter = cursor.uvarint();
    this.#instances[at] = instance;
    this.#boots[at] = boot;
    this.#births[at] = birth;
    this.#counters[at] = counter;
    const isInOrder = !isLater || this.#orderOf(at - 1, instance, boot, birth) < 0;
    const isInRange = boot <= COUNTER_MAX && birth <= COUNTER_MAX && counter <= COUNTER_MAX && counter > 0;
    return cursor.at >= 0 && isOneChain && isInOrder && isInRange;
  }

  #isLifetime(place: number, instance: number, boot: number, birth: number): boolean {
    return this.#births[place] === birth && this.#boots[place] === boot && this.#instances[place] === instance;
  }

  #orderTo(place: number, other: PlainVector, at: number): number {
    return this.#orderOf(place, other.instanceAt(at), other.bootAt(at), other.birthAt(at));
  }

  #orderOf(place: number, instance: number, boot: number, birth: number): number {
    return this.instanceAt(place) - instance || this.bootAt(place) - boot || this.birthAt(place) - birth;
  }
}
