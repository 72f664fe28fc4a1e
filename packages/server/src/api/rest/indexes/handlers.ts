/**
 * A bucket's secondary indexes over HTTP: one route lists them, and another finds documents by one of them. These
 * routes only parse a query. Whether the index exists, and whether the query's values fit its fields, is checked by the
 * node.
 */
import {
  askerOf,
  keysToFind,
  rightsToFind,
  shownIndex,
  type FindQuery,
  type FoundPage,
  type IndexView,
} from "@kvorum/core";
import { whenHeard } from "../caught-up.js";
import type { Exchange } from "../exchange.js";
import { answerCount, answerPage, optionsOf, reverseOf } from "../keys/pages.js";
import { bucketOf, flag, mergedFormOf, pageOf, quorumsOf, timeoutOf } from "../parameters.js";
import { ProblemError } from "../problem.js";
import type { Reach } from "../operation.js";
import { decodeSegment, parameterOf, type Query, type RawTarget, type Target } from "../target.js";

const LIST_PATH = "/v1/indexes/:bucket";
const FIND_PATH = "/v1/indexes/:bucket/:index";
const EXAMPLES = { equal: '["open",3]', start: '"2027-01" or 10', end: '"2027-02" or 20' } as const;

export function searched({ query }: RawTarget): Reach {
  return { keys: keysToFind({ key: parameterOf(query, "key") || undefined }) };
}

export function list(exchange: Exchange, target: Target): void {
  const { node } = exchange.api;
  const bucket = bucketOf(target);
  const { query } = target;
  const showsProgress = flag(query, "progress", false);
  if (showsProgress) exchange.needs("token", bucket, LIST_PATH);
  const timeoutMs = timeoutOf(exchange, query);
  const answer = (): void =>
    exchange.ask<readonly IndexView[]>(
      (reply) => node.listIndexes({ bucket, withSample: showsProgress }, timeoutMs, reply),
      (views) => {
        const shown = views.map((view) => ({
          ...(showsProgress && view),
          ...shownIndex(view, askerOf(exchange.caller, bucket)),
        }));
        exchange.json(200, { indexes: shown });
      },
    );
  // This member may have missed the creation of an index. So it catches up with a majority before it reports that the
  // bucket has none (I520).
  if (node.bucketConfig(bucket).indexes !== undefined) answer();
  else whenHeard(exchange, (heard) => (heard.ok ? answer() : exchange.fail(heard.failure)));
}

export function find(exchange: Exchange, target: Target): void {
  const { api } = exchange;
  const bucket = bucketOf(target);
  const { query } = target;
  const form = mergedFormOf(query);
  const { r, timeoutMs } = quorumsOf(exchange, query, bucket);
  // An empty parameter counts as missing, because HTML forms send their empty fields too.
  const key = query.get("key") || undefined;
  const prefix = query.get("prefix") || undefined;
  for (const right of rightsToFind({ key })) exchange.needs(right, bucket, FIND_PATH, keysToFind({ key }));
  const search = {
    bucket,
    index: decodeSegment(target.path.at(-1) ?? "", "the index's name"),
    key,
    equal: jsonOf(query, "equal"),
    prefix,
    start: jsonOf(query, "start"),
    end: jsonOf(query, "end"),
    digits: `[${query.get("equal") || "[]"},${query.get("start") || "null"},${query.get("end") || "null"}]`,
    reverse: reverseOf(query),
    r,
  } as FindQuery;
  if (flag(query, "count", false))
    return answerCount(exchange, { query, timeoutMs }, (each, ...rest) =>
      api.node.find({ ...search, ...each }, ...rest),
    );
  const paged = { ...search, ...pageOf(api, query) };
  exchange.ask<FoundPage>(
    (reply) => api.node.find(paged, optionsOf(exchange, timeoutMs), reply),
    (page) =>
      answerPage(exchange, bucket, "entries", page, {
        form,
        query,
        cursorBehind: (_item, at) => page.items[at]?.cursor,
      }),
  );
}

function jsonOf(query: Query, name: keyof typeof EXAMPLES): unknown {
  const text = query.get(name) ?? "";
  try {
    return text === "" ? undefined : JSON.parse(text);
  } catch {
    const detail = `${name} is JSON, such as ${EXAMPLES[name]}: a string needs its double quotes, and all of it percent-encoding`;
    throw new ProblemError("bad-parameter", detail);
  }
}
