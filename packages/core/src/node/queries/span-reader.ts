/**
 * Reads the items of one span of a query's route, batch after batch, as pages of a range or of an index. With several
 * heads, it merges their pages, so that `$in` keeps an index's order.
 */
import { ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { all, waitFor, type Task } from "../../base/task.js";
import { compareIn, endOf, firstCut, isBeforeCut, isEmpty, type Span } from "../../ordering/span.js";
import type { Hangup } from "../../ports/hangup.js";
import { peerIdOf, type ItemPage } from "../api/ranges.js";
import type { Indexes } from "../indexes/indexes.js";
import type { Item } from "../ranges/item.js";
import { beginPage, type PageIntakeParts } from "../ranges/page-intake.js";
import type { PageRead } from "../ranges/page-read.js";
import { Walk, type WalkParts } from "../ranges/walk.js";
import type { QueryRequest } from "../api/queries.js";
import { under, type Leg } from "./route.js";

export type SpanReaderParts = PageIntakeParts & WalkParts & { readonly indexes: Pick<Indexes, "fill"> };

/** What all reads of one request share. */
export interface Reading extends Pick<QueryRequest, "bucket" | "key" | "r"> {
  /** As in `Route`. */
  readonly prefix: Uint8Array;
  readonly deadlineAtMs: number;
  readonly hangup: Hangup | undefined;
}

/** An item, and its position without the head. */
export interface Placed {
  readonly item: Item;
  readonly position: Uint8Array;
}

interface Stream {
  readonly head: Uint8Array;
  /** What has not been read yet. */
  rest: Span;
  /** Items that were read, but that must wait until the other streams have come as far. */
  waiting: Placed[];
}

/** Limits memory, because a page learns the size of its items only from the first of them. */
const PAGES_AT_ONCE = 4;

export class SpanReader {
  readonly #streams: readonly Stream[];

  constructor(
    private readonly parts: SpanReaderParts,
    private readonly reading: Reading,
    private readonly leg: Pick<Leg, "index" | "heads">,
    private readonly span: Span,
  ) {
    this.#streams = leg.heads.map((head) => ({ head, rest: under(head, span), waiting: [] }));
  }

  /** The boundary before which {@link next} has returned all items. */
  get cut(): Uint8Array {
    return this.#frontier() ?? endOf(this.span);
  }

  get isDone(): boolean {
    return this.#frontier() === undefined;
  }

  /** Returns about `count` further items in the span's order, or fewer, even none. */
  *next(count: number): Task<Outcome<Placed[]>> {
    const streams = this.#streams;
    const limit = Math.min(count, Math.ceil((2 * count) / streams.length));
    const hungry = streams.filter(({ rest, waiting }) => waiting.length === 0 && !isEmpty(rest));
    const outcomes = yield* all(
      hungry.map((stream) => this.#refill(stream, limit)),
      PAGES_AT_ONCE,
    );
    const failed = outcomes.find((outcome) => !outcome.ok);
    if (failed !== undefined) return failed;
    const frontier = this.#frontier();
    const ready = streams.flatMap(({ waiting }) => {
      const end = waiting.findIndex(({ position }) => !isBeforeCut(this.span, position, frontier));
      return waiting.splice(0, end < 0 ? waiting.length : end);
    });
    return ok(streams.length === 1 ? ready : ready.sort((a, b) => compareIn(this.span, a.position, b.position)));
  }

  #frontier(): Uint8Array | undefined {
    const open = this.#streams.filter(({ rest }) => !isEmpty(rest));
    return firstCut(
      this.span,
      open.map(({ head, rest }) => (rest.reverse ? rest.to : rest.from).subarray(head.length)),
    );
  }

  *#refill(stream: Stream, limit: number): Task<Outcome<undefined>> {
    const { parts } = this;
    const { bucket, key, r, prefix, deadlineAtMs, hangup } = this.reading;
    const { index } = this.leg;
    const { head, rest: span } = stream;
    const query = { bucket, limit, r, bytesMax: Math.ceil(limits.pageBytesMax / this.#streams.length) };
    const timeoutMs = Math.max(0, deadlineAtMs - parts.environment.clock.monotonicMs());
    let begun: PageRead | undefined;
    const run = (read: PageRead): void => {
      begun = read;
      if (index === undefined) new Walk(parts, read).run();
      else parts.indexes.fill(read, { ...query, index: peerIdOf(index.definition), key, equal: [] }, index.definition);
    };
    const page = yield* waitFor<Outcome<ItemPage>>("a page of items", (done) =>
      beginPage(parts, query, { timeoutMs, hangup }, done, {
        plan: () => ok({ prefix, head, span, after: undefined }),
        run,
      }),
    );
    if (!page.ok) return page;
    stream.rest = (begun as PageRead).span;
    stream.waiting = (page.value.items as Item[]).map((item) => ({
      item,
      position: (item.position as Uint8Array).subarray(head.length),
    }));
    return ok(undefined);
  }
}
