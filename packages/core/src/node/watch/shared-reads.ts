/**
 * Lets the watchers on a node share their reads of changed keys. It caches each key's newest read for a short time, so
 * a change is read only once, although each of the key's owners reports it and many watchers ask for it.
 */
import { compareBytes } from "../../base/bytes.js";
import { ok } from "../../base/failure.js";
import { compareBallots } from "../../consensus/ballot.js";
import type { Got } from "../../wire/messages.js";
import type { KeyChange } from "../../wire/watch-messages.js";
import type { Reply } from "../api/api.js";
import type { WatchStats } from "../api/watch.js";
import type { Environment } from "../environment.js";
import type { KeyRead, KeyReader } from "./key-reader.js";
import type { Heard, Moments } from "./mirror.js";
import type { WatchedBucket } from "./watched-bucket.js";

export interface SharedRead extends Omit<KeyRead, "got"> {
  /**
   * The key's state as it is sent to watchers, or undefined if the key could not be read. If the previous read of the
   * key had the same result, this is the same object as in that read.
   */
  readonly change: KeyChange | undefined;
  /**
   * The watchers that have already been sent this state of the key, so that they do not get it again when another owner
   * reports the same change. Each watcher is identified by a unique number, which it got when this node began to serve
   * it.
   */
  readonly sentTo: Set<number>;
  /**
   * When the read began, by the logical clock `Moments`, whose numbers only tell what happened first on this node. The
   * read includes every change whose notification had arrived before then.
   */
  readonly beganAt: number;
  readonly endedAtMs: number;
}

/** One watcher's pending request to read a key. */
interface Wish {
  readonly notices: readonly Heard[];
  readonly since: number;
  readonly done: Reply<SharedRead>;
}

export interface SharedReadsOptions {
  readonly environment: Environment;
  readonly moments: Moments;
  readonly reader: Pick<KeyReader, "read">;
  readonly stats: WatchStats;
}

const READS_AT_ONCE = 32;
const KEPT = { ms: 10_000, keysMax: 4_096 };
/**
 * After reads of a key have failed for this long, the key counts as unreadable. That is far longer than it takes to
 * detect a dead owner, after which reads no longer wait for it.
 */
const UNREADABLE_AFTER_MS = 10_000;
const FAILURE_KEPT_MS = 60_000;

export class SharedReads {
  /** The cache: the newest read of each key, with the oldest entry first. */
  readonly #kept = new Map<string, SharedRead>();
  #keptBytes = 0;
  /** For each key that is being read or is queued for a read, the requests that wait for the result. */
  readonly #wishes = new Map<string, Wish[]>();
  readonly #queue = new Map<string, WatchedBucket>();
  /** The keys whose recent reads have all failed, with the times of the first and the last of those failures. */
  readonly #failing = new Map<string, { readonly firstMs: number; readonly lastMs: number }>();
  #running = 0;
  #isStarting = false;

  constructor(readonly options: SharedReadsOptions) {}

  get memoryBytes(): number {
    return this.#keptBytes;
  }

  /**
   * Reads a changed key for a watcher, or takes a cached read, such that the result reflects all the change
   * notifications in `notices`. `since` is the moment (see `Moments`) at which this node began to serve the watcher. A
   * read that began earlier is not used, because it may be older than what the watcher has already got from another
   * node.
   */
  read(watched: WatchedBucket, notices: readonly Heard[], since: number, done: Reply<SharedRead>): void {
    const { name } = notices[0] as Heard;
    const wish = { notices, since, done };
    const kept = this.#kept.get(name);
    if (kept !== undefined && fulfils(kept, wish)) return done(ok(kept));
    const wishes = this.#wishes.get(name);
    if (wishes !== undefined) return void wishes.push(wish);
    this.#wishes.set(name, [wish]);
    this.#queue.set(name, watched);
    this.#startReads();
  }

  /**
   * Whether reads of the key have been failing for a long time, although its owners are up. Its records may be damaged,
   * or the clocks may disagree on whether it has expired.
   */
  isUnreadable(name: string): boolean {
    const failing = this.#failing.get(name);
    return failing !== undefined && failing.lastMs - failing.firstMs >= UNREADABLE_AFTER_MS;
  }

