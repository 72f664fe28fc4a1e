/**
 * A table of pending requests by id, which finds the caller that waits for each reply.
 *
 * It is a ring buffer rather than a `Map`, because ids are used in ascending order and are released almost in order. V8
 * rebuilds a `Map` that is constantly filled and emptied every few dozen entries. Once promoted to the old generation,
 * the old copies keep about half of all requests in memory until the next full garbage collection, which costs a third
 * of a client's CPU time.
 */

const SLOTS_FIRST = 64;
const ID_END = 0xffff_ffff;

/** Whether the request `id` was made after the request `last`, which is 0 for none. Ids wrap around. */
export function isLaterRequest(id: number, last: number): boolean {
  return last === 0 || ((id - last) | 0) > 0;
}

/**
 * A table of pending requests by id, stored as a ring buffer. Ids count up to 2^32 - 1 and start again at 1. An id is
 * skipped if an older request still occupies its slot in the buffer.
 */
export class PendingRequests<T> {
  #waiters = emptySlots<T>(SLOTS_FIRST);
  #ids: number[] = new Array<number>(SLOTS_FIRST).fill(0);
  #lastId: number;
  #size = 0;

  /** The first request gets the id after `lastId`. */
  constructor(lastId = 0) {
    this.#lastId = lastId;
  }

  get size(): number {
    return this.#size;
  }

  /** Chooses the id for a new request: the next id whose slot in this table is free. */
  nextId(): number {
    if (this.#size * 2 > this.#ids.length) this.#grow();
    do this.#lastId = this.#lastId === ID_END ? 1 : this.#lastId + 1;
    while (this.#waiters[this.#slotOf(this.#lastId)] !== undefined);
    return this.#lastId;
  }

  /** Registers the waiter for a request. `id` must be the latest result of {@link PendingRequests.nextId}. */
  add(id: number, waiter: T): void {
    const slot = this.#slotOf(id);
    this.#ids[slot] = id;
    this.#waiters[slot] = waiter;
    this.#size++;
  }

  has(id: number): boolean {
    const slot = this.#slotOf(id);
    return this.#waiters[slot] !== undefined && this.#ids[slot] === id;
  }

  /** Removes and returns the waiter of a reply; undefined if there is no waiter any more. */
  take(id: number): T | undefined {
    const slot = this.#slotOf(id);
    const waiter = this.#waiters[slot];
    if (waiter === undefined || this.#ids[slot] !== id) return undefined;
    this.#waiters[slot] = undefined;
    this.#size--;
    return waiter;
  }

  /** All waiters for which `matches` holds, with their ids in ascending order. They remain registered. */
  matching(matches: (waiter: T) => boolean): (readonly [id: number, waiter: T])[] {
    const found: (readonly [number, T])[] = [];
    // Loop by index, because this runs several times a second and an iterator would allocate an entry for each slot.
    for (let slot = 0; slot < this.#ids.length; slot++) {
      const waiter = this.#waiters[slot];
      if (waiter !== undefined && matches(waiter)) found.push([this.#ids[slot] as number, waiter]);
    }
    return found.sort(([a], [b]) => a - b);
  }

  #slotOf(id: number): number {
    return id & (this.#ids.length - 1);
  }

  /**
   * Doubles the size of the ring buffer that holds the pending requests. A request's slot is given by the low bits of
   * its id, so requests that had different slots before have different ones afterwards.
   */
  #grow(): void {
    const waiters = this.#waiters;
    const ids = this.#ids;
    this.#waiters = emptySlots(ids.length * 2);
    this.#ids = new Array<number>(ids.length * 2).fill(0);
    for (const [slot, waiter] of waiters.entries()) {
      if (waiter === undefined) continue;
      const id = ids[slot] as number;
      this.#ids[this.#slotOf(id)] = id;
      this.#waiters[this.#slotOf(id)] = waiter;
    }
  }
}

function emptySlots<T>(count: number): (T | undefined)[] {
  return new Array<T | undefined>(count).fill(undefined);
}
