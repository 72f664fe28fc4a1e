/**
 * The routes that list, a page at a time: a bucket's keys over the whole cluster, those keys with their values
 * (entries), and a range of one key's items in an ordered bucket. Another route returns previews of values.
 */
import {
  boundCursor,
  boundsProblem,
  cursorBehind,
  cursorBehindEntry,
  isRegister,
  keyProblem,
  notOrderedText,
} from "@kvorum/core";
import type { ItemPage, KeyPage, PageItem } from "@kvorum/core";
import type { RestContext, Exchange } from "../exchange.js";
import { order, SMALL } from "./key-work.js";
import { previewOrder } from "../console/overview-schemas.js";
import { answerCount, answerPage, optionsOf, reverseOf } from "./pages.js";
import { mergedFormOf, type MergedForm } from "../parameters.js";
import { bucketOf, checkedNames, durationOf, flag, keyNamesOf, pageOf, quorumsOf, timeoutOf } from "../parameters.js";
import { previewsOf } from "./previews.js";
import { ProblemError, UnconfirmedRefusal } from "../problem.js";
import type { Reach } from "../operation.js";
import { parameterOf } from "../target.js";
import type { Query, RawTarget, Target } from "../target.js";

const LIST_PATH = "/v1/kv/:bucket";

export function listed({ query }: RawTarget): Reach {
  return { keys: { prefix: parameterOf(query, "prefix") ?? "" } };
}

export function keys(exchange: Exchange, target: Target): void {
  const { api } = exchange;
  const bucket = bucketOf(target);
  const { query } = target;
  const form = mergedFormOf(query);
  if (flag(query, "values", false)) return entries(exchange, bucket, query, form);
  if (flag(query, "sizes", false)) return sizes(exchange, bucket, query);
  const isWanted = (): boolean => !exchange.request.socket.destroyed;
  const timeoutMs = timeoutOf(exchange, query);
  const withinMs = durationOf(query, "within", { least: 1, most: api.limits.requestTimeoutMaxMs, unless: timeoutMs });
  const page = {
    bucket,
    prefix: prefixOf(api, bucket, query),
    ...pageOf(api, query),
    items: flag(query, "items", false),
    isWanted,
    withinMs,
  };
  exchange.ask<KeyPage>(
    (reply) => api.node.listKeys(page, timeoutMs, reply),
    ({ keys, sorts, cursor }) => exchange.json(200, { keys, sorts, cursor }),
  );
}

function entries(exchange: Exchange, bucket: string, query: Query, form: MergedForm | undefined): void {
  const { api } = exchange;
  exchange.needs("read", bucket, LIST_PATH, { prefix: query.get("prefix") ?? "" });
  const { r, timeoutMs } = quorumsOf(exchange, query, bucket);
  const page = { bucket, prefix: prefixOf(api, bucket, query), r, ...pageOf(api, query) };
  const behind = ({ id, key, sort }: PageItem): string =>
    boundCursor(
      ["entries", bucket, page.prefix],
      cursorBehindEntry(api.primitives, bucket, { key, sort }, isRegister(id)),
    );
  exchange.ask<ItemPage>(
    (reply) => api.node.ranges.scan(page, optionsOf(exchange, timeoutMs), reply),
    (listed) => answerPage(exchange, bucket, "entries", listed, { form, query, cursorBehind: behind }),
  );
}

/** Lists each key, or each item of an ordered bucket, with the size of its stored state. */
function sizes(exchange: Exchange, bucket: string, query: Query): void {
  const { api } = exchange;
  exchange.needs("read", bucket, LIST_PATH, { prefix: query.get("prefix") ?? "" });
  const { r, timeoutMs } = quorumsOf(exchange, query, bucket);
  const page = { bucket, prefix: prefixOf(api, bucket, query), r, ...pageOf(api, query) };
  exchange.ask<ItemPage>(
    (reply) => api.node.ranges.scan(page, optionsOf(exchange, timeoutMs), reply),
    ({ items, cursor }) =>
      exchange.json(200, {
        keys: items.map(({ key }) => key),
        sorts: items[0]?.sort === undefined ? undefined : items.map(({ sort }) => sort),
        sizes: items.map(({ id, bytes }) => bytes - id.length),
        cursor,
      }),
  );
}

export function range(exchange: Exchange, target: Target): void {
  const { api } = exchange;
  const { query } = target;
  const form = mergedFormOf(query);
  const { bucket, key, sort } = keyNamesOf(api, target);
  if (sort === undefined) throw new UnconfirmedRefusal("bad-parameter", notOrderedText(bucket));
  const { r, timeoutMs } = quorumsOf(exchange, query, bucket);
  // An empty parameter counts as missing, because HTML forms send their empty fields too. An empty `end` would
  // otherwise match nothing, since no sort key is below it.
  const [prefix, start, end] = ["prefix", "start", "end"].map((name) => query.get(name) || undefined);
  const problem = boundsProblem([prefix, start, end]);
  if (problem !== undefined) throw new ProblemError("bad-parameter", problem);
  const bounds = { bucket, key, prefix, start, end, reverse: reverseOf(query), r };
  if (flag(query, "count", false))
    return answerCount(exchange, { query, timeoutMs }, (each, ...rest) =>
      api.node.ranges.range({ ...bounds, ...each }, ...rest),
    );
  const page = { ...bounds, ...pageOf(api, query) };
  const behind = (item: PageItem): string =>
    boundCursor(
      ["range", bucket, key, prefix ?? "", page.reverse],
      cursorBehind(Buffer.from(item.sort ?? ""), page.reverse),
    );
  exchange.ask<ItemPage>(
    (reply) => api.node.ranges.range(page, optionsOf(exchange, timeoutMs), reply),
    (listed) => answerPage(exchange, bucket, "items", listed, { form, query, cursorBehind: behind }),
  );
}

/**
 * Responds with the beginning and the size of each of several values. This read is a POST, because the names of many
 * keys do not fit into a URL.
 */
export function previews(exchange: Exchange, target: Target): void {
  const bucket = bucketOf(target);
  order(exchange, target, previewOrder, 4 * SMALL, (reader, asked) => {
    const names = asked.keys.map((key, at) => checkedNames(exchange.api, { bucket, key, sort: asked.sorts?.[at] }));
    return previewsOf(reader, names).then((found) => ({ previews: found }));
  });
}

function prefixOf({ node }: RestContext, bucket: string, query: Query): string {
  const prefix = query.get("prefix") ?? "";
  const problem = prefix === "" ? undefined : keyProblem(prefix, node.bucketConfig(bucket).ordered);
  if (problem !== undefined) throw new ProblemError("bad-parameter", `the prefix starts no key: as a key, ${problem}`);
  return prefix;
}
