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

/** A node hears of a change this long after it, so that a busy bucket's notices share messages. */
export const GATHER_MS = 4;
const PAGE = { noticesMax: 2_048, idBytesMax: 512 * 1024 };

/** As many notices as one reply may have. */
export class NoticePage {
  readonly notices: Notice[] = [];
  #idBytes = 0;

  /** Returns false if the page is full. */
  take(notice: Notice): boolean {
    if (this.notices.length === PAGE.noticesMax || this.#idBytes > PAGE.idBytesMax) return false;
    this.#idBytes += notice.id.length;
    this.notices.push(notice);
    return true;
  }
}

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

  constructor(
    readonly memory: LogMemory,
    readonly onDropped: (notice: Notice) => void,
  ) {}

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

  /** Like {@link append}, for entries in ascending order of which the first may lie below the head. */
  merge(entries: readonly T[]): void {
    const earlier = entries.filter(({ notice }) => notice.number <= this.head);
    const later = entries.slice(earlier.length);
    const known = this.#entries.length;
    let bytes = 0;
    for (const entry of earlier) {
      const newest = this.#newest.get(entry.name);
      if (newest !== undefined && newest.notice.number >= entry.notice.number) continue;
      if (newest === undefined) bytes += bytesOf(entry);
      this.#newest.set(entry.name, entry);
      this.#entries.push(entry);
    }
    if (this.#entries.length > known) this.#entries.sort((a, b) => a.notice.number - b.notice.number);
    this.memory.add(this, bytes);
    for (const entry of later) this.append(entry);
  }

  newestOf(name: string): T | undefined {
    return this.#newest.get(name);
  }

  /** Visits the entries above a number until `visit` returns false. Returns the number up to which it has taken all. */
  visitAfter(number: number, visit: (entry: T) => boolean): number {
    const entries = this.#entries;
    for (let at = this.#indexAbove(number); at < entries.length; at++) {
      const entry = entries[at] as T;
      if (this.#newest.get(entry.name) === entry && !visit(entry)) return entry.notice.number - 1;
    }
    return Math.max(number, this.head);
  }

  /** Visits the entries from `upTo` down to those above `after`. Returns the number for which `visit` returned false, or 0. */
  visitBack(upTo: number, after: number, visit: (entry: T) => boolean): number {
    const lowest = this.#indexAbove(after);
    for (let at = this.#indexAbove(upTo) - 1; at >= lowest; at--) {
      const entry = this.#entries[at] as T;
      if (this.#newest.get(entry.name) === entry && !visit(entry)) return entry.notice.number;
    }
    return 0;
  }

  /** Returns the bytes that became free. */
  dropOldest(): number {
    this.#compact();
    let freed = 0;
    for (const entry of this.#entries.splice(0, Math.ceil(this.#entries.length * DROPPED_SHARE))) {
      this.#newest.delete(entry.name);
      this.floor = entry.notice.number;
      freed += bytesOf(entry);
      this.onDropped(entry.notice);
    }
    this.hasOverflowed = true;
    return freed;
  }

  #indexAbove(number: number): number {
    let low = 0;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#entries[middle] as T).notice.number <= number) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #compact(): void {
    this.#entries = this.#entries.filter((entry) => this.#newest.get(entry.name) === entry);
  }
}

/** The largest log gives way, so that a busy bucket does not reset the watchers of a quiet one. */
export class LogMemory {
  readonly #logs = new Set<NoticeLog>();
  bytes = 0;

  /** `bytesMax` may change, if the logs share their room with something else. */
  constructor(readonly bytesMax: () => number) {}

  add(log: NoticeLog, bytes: number): void {
    log.bytes += bytes;
    this.bytes += bytes;
    if (log.bytes > 0) this.#logs.add(log);
    else this.#logs.delete(log);
    if (bytes === 0 || this.bytes <= this.bytesMax()) return;
    const largest = [...this.#logs].reduce((a, b) => (a.bytes >= b.bytes ? a : b));
    this.add(largest, -largest.dropOldest());
  }
}

function bytesOf({ name }: NamedNotice): number {
  return ENTRY_BYTES + 3 * name.length;
}
