/** The newest notices of one member about one bucket, in the order of their numbers, and the memory that such logs share. */
import type { Notice } from "../../wire/watch-messages.js";

export interface NamedNotice {
  readonly notice: Notice;
  /** See {@link nameOf}. */
  readonly name: string;
}

/** What an entry takes beside its id, by estimate. */
const ENTRY_BYTES = 320;
/** The share of its entries that the largest log loses when the memory is full. */
const DROPPED_SHARE = 1 / 8;

/** An id as a key of maps. */
export function nameOf(id: Uint8Array): string {
  return String.fromCharCode.apply(null, id as unknown as number[]);
}

/** Only the newest notice of each key counts, so a hot key takes one entry and pushes no other out. */
export class NoticeLog<T extends NamedNotice = NamedNotice> {
  /** With entries that a later one has replaced. */
  #entries: T[] = [];
  readonly #newest = new Map<string, T>();
  /** The log has all notices above `floor`, up to `head`. */
  floor = 0;
  head = 0;
  bytes = 0;
  /** Whether notices were dropped for room since the last {@link restart}. */
  hasOverflowed = false;

  constructor(readonly memory: LogMemory) {}

  /** Empties the log. It will have the notices above this number. */
  restart(number: number): void {
    this.#entries = [];
    this.#newest.clear();
    this.memory.add(this, -this.bytes);
    this.floor = this.head = number;
    this.hasOverflowed = false;
  }

  append(entry: T): void {
    const isNew = !this.#newest.has(entry.name);
    this.#newest.set(entry.name, entry);
    this.#entries.push(entry);
    this.head = entry.notice.number;
    if (isNew) this.memory.add(this, bytesOf(entry));
    else if (this.#entries.length > 2 * this.#newest.size) this.#compact();
  }

  newestOf(name: string): T | undefined {
    return this.#newest.get(name);
  }

  /** Visits the entries above a number until `visit` returns false. Returns the number up to which it has taken all. */
  visitAfter(number: number, visit: (entry: T) => boolean): number {
    const entries = this.#entries;
    let [low, high] = [0, entries.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((entries[middle] as T).notice.number <= number) low = middle + 1;
      else high = middle;
    }
    for (let at = low; at < entries.length; at++) {
      const entry = entries[at] as T;
      if (this.#newest.get(entry.name) === entry && !visit(entry)) return entry.notice.number - 1;
    }
    return Math.max(number, this.head);
  }

  /** Returns the bytes that became free. */
  dropOldest(): number {
    this.#compact();
    let freed = 0;
    for (const entry of this.#entries.splice(0, Math.ceil(this.#entries.length * DROPPED_SHARE))) {
      this.#newest.delete(entry.name);
      this.floor = entry.notice.number;
      freed += bytesOf(entry);
    }
    this.hasOverflowed = true;
    return freed;
  }

  #compact(): void {
    this.#entries = this.#entries.filter((entry) => this.#newest.get(entry.name) === entry);
  }
}

/** The largest log gives way, so that a busy bucket does not reset the watchers of a quiet one. */
export class LogMemory {
  readonly #logs = new Set<NoticeLog>();
  bytes = 0;

  constructor(readonly bytesMax: number) {}

  add(log: NoticeLog, bytes: number): void {
    log.bytes += bytes;
    this.bytes += bytes;
    if (log.bytes > 0) this.#logs.add(log);
    else this.#logs.delete(log);
    if (bytes === 0 || this.bytes <= this.bytesMax) return;
    const largest = [...this.#logs].reduce((a, b) => (a.bytes >= b.bytes ? a : b));
    this.add(largest, -largest.dropOldest());
  }
}

function bytesOf({ name }: NamedNotice): number {
  return ENTRY_BYTES + 3 * name.length;
}
