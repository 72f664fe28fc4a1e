/**
 * Follows a query's route for one request, and finds the items that match. The coordinator filters, after a quorum has
 * agreed on each item: a replica may be stale, or have only one sibling of a merge that matches (I2910).
 */
import { compute } from "../../base/computation.js";
import { CLIENT_GONE, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { sleep, waitFor, type Task } from "../../base/task.js";
import { withReleases } from "../../merging/record/release-0.2.js";
import { indexKeyAt } from "../../ordering/index-positions.js";
import { cutBehind, isEmpty, restOf } from "../../ordering/span.js";
import { EXAMINE, type Examined, type Finding, type Wanted } from "../../queries/examine.js";
import { compareTexts } from "../../queries/values.js";
import { versionsOf } from "../../versions/key-state.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Releases } from "../membership/members/releases.js";
import type { Item } from "../ranges/item.js";
import type { Place } from "./cursors.js";
import type { Prepared } from "./prepare.js";
import type { Leg, Route } from "./route.js";
import { SpanReader, type Reading, type SpanReaderParts } from "./span-reader.js";

export type MatchesParts = SpanReaderParts & {
  readonly buckets: Pick<Buckets, "configOf">;
  readonly releases: Pick<Releases, "timeOfRelease02">;
};

/** A match. Its item shares its memory with a whole batch, so it must be copied to be kept. */
export interface Match extends Examined {
  readonly item: Item;
  /** The place just after it. */
  readonly behind: Place;
}

/** What a request does with the matches. */
export interface Collector {
  /** Undefined if all items match without being parsed, also those that are not JSON. */
  readonly wanted: Wanted | undefined;
  /** How many more matches it takes. */
  readonly room: () => number;
  readonly take: (match: Match) => void;
  /** After this many items, or at this time, the request ends with a cursor. */
  readonly examinedMax: number;
  readonly untilMs: number;
  /** Set if the collector passes on only some matches, and so decides which of them the client must check. */
  readonly choosesDoubtful?: boolean;
}

const BATCH_MAX = 1_000;
/** After this much parsing, other requests get their turn. */
const WORK_BETWEEN_PAUSES = 4 * limits.inlineWorkBytesMax;
const ANY_VALUE = ok({ isMatch: true });

export class Matches {
  examined = 0;
  /** The documents, as JSON, that the client must check against its model. */
  readonly doubtful: string[] = [];
  #doubtfulBytes = 0;
  #matched = 0;
  #work = 0;

  constructor(
    private readonly parts: MatchesParts,
    private readonly prepared: Prepared,
    private readonly route: Route,
    private readonly reading: Reading,
  ) {}

  get hasManyDoubts(): boolean {
    return this.#doubtfulBytes >= limits.pageBytesMax;
  }

  /** Returns where the next request must go on, or null if the route has ended. */
  *read(from: Place, collector: Collector): Task<Outcome<Place | null>> {
    const { legs } = this.route;
    let place = from;
    for (const [number, leg] of legs.entries()) {
      if (number < from.leg) continue;
      for (const whole of leg.spans) {
        const span = number === from.leg && from.cut !== undefined ? restOf(whole, from.cut) : whole;
        if (isEmpty(span)) continue;
        const reader = new SpanReader(this.parts, this.reading, leg, span);
        while (!reader.isDone) {
          if (place !== from && this.#isOver(collector)) return ok(place);
          const batch = yield* reader.next(this.#batchSize(collector));
          if (!batch.ok) return place !== from && this.#isOver(collector) ? ok(place) : batch;
          for (const { item, position } of batch.value) {
            if (place !== from && this.#isOver(collector)) return ok(place);
            place = { leg: number, cut: cutBehind(span, position) };
            if (!this.#isInScope(item)) continue;
            const outcome = yield* this.#examine(item, leg, collector);
            if (!outcome.ok) return outcome;
            if (outcome.value.isMatch && number > 0) this.#take({ ...outcome.value, item, behind: place }, collector);
          }
          place = { leg: number, cut: reader.cut };
          if (this.reading.hangup?.hasHappened === true) return CLIENT_GONE;
          // A batch from this node alone may arrive without any wait.
          if (!reader.isDone || leg.spans.length > 1) yield* sleep(this.parts.environment.clock, 0, undefined);
        }
      }
    }
    return ok(null);
  }

  #take(match: Match, collector: Collector): void {
    this.#matched++;
    collector.take(match);
  }

  #isOver({ room, examinedMax, untilMs }: Collector): boolean {
    const isLate = this.parts.environment.clock.monotonicMs() >= untilMs;
    return room() <= 0 || this.examined >= examinedMax || isLate || this.hasManyDoubts;
  }

  /** As many items as probably have the wanted matches, by the share of matches so far. A few more save a round trip. */
  #batchSize({ room, examinedMax }: Collector): number {
    const spare = this.examined > this.#matched ? Math.sqrt(room()) : 0;
    const needed = Math.ceil(((room() + spare) * (this.examined + 1)) / (this.#matched + 1));
    return Math.max(1, Math.min(needed, BATCH_MAX, examinedMax - this.examined));
  }

  /** A local index has all items of its collection, also those outside the query's sort keys. */
  #isInScope(item: Item): boolean {
    const { prefix = "", start, end } = this.prepared.scope.sorts;
    if (prefix === "" && start === undefined && end === undefined) return true;
    const { sort = "" } = item;
    return (
      sort.startsWith(prefix) &&
      compareTexts(sort, start ?? "") >= 0 &&
      (end === undefined || compareTexts(sort, end) < 0)
    );
  }

  *#examine(item: Item, leg: Leg, { wanted, choosesDoubtful }: Collector): Task<Outcome<Examined>> {
    const { environment, buckets, releases } = this.parts;
    this.examined++;
    if (wanted === undefined) return ANY_VALUE;
    const examination = {
      versions: withReleases(versionsOf(item.state), releases.timeOfRelease02),
      rules: buckets.configOf(item.id).merge ?? {},
      selection: this.prepared.selection,
      wanted,
      alternatives: leg.alternatives,
      entry: this.#entryOf(item, leg),
    };
    if ((this.#work += EXAMINE.weightOf(examination)) > WORK_BETWEEN_PAUSES) {
      this.#work = 0;
      yield* sleep(environment.clock, 0, undefined);
    }
    const outcome = yield* waitFor<Outcome<Examined>>("a worker", (done) =>
      compute(environment.primitives, EXAMINE, examination, done),
    );
    const { doubtful, isUnsure } = outcome.ok ? outcome.value : ({} as Partial<Examined>);
    if (doubtful !== undefined && (isUnsure === true || choosesDoubtful !== true)) {
      this.doubtful.push(doubtful);
      this.#doubtfulBytes += doubtful.length;
    }
    return outcome;
  }

  #entryOf({ position }: Item, { index, listed }: Leg): Finding["entry"] {
    if (index === undefined || listed === undefined) return undefined;
    const parts = indexKeyAt(this.parts.environment.primitives.text, position as Uint8Array);
    const spans = listed.map(({ from, to, reverse }) => ({ from, to, reverse }));
    return { shape: index.shape, spans, part: parts[index.shape.listed + (index.local === true ? 1 : 0)] as string };
  }
}
