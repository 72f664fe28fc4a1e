/**
 * Lets a task walk over many of this node's records or entries in short steps, so that requests are served meanwhile
 * (I413).
 */
import { sleep, wait, type Task } from "../../base/task.js";
import { cutBehind, isEmpty, restOf, type Span } from "../../ordering/span.js";
import type { Clock } from "../../ports/clock.js";
import type { Scanned, Storage } from "../../ports/storage.js";
import { scanStep, STEP, type HashStep, type ScanPace, type Visited } from "./scan-step.js";

/**
 * A scan in steps, used as `for (let step; (step = yield* walk.next()); ) …`. Each call of `next` first takes the pause
 * that is due after the previous step.
 */
export interface Steps<Step> {
  /**
   * A background job scans this node's records or index entries in *steps*, each of which reads a limited number of
   * them. This runs the next step, and returns its result. Returns undefined when the scan is finished.
   */
  next(): Task<Step | undefined>;
  /**
   * Call this to stop a background scan of records or index entries before it is finished. It takes the pause that is
   * due for the last batch that was read, so that requests are served before the job begins further work.
   */
  end(): Task;
}

export interface EntryStep {
  readonly entries: readonly Uint8Array[];
  /** The position in the sorted index at which the next step begins. */
  readonly next: Uint8Array;
}

/**
 * The most steps that a scan takes without yielding to the event loop. A store may respond synchronously, and a scan
 * with many small steps would otherwise block all requests.
 */
const STEPS_AT_ONCE = 64;
/**
 * How many entries of the sorted index a scan reads in its first step, and after it has skipped ahead. Each further
 * step reads more.
 */
const FIRST_ENTRIES = 8;

/**
 * Runs the scans of one background job in steps with pauses. The work since the last pause is counted across all scans,
 * so the job can begin one scan directly after another without blocking requests.
 */
export class Pacing {
  #records = 0;
  #steps = 0;

  constructor(
    private readonly clock: Pick<Clock, "after">,
    private readonly pace: ScanPace = STEP,
  ) {}

  /**
   * Pauses the background job that owns this object for `delayMs`, and resets the counts of the records and steps that
   * its scans have read since their last pause. `what` tells operators what the job is waiting for.
   */
  *rest(delayMs: number, what: string | undefined): Task {
    yield* sleep(this.clock, delayMs, what);
    this.#records = this.#steps = 0;
  }

  /**
   * Scans records, or the store's index, in the order of their hashes. `visit` is called for each one, and must copy
   * any bytes that it wants to keep.
   */
  byHash<T extends Visited>(
    scan: (from: bigint, visit: (each: T) => boolean, done: (result: Scanned) => void) => void,
    visit: (each: T) => void,
    start = 0n,
  ): Steps<HashStep> {
    const { pace } = this;
    let next: bigint | undefined = start;
    return this.#stepsOf(function* (count) {
      const from = next;
      if (from === undefined) return undefined;
      let work = 0;
      const take = (each: T): void => {
        work += Math.max(1, (pace.records * (each.value?.length ?? 0)) / pace.bytes);
        visit(each);
      };
      const step = yield* wait<HashStep>((done) =>
        scanStep<T>(
          (each, scanned) => scan(from, each, scanned),
          take,
          (after, damage) => done({ from, next: after, damage }),
          pace,
        ),
      );
      next = step.next;
      count(work);
      return step;
    });
  }

  /**
   * Scans a range of the sorted index in ascending order, in *steps* that each read a limited number of entries.
   * Afterwards, `isRead` is false if a part of the range could not be read. `skip` gets the last entry of each step,
   * and may return a later position at which to continue, if the entries before that position are of no interest.
   */
  inOrder(
    whole: Span,
    range: Storage["range"],
    skip?: (last: Uint8Array) => Uint8Array | undefined,
  ): Steps<EntryStep> & { readonly isRead: boolean } {
    const { pace } = this;
    let span = whole;
    let limit = FIRST_ENTRIES;
    const state = { isRead: true };
    const steps = this.#stepsOf(function* (count) {
      if (isEmpty(span)) return undefined;
      const entries = yield* wait<readonly Uint8Array[] | undefined>((done) => range(span, limit, done));
      state.isRead = entries !== undefined;
      if (entries === undefined) return undefined;
      const last = entries[limit - 1];
      const skipped = last && skip?.(last);
      const next = last === undefined ? span.to : (skipped ?? cutBehind(span, last));
      limit = skipped === undefined ? Math.min(4 * limit, pace.records) : FIRST_ENTRIES;
      span = restOf(span, next);
      count(entries.length);
      return { entries, next };
    });
    return Object.assign(state, steps);
  }

  /**
   * Builds a background scan from `read`, which reads the next batch of records or index entries (one *step*), and
   * reports their number by calling `count`. Between two steps, the scan pauses if it has done enough work since its
   * last pause, so that requests are served.
   */
  #stepsOf<Step>(read: (count: (records: number) => void) => Task<Step | undefined>): Steps<Step> {
    let work: number | undefined;
    const end = (): Task => {
      const records = work;
      work = undefined;
      return this.#pause(records);
    };
    return {
      end,
      *next() {
        yield* end();
        return yield* read((records) => (work = records));
      },
    };
  }

  *#pause(records: number | undefined): Task {
    if (records === undefined) return;
    const { pace } = this;
    this.#records += records;
    if (pace.pauseMs !== undefined && records > 0) yield* this.rest(pace.pauseMs, "the next step of its scan");
    else if (this.#records >= pace.records || ++this.#steps >= STEPS_AT_ONCE)
      yield* this.rest(0, "the next step of its scan");
  }
}
