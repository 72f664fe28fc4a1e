/** Lets a task walk over many of this node's records or entries in short steps, so that requests are served meanwhile (I413). */
import { sleep, wait, type Task } from "../../base/task.js";
import { cutBehind, isEmpty, restOf, type Span } from "../../ordering/span.js";
import type { Clock } from "../../ports/clock.js";
import type { Scanned, Storage } from "../../ports/storage.js";
import { scanStep, STEP, type HashStep, type ScanPace, type Visited } from "./scan-step.js";

/** `for (let step; (step = yield* walk.next()); ) …` visits all steps. The pause after a step comes before the next. */
export interface Steps<Step> {
  /** Undefined at the end. */
  next(): Task<Step | undefined>;
  /** Ends the walk early, after the pause for its last step. */
  end(): Task;
}

export interface EntryStep {
  readonly entries: readonly Uint8Array[];
  /** The cut at which the next step begins. */
  readonly next: Uint8Array;
}

/** A store may answer within the call, and a walk of many small steps would then never let a request in. */
const STEPS_AT_ONCE = 64;
/** Reads of entries begin small, also after a skip, and grow while all that they find is wanted. */
const FIRST_ENTRIES = 8;

/** The walks of one job. They share their pauses, so a job may begin its next walk when one ends. */
export class Pacing {
  #records = 0;
  #steps = 0;

  constructor(
    private readonly clock: Pick<Clock, "after">,
    private readonly pace: ScanPace = STEP,
  ) {}

  /** A sleep, which also counts as a pause. */
  *rest(delayMs: number, what: string | undefined): Task {
    yield* sleep(this.clock, delayMs, what);
    this.#records = this.#steps = 0;
  }

  /** Walks over records, or over the store's index. `visit` is called during each step, with borrowed bytes. */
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
   * Walks forward over the order. Afterwards `isRead` is false if a part of it could not be read. `skip` gets a step's last entry,
   * and gives a cut behind it if the entries up to there are of no interest.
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

  /** `read` says with `count` how much work its step was. */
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
