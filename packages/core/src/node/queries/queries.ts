/**
 * Coordinates queries with a filter, on any node (decision 127). A request is checked (prepare.ts), planned
 * (index-choice.ts) and turned into spans (route.ts). Its items are then read as pages of ranges or indexes
 * (span-reader.ts), filtered (matches.ts), and returned (results.ts) or changed (bulk.ts).
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { isBulk } from "../../base/query-action.js";
import { run, type Task } from "../../base/task.js";
import { printJson } from "../../merging/values/json.js";
import { explanationOf, needsIndex, suggestionsFor } from "../../queries/advice.js";
import type { Reply } from "../api/api.js";
import type { QueryPage, QueryRequest } from "../api/queries.js";
import type { IndexReads } from "../api/ranges.js";
import type { RequestOptions } from "../api/request.js";
import type { OwnOrder } from "../order/own-order.js";
import { unconfirmed } from "../plans/unconfirmed-refusals.js";
import { BulkStep, type BulkParts } from "./bulk.js";
import { Cursors, indexesOfCursor } from "./cursors.js";
import { IndexChoice, planWith, type Chosen } from "./index-choice.js";
import { Matches, type MatchesParts } from "./matches.js";
import { prepare, type Prepared, type PrepareParts } from "./prepare.js";
import { countedPage, foundPage, sortedPage, type Running } from "./results.js";
import { routeOf } from "./route.js";

export type QueriesParts = MatchesParts &
  PrepareParts &
  BulkParts & { readonly indexes: Pick<IndexReads, "isReady">; readonly order: Pick<OwnOrder, "indexOf"> };

const FOREIGN_CURSOR =
  "the cursor is not one that this query gave: it is damaged, belongs to another query, or its index was removed; start again without it";

export class Queries {
  readonly #choice: IndexChoice;

  constructor(private readonly parts: QueriesParts) {
    this.#choice = new IndexChoice(parts.indexes, parts.order);
  }

  run(request: QueryRequest, options: RequestOptions, reply: Reply<QueryPage>): void {
    const { intake, held } = this.parts;
    const begin = (timeoutMs: number, answer: Reply<QueryPage>): void => {
      let heldBytes = 0;
      const hold = (bytes: number): void => {
        heldBytes += bytes;
        held.bytes += bytes;
      };
      run(this.#answer(request, { ...options, timeoutMs }, hold), (outcome) => {
        hold(-heldBytes);
        answer(outcome);
      });
    };
    intake.takeValues(options, reply, begin, bytesOf);
  }

  *#answer(request: QueryRequest, options: RequestOptions, hold: Running["hold"]): Task<Outcome<QueryPage>> {
    const { parts } = this;
    const beganMs = parts.environment.clock.monotonicMs();
    const timeAt = (share: number): number => beganMs + share * options.timeoutMs;
    const open = (prepared: Prepared) => this.#open(prepared, options, { timeAt, hold });
    const prepared = prepare(parts, request);
    if (!prepared.ok) return prepared;
    if (isBulk(request.action))
      return yield* BulkStep.run(parts, prepared.value, { ...options, deadlineAtMs: timeAt(1) }, open);
    if (request.action === "explain") return ok(yield* this.#explained(prepared.value, options.timeoutMs));
    const opened = yield* open(prepared.value);
    if (!opened.ok) return opened;
    const { order } = prepared.value;
    if (request.action === "count") return yield* countedPage(opened.value);
    return yield* order === undefined || opened.value.isOrdered
      ? foundPage(opened.value)
      : sortedPage(opened.value, order);
  }

  /** Plans the query, or finds the plan of its cursor again. */
  *#open(
    prepared: Prepared,
    { timeoutMs, hangup }: RequestOptions,
    { timeAt, hold }: Pick<Running, "timeAt" | "hold">,
  ): Task<Outcome<Running & { readonly plan: Chosen; readonly isOrdered: boolean }>> {
    const { parts } = this;
    const { primitives } = parts.environment;
    const { request, cursor, indexes, planner } = prepared;
    const plan =
      cursor === undefined
        ? yield* this.#choice.choose(prepared, timeoutMs)
        : planWith(prepared, indexesOfCursor(primitives, cursor, indexes));
    const cursors = new Cursors(primitives, prepared, plan);
    const start = cursors.startOf(cursor);
    // Both refusals may only mean that this node has not heard of an index yet (I520).
    if (start === undefined) return unconfirmed(fail("bad-parameter", FOREIGN_CURSOR));
    if (plan === undefined && !prepared.mayScan)
      return unconfirmed(
        needsIndex(
          "no index serves this query",
          suggestionsFor(planner, false),
          "pass scan: true to read the whole bucket",
        ),
      );
    const route = routeOf(primitives, prepared, plan);
    const { bucket, key, r } = request;
    const matches = new Matches(parts, prepared, route, {
      bucket,
      key,
      r,
      prefix: route.prefix,
      deadlineAtMs: timeAt(1),
      hangup,
    });
    return ok({
      prepared,
      plan,
      isOrdered: route.isOrdered,
      matches,
      cursors,
      start,
      states: parts.states,
      timeAt,
      hold,
    });
  }

  *#explained(prepared: Prepared, timeoutMs: number): Task<QueryPage> {
    const { planner, order, scope, query } = prepared;
    const plan = yield* this.#choice.choose(prepared, timeoutMs);
    const sortsInMemory = order !== undefined && !routeOf(this.parts.environment.primitives, prepared, plan).isOrdered;
    const explanation = explanationOf(planner, plan, {
      where: query.where,
      isLocal: scope.key !== undefined,
      sortsInMemory,
    });
    const summary = Object.fromEntries(Object.entries(explanation).map(([name, value]) => [name, printJson(value)]));
    return { items: [], summary, cursor: null };
  }
}

function bytesOf({ items, summary }: QueryPage): number {
  return (
    items.reduce((sum, { bytes }) => sum + bytes, 0) +
    Object.values(summary).reduce((sum, { length }) => sum + length, 0)
  );
}
