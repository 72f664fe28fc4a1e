/** Walks over many of this node's records or entries in short steps, so that requests are served meanwhile (I413). */
import { cutBehind, isEmpty, restOf, type Span } from "../../ordering/span.js";
import type { Clock } from "../../ports/clock.js";
import type { Scanned, Storage } from "../../ports/storage.js";

/** A record, or its entry in the store's index. */
export interface Visited {
  readonly hash: bigint;
  readonly value?: Uint8Array;
}

export type Scan<T> = (visit: (each: T) => boolean, done: (result: Scanned) => void) => void;

export const STEP = { records: 1_024, bytes: 1024 * 1024 };

/** Visits the beginning of a scan. `next`: the hash at which the next step begins; undefined at the scan's end. */
export function scanStep<T extends Visited>(
  scan: Scan<T>,
  visit: (each: T) => void,
  done: (next: bigint | undefined, damage: Scanned) => void,
  most = STEP,
): void {
  let [records, bytes] = [0, 0];
  let [last, next]: (bigint | undefined)[] = [];
  const take = (each: T): boolean => {
    // Keys with one hash stay in one step.
    if ((++records > most.records || bytes > most.bytes) && each.hash !== last) next = each.hash;
    else visit(each);
    last = each.hash;
    bytes += each.value?.length ?? 0;
    return next === undefined;
  };
  scan(take, (damage) => done(next, damage));
}

export interface ScanPace {
  /** The size of a step. Entries count as records. */
  readonly records: number;
  readonly bytes: number;
  /** After each step that has found something. Without it, small steps follow each other at once. */
  readonly pauseMs?: number;
}

/** For the store's index, which lies in memory. */
export const INDEX_PACE: ScanPace = { records: 4_096, bytes: Infinity };

export interface HashWalk<T> {
  readonly from?: bigint;
  readonly scan: (from: bigint, visit: (each: T) => boolean, done: (result: Scanned) => void) => void;
  readonly visit: (each: T) => void;
  /** Ends each step. The walk waits for `goOn`, and ends early if that gets false. */
  readonly onStep?: (goOn: GoOn, step: HashStep) => void;
}

export interface HashStep {
  readonly from: bigint;
  /** Undefined in the last step. */
  readonly next: bigint | undefined;
  readonly damage: Scanned;
}

export interface EntryWalk {
  readonly span: Span;
  readonly range: Storage["range"];
  /** Given a step's last entry: a cut behind it, if the entries up to there are of no interest. */
  readonly skip?: (last: Uint8Array) => Uint8Array | undefined;
  /** `next`: the cut at which the next step begins. */
  readonly onStep: (goOn: GoOn, entries: readonly Uint8Array[], next: Uint8Array) => void;
}

type GoOn = (isWanted?: boolean) => void;

/** A store may call back before its call returns, so this also bounds the stack. */
const STEPS_AT_ONCE = 64;
/** Reads of entries begin small, also after a skip, and grow while all that they find is wanted. */
const FIRST_ENTRIES = 8;

/** The walks of one background job. They share their pauses, so a job may begin its next walk when one ends. */
export class PacedScan {
  #records = 0;
  #steps = 0;
  readonly #timers = new Set<() => void>();
  #isStopped = false;

  constructor(
    readonly clock: Pick<Clock, "after">,
    readonly pace: ScanPace = STEP,
  ) {}

  /** No further step begins, and no walk calls back. */
  stop(): void {
    this.#isStopped = true;
    for (const cancel of this.#timers) cancel();
  }

  /** A timer that ends with the job. */
  after(delayMs: number, run: () => void): void {
    if (this.#isStopped) return;
    const cancel = this.clock.after(delayMs, () => {
      this.#timers.delete(cancel);
      this.#records = this.#steps = 0;
      run();
    });
    this.#timers.add(cancel);
  }

  /** Walks over records, or over the store's index. */
  byHash<T extends Visited>(walk: HashWalk<T>, done: () => void, from = walk.from ?? 0n): void {
    if (this.#isStopped) return;
    const { records, bytes } = this.pace;
    let work = 0;
    const visit = (each: T): void => {
      work += Math.max(1, (records * (each.value?.length ?? 0)) / bytes);
      walk.visit(each);
    };
    const end = (next: bigint | undefined, damage: Scanned): void => {
      const goOn: GoOn = (isWanted = true) =>
        this.#pause(work, isWanted && next !== undefined ? () => this.byHash(walk, done, next) : done);
      if (walk.onStep === undefined) goOn();
      else if (!this.#isStopped) walk.onStep(goOn, { from, next, damage });
    };
    scanStep<T>((take, scanned) => walk.scan(from, take, scanned), visit, end, this.pace);
  }

  /** Walks forward over the order. `done` gets false if a part of it could not be read. */
  inOrder(walk: EntryWalk, done: (isRead: boolean) => void, span = walk.span, limit = FIRST_ENTRIES): void {
    if (this.#isStopped) return;
    if (isEmpty(span)) return done(true);
    walk.range(span, limit, (entries) => {
      if (this.#isStopped) return;
      if (entries === undefined) return done(false);
      const last = entries[limit - 1];
      const skipped = last && walk.skip?.(last);
      const next = last === undefined ? span.to : (skipped ?? cutBehind(span, last));
      const more = skipped === undefined ? Math.min(4 * limit, this.pace.records) : FIRST_ENTRIES;
      const goOn: GoOn = (isWanted = true) =>
        this.#pause(entries.length, () => this.inOrder(walk, done, restOf(span, isWanted ? next : span.to), more));
      walk.onStep(goOn, entries, next);
    });
  }

  #pause(records: number, run: () => void): void {
    const { pace } = this;
    this.#records += records;
    if (pace.pauseMs !== undefined && records > 0) this.after(pace.pauseMs, run);
    else if (this.#records >= pace.records || ++this.#steps >= STEPS_AT_ONCE) this.after(0, run);
    else if (!this.#isStopped) run();
  }
}
