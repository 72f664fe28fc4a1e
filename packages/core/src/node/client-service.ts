/**
 * Serves the client requests of the peer protocol other than reads and writes of single keys: lists, range queries,
 * finds, batches and bucket settings. Their parameters get the same checks as in the HTTP API.
 */
import { withSchemaDigits } from "./api/schema-setting.js";
import { unreachable } from "../base/assert.js";
import { fail, ok, type Outcome } from "../base/failure.js";
import { limits } from "../base/limits.js";
import { bucketProblem } from "../base/names.js";
import type { Requester } from "../base/requester.js";
import type { IndexFilter } from "../ordering/index-values.js";
import type { Link } from "../ports/network.js";
import type { ClientBucketSaid, ClientDeleteBucket, ClientRequest, ClientSetBucket } from "../wire/client-messages.js";
import type { ClientEntries, ClientRange, Message } from "../wire/messages.js";
import type { ClientQuery } from "../wire/query-messages.js";
import type { ClientFind } from "../wire/range-messages.js";
import { listConflictsIn } from "./access/bucket-meant.js";
import type { BucketConfig, BucketEdit, ConflictPage, KeyPage, NodeApi } from "./api/api.js";
import { bucketEditProblem, type EverySetting } from "./api/bucket-change.js";
import { shownIndex, type FindQuery, type FoundPage } from "./api/bucket-indexes.js";
import { summaryFields, type QueryPage } from "./api/queries.js";
import type { ItemPage } from "./api/ranges.js";
import type { RequestOptions } from "./api/request.js";

const NO_STATE = new Uint8Array();

type Reply = (outcome: Outcome<Message>) => void;

/**
 * Serves a client's request for a list, for a bucket's settings, or for a batch of puts. Calls `reply` once, with the
 * node's result or with the reason why the request is invalid. A listing of keys stops early if the client disconnects.
 */
export function serveClient(
  api: NodeApi,
  request: Exclude<ClientRequest, ClientSetBucket | ClientDeleteBucket>,
  timeoutMs: number,
  reply: Reply,
  link?: Pick<Link, "hangup">,
): void {
  const problem = problemOf(request);
  if (problem !== undefined) return reply(fail("bad-parameter", problem));
  const hangup = link?.hangup;
  const whileOpen = hangup && { isWanted: () => !hangup.hasHappened };
  switch (request.kind) {
    case "client-list": {
      const { bucket, prefix, limit, cursor } = request;
      const query = { bucket, prefix, limit, ...whileOpen, ...(cursor !== "" && { cursor }) };
      return api.listKeys(query, timeoutMs, answered(reply, keysListed));
    }
    case "client-states": {
      const { bucket, prefix, limit, cursor } = request;
      if (api.bucketConfig(bucket).ordered === true)
        return reply(fail("bad-parameter", `the bucket ${bucket} is ordered, and this list has no sort keys`));
      const query = { bucket, prefix, limit, withStates: true, ...whileOpen, ...(cursor !== "" && { cursor }) };
      return api.listKeys(query, timeoutMs, answered(reply, statesListed));
    }
    case "client-conflicts": {
      const { limit, cursor, deletes } = request;
      const query = { limit, ...(deletes && { deletes }), ...(cursor !== "" && { cursor }) };
      return listConflictsIn(api, request, query, timeoutMs, answered(reply, conflictsListed));
    }
    case "client-bucket":
      return api.readBucketConfig(request.bucket, timeoutMs, answered(reply, settingsSaid));
    case "client-puts":
      return api.putMany(request, timeoutMs, reply);
    default:
      unreachable(request);
  }
}

export function serveBucketChange(
  api: NodeApi,
  request: ClientSetBucket | ClientDeleteBucket,
  requester: Requester,
  reply: Reply,
): void {
  const { bucket } = request;
  const problem = problemOf(request);
  if (problem !== undefined) return reply(fail("bad-parameter", problem));
  const answer = answered(reply, settingsSaid);
  if (request.kind === "client-delete-bucket") return api.deleteBucket(bucket, answer, requester);
  const { r, w, conflicts, ttl } = request;
  const more = jsonObjectOf(request.more ?? "{}");
  if (more === undefined) return reply(fail("bad-parameter", "the further settings are no JSON object"));
  const change: BucketEdit = {
    ...more,
    ...(r !== undefined && { r }),
    ...(w !== undefined && { w }),
    ...(conflicts !== undefined && { conflicts }),
    ...(ttl !== undefined && { ttl }),
  };
  const wrong = bucketEditProblem(change, api.bucketConfig(bucket).n);
  if (wrong !== undefined) return reply(fail("bad-parameter", wrong));
  api.setBucketConfig(bucket, change, answer, requester);
}

/**
 * Serves a client's request for a page of values: a query of a secondary index (a find), a scan of a bucket
 * (`client-entries`), or a range query. The request's parameters are not validated here, because the node's `find`,
 * `scan` and `range` do that themselves.
 */