  forgetOld(): void {
    const nowMs = this.options.environment.clock.monotonicMs();
    const bytesMax = this.options.environment.settings.watchReadsBytesMax;
    const oldMs = nowMs - KEPT.ms;
    for (const [name, { lastMs }] of this.#failing) if (lastMs < nowMs - FAILURE_KEPT_MS) this.#failing.delete(name);
    for (const [name, read] of this.#kept) {
      if (read.endedAtMs > oldMs && this.#kept.size <= KEPT.keysMax && this.#keptBytes <= bytesMax) return;
      this.#forget(name);
    }
  }

  /**
   * Starts queued reads, up to the limit on concurrent reads. A read may complete synchronously and call this method
   * again. That call returns at once and the running loop continues, so the stack does not grow.
   */
  #startReads(): void {
    if (this.#isStarting) return;
    this.#isStarting = true;
    for (const [name, watched] of this.#queue) {
      if (this.#running >= READS_AT_ONCE) break;
      this.#queue.delete(name);
      this.#run(name, watched);
    }
    this.#isStarting = false;
  }

  #run(name: string, watched: WatchedBucket): void {
    const { moments, reader, stats } = this.options;
    const wishes = this.#wishes.get(name) as Wish[];
    const heard = (wishes[0] as Wish).notices[0] as Heard;
    const named = [...watched.mirrors.values()].flatMap(({ log }) => log.newestOf(name) ?? []);
    const beganAt = moments.next();
    this.#running++;
    stats.reads++;
    reader.read(heard.notice.id, named, (outcome) => {
      this.#running--;
      if (outcome.ok) this.#failing.delete(name);
      else if (outcome.failure.code !== "overloaded") this.#noteFailure(name);
      const read = outcome.ok ? ok(this.#keep(heard, outcome.value, beganAt)) : outcome;
      const ended: Wish[] = [];
      const open: Wish[] = [];
      for (const wish of wishes) (!read.ok || fulfils(read.value, wish) ? ended : open).push(wish);
      if (open.length === 0) this.#wishes.delete(name);
      else {
        this.#wishes.set(name, open);
        this.#queue.set(name, watched);
      }
      for (const { done } of ended) done(read);
      this.#startReads();
    });
  }

  #noteFailure(name: string): void {
    const lastMs = this.options.environment.clock.monotonicMs();
    const firstMs = this.#failing.get(name)?.firstMs;
    if (firstMs !== undefined || this.#failing.size < KEPT.keysMax)
      this.#failing.set(name, { firstMs: firstMs ?? lastMs, lastMs });
  }

  #keep({ name, names: { key, sort } }: Heard, { got, ...rest }: KeyRead, beganAt: number): SharedRead {
    const last = this.#kept.get(name);
    const isRepeat = got !== undefined && last?.change !== undefined && isSame(last.change.got, got);
    const { change, sentTo } = isRepeat ? last : { change: got && { key, sort, got }, sentTo: new Set<number>() };
    const read = { ...rest, change, sentTo, beganAt, endedAtMs: this.options.environment.clock.monotonicMs() };
    this.#forget(name);
    this.#kept.set(name, read);
    this.#keptBytes += bytesOf(read);
    this.forgetOld();
    return read;
  }

  #forget(name: string): void {
    const read = this.#kept.get(name);
    if (read !== undefined) this.#keptBytes -= bytesOf(read);
    this.#kept.delete(name);
  }
}

export function bytesOf({ change }: SharedRead): number {
  return change?.got.body.length ?? 0;
}

/**
 * Whether an earlier read of a key is recent enough to be given to a watcher. The read must have begun after this node
 * began to serve that watcher (`since`). And for each of the watcher's change notifications for the key, the read must
 * either have begun after the notification arrived, or have found the very state that the notification reports.
 */
function fulfils(read: SharedRead, { notices, since }: Wish): boolean {
  return read.beganAt > since && notices.every((heard) => read.beganAt > heard.heardAt || shows(read, heard));
}

function shows({ change, digest, version, awaited }: SharedRead, { notice }: Heard): boolean {
  if (change === undefined || awaited !== undefined) return false;
  if (notice.version === undefined) return digest !== undefined && digest === notice.digest;
  return version === undefined ? notice.isDeleted === true : compareBallots(version, notice.version) === 0;
}

function isSame(a: Got, b: Got): boolean {
  return a.version === b.version && compareBytes(a.body, b.body) === 0;
}
