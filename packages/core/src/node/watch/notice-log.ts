/**
 * An in-memory log of one member's recent change notifications (*notices*) for one bucket, in the order of their
 * sequence numbers. This file also has the memory budget that such logs share.
 */
import type { Notice } from "../../wire/watch-messages.js";

export interface NamedNotice {
  readonly notice: Notice;
  /** The ID of the changed key as a string, for use in maps. See {@link nameOf}. */
  readonly name: string;
}

/** The estimated memory of one log entry, not counting its key's ID. */
const ENTRY_BYTES = 320;
/**
 * When the logs of change notifications have used up the memory budget that they share, the largest log drops this
 * fraction of its entries, the oldest first.
 */
const DROPPED_SHARE = 1 / 8;

/**
 * How long a member waits after a change before it notifies other nodes, so that the notifications of a busy bucket
 * share messages.
 */
export const GATHER_MS = 4;
const PAGE = { noticesMax: 2_048, idBytesMax: 512 * 1024 };

/** Collects the change notifications for one response, up to its limits on count and size. */
export class NoticePage {
  readonly notices: Notice[] = [];
  #idBytes = 0;

  /** Adds a notification. Returns false, without adding it, if the page is full. */
  take(notice: Notice): boolean {
    if (this.notices.length === PAGE.noticesMax || this.#idBytes > PAGE.idBytesMax) return false;
    this.#idBytes += notice.id.length;
    this.notices.push(notice);
    return true;
  }
}

/** Converts a key's binary ID into a string that can be the key of a `Map`. */
export function nameOf(id: Uint8Array): string {
  return String.fromCharCode.apply(null, id as unknown as number[]);
}

/**
 * A log of change notifications. It keeps only the newest one for each key, so a frequently written key takes one
 * entry, and does not push out the others.
 */
export class NoticeLog<T extends NamedNotice = NamedNotice> {
  /**
   * The change notifications, in the order of their sequence numbers. Only the newest for each key counts, but older
   * ones stay in this array until `#compact` removes them.
   */
  #entries: T[] = [];
  readonly #newest = new Map<string, T>();
  /**
   * The log has the newest change notification of every key that changed after this sequence number, up to and
   * including `head`.
   */
  floor = 0;
  /** The sequence number up to which the log has received its member's change notifications. */
  head = 0;
  bytes = 0;
  /** Whether notifications were dropped to save memory since the last {@link restart}. */
  hasOverflowed = false;

  constructor(
    readonly memory: LogMemory,
    readonly onDropped: (notice: Notice) => void,
  ) {}

  /** Empties the log. From now on it holds the notifications with sequence numbers above `number`. */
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

  /**
   * Adds entries, which must be in ascending order. Unlike with {@link append}, some may be older than the log's newest
   * entry.
   */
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

  /**
   * Visits the change notifications with sequence numbers above `number` in ascending order, until `visit` returns
   * false. A notification is skipped if its key has a newer one. Returns the sequence number up to which `visit` has
   * accepted all of them.
   */
  visitAfter(number: number, visit: (entry: T) => boolean): number {
    const entries = this.#entries;
    for (let at = this.#indexAbove(number); at < entries.length; at++) {
      const entry = entries[at] as T;
      if (this.#newest.get(entry.name) === entry && !visit(entry)) return entry.notice.number - 1;
    }
    return Math.max(number, this.head);
  }

  /**
   * Visits the change notifications whose sequence numbers are above `after` and at most `upTo`, the newest first,
   * until `visit` returns false. A notification is skipped if its key has a newer one. Returns the sequence number of
   * the notification for which `visit` returned false, or 0 if there was none.
   */
  visitBack(upTo: number, after: number, visit: (entry: T) => boolean): number {
    const lowest = this.#indexAbove(after);
    for (let at = this.#indexAbove(upTo) - 1; at >= lowest; at--) {
      const entry = this.#entries[at] as T;
      if (this.#newest.get(entry.name) === entry && !visit(entry)) return entry.notice.number;
    }
    return 0;
  }

  /** Drops the oldest entries to free memory, and returns the number of bytes freed. */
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

/**
 * The memory budget that several notification logs share. When it is exceeded, the largest log drops entries, so that a
 * busy bucket does not force the watchers of a quiet one to start over.
 */
export class LogMemory {
  readonly #logs = new Set<NoticeLog>();
  bytes = 0;

  /**
   * `bytesMax` returns how much memory all logs of change notifications that use this object may take together. It is a
   * function because the limit can change. A node has one budget for both its mirrors' logs and the registrations that
   * other nodes have at it, so the mirrors get less while there are many registrations.
   */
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