export function serveItems(
  api: NodeApi,
  request: ClientRange | ClientEntries | ClientFind,
  options: RequestOptions,
  reply: Reply,
): void {
  if (request.kind === "client-find") {
    const { bucket, index, key, reverse, limit, r, cursor } = request;
    const filter: (IndexFilter & Pick<FindQuery, "declared"> & { readonly digits?: unknown }) | undefined =
      jsonObjectOf(request.filter);
    if (filter === undefined) return reply(fail("bad-parameter", "the filter is no JSON object"));
    const { equal, prefix, start, end, declared } = filter;
    const query = { bucket, index, key, equal, prefix, start, end, reverse, limit, r, cursor: cursor || undefined };
    const digits = typeof filter.digits === "string" ? filter.digits : undefined;
    return api.find(
      { ...query, digits, declared },
      options,
      answered(reply, request.isCount === true ? countSaid : findSaid),
    );
  }
  if (request.kind === "client-entries") {
    const { bucket, prefix, limit, cursor } = request;
    return api.ranges.scan(
      { bucket, prefix, limit, cursor: cursor || undefined },
      options,
      answered(reply, entriesSaid),
    );
  }
  const { bucket, key, prefix, start, end, reverse, limit, r } = request;
  const query = { bucket, key, prefix, start, end, reverse, limit, r, cursor: request.cursor || undefined };
  api.ranges.range(query, options, answered(reply, request.isCount === true ? countSaid : rangeSaid));
}

/** Serves a query with a filter, a step of a bulk change, or the list of a bucket's indexes. */
export function serveQuery(api: NodeApi, request: ClientQuery, options: RequestOptions, reply: Reply): void {
  const { bucket, action, limit, asker } = request;
  if (action !== "indexes")
    return api.query({ ...request, limit: limit || undefined }, options, answered(reply, querySaid));
  const list = (): void =>
    api.listIndexes(
      { bucket },
      options.timeoutMs,
      answered(reply, (views) => {
        const indexes = JSON.stringify(views.map((view) => shownIndex(view, asker)));
        return querySaid({ items: [], summary: { indexes }, cursor: null });
      }),
    );
  // This member may have missed the creation of an index (I520).
  api.confirm(options.timeoutMs / 2, (heard) => (heard.ok ? list() : reply(heard)));
}

function querySaid(page: QueryPage): Message {
  const items = page.items.map(({ key, sort, got, cursor }) => ({ key, sort, got, cursor }));
  return { kind: "client-query-said", items, summary: `{${summaryFields(page.summary)}}`, cursor: page.cursor ?? "" };
}

function entriesSaid({ items, cursor }: ItemPage): Message {
  const entries = items.map(({ key, sort, got }) => ({ key, sort, got }));
  return { kind: "client-entries-said", entries, cursor: cursor ?? "" };
}

function countSaid({ items, cursor }: ItemPage): Message {
  return { kind: "client-counted", count: items.length, cursor: cursor ?? "" };
}

function findSaid(page: FoundPage): Message {
  const items = page.items.map(({ key, sort, got, cursor }) => ({ key, sort, got, cursor }));
  return { kind: "client-find-said", items, cursor: page.cursor ?? "" };
}

function rangeSaid({ items, cursor }: ItemPage): Message {
  return { kind: "client-range-said", items: items.map(({ sort = "", got }) => ({ sort, got })), cursor: cursor ?? "" };
}

function problemOf(request: ClientRequest): string | undefined {
  const isAnyBucket = request.kind === "client-conflicts" && request.bucket === "";
  const problem = isAnyBucket ? undefined : bucketProblem(request.bucket);
  if (problem !== undefined || !("limit" in request)) return problem;
  if (request.limit >= 1 && request.limit <= limits.listLimitMax) return undefined;
  return `a page has 1-${limits.listLimitMax} entries, not ${request.limit}`;
}

function answered<T>(reply: Reply, message: (value: T) => Message): (outcome: Outcome<T>) => void {
  return (outcome) => reply(outcome.ok ? ok(message(outcome.value)) : outcome);
}

function keysListed({ keys, cursor }: KeyPage): Message {
  return { kind: "client-listed", keys, cursor: cursor ?? "" };
}

function statesListed({ keys, states, cursor }: KeyPage): Message {
  const listed = keys.map((key, at) => ({ key, state: states?.[at] ?? NO_STATE }));
  return { kind: "client-states-said", keys: listed, cursor: cursor ?? "" };
}

function conflictsListed({ conflicts, cursor, total }: ConflictPage): Message {
  // A client in the same process gets this message unencoded, so it must have no further fields.
  const listed = conflicts.map(({ bucket, key, sort, siblings, since }) => {
    return { bucket, key, ...(sort !== undefined && { sort }), siblings, since };
  });
  return { kind: "client-conflicts-listed", conflicts: listed, cursor: cursor ?? "", total };
}

/** Builds the response that tells a client a bucket's settings. */
function settingsSaid(config: BucketConfig): ClientBucketSaid {
  const { n, r, w, conflicts, ttl, merge, changes, consistency, ordered, indexes = null, schema } = config;
  const more = { merge, changes, consistency, ordered, indexes, schema } satisfies Omit<
    EverySetting,
    "r" | "w" | "conflicts" | "ttl"
  >;
  return { kind: "client-bucket-said", n, r, w, conflicts, ttl, more: JSON.stringify(more) };
}

function jsonObjectOf(text: string): object | undefined {
  try {
    return text.startsWith("{") ? withSchemaDigits(JSON.parse(text) as object, text) : undefined;
  } catch {
    return undefined;
  }
}
