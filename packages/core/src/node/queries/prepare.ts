/** Checks a query against its bucket, and works out which items it means and which indexes it may read. */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { isOrderedKind, type KeyKind } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { boundsProblem, bucketProblem, keyProblem, notOrderedText, SYSTEM_BUCKET } from "../../base/names.js";
import { quorumArgProblem } from "../../base/quorum-arg.js";
import { isJsonList, memberOf, plainJson, type Json } from "../../merging/values/json.js";
import { pointerOf } from "../../merging/values/paths.js";
import { indexFilterProblem, type IndexFilter } from "../../ordering/index-values.js";
import { needsIndex } from "../../queries/advice.js";
import { refuseMissedArrays } from "../../queries/arrays.js";
import { conditionAt } from "../../queries/filter.js";
import type { Names } from "../../queries/paths.js";
import { Planner } from "../../queries/plan.js";
import { kindOf, parsing, QueryProblem } from "../../queries/problem.js";
import { flagIn, parseQuery, textIn, type Order, type Query } from "../../queries/query.js";
import { selectionOf, selectionText, selectsAll, type Selection, type SelectionJson } from "../../queries/selection.js";
import type { QueryRequest } from "../api/queries.js";
import type { Bounds } from "../api/ranges.js";
import type { Environment } from "../environment.js";
import { namedIndex } from "../indexes/finds.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { ConfiguredIndex, ConfiguredIndexes } from "../order/configured-indexes.js";
import { unconfirmed } from "../plans/unconfirmed-refusals.js";

export interface PrepareParts {
  readonly environment: Environment;
  readonly buckets: Pick<Buckets, "config" | "kindOf">;
  readonly configuredIndexes: Pick<ConfiguredIndexes, "named">;
}

/** The items among which a query looks: those of a bucket, of a key prefix, or of a part of one collection. */
export interface Scope {
  readonly bucket: string;
  readonly kind: KeyKind;
  readonly key: string | undefined;
  readonly keyPrefix: string;
  readonly sorts: Bounds;
}

export interface Prepared {
  readonly request: QueryRequest;
  readonly query: Query;
  readonly scope: Scope;
  readonly selection: Selection;
  readonly selectionJson: SelectionJson;
  readonly order: Order | undefined;
  readonly planner: Planner;
  /** The indexes that the query may read. */
  readonly indexes: readonly ConfiguredIndex[];
  /** Whether the query may read all items of its scope, if no index serves it. */
  readonly mayScan: boolean;
  readonly limit: number | undefined;
  readonly cursor: string | undefined;
}

/** What the options beside an index's name mean as a filter and an order. */
interface Narrowed extends Pick<Prepared, "order" | "indexes"> {
  readonly where: Json | undefined;
}

export function prepare(parts: PrepareParts, request: QueryRequest): Outcome<Prepared> {
  const outcome = parsing(() => prepared(parts, request));
  return outcome.ok ? outcome.value : outcome;
}

function prepared(parts: PrepareParts, request: QueryRequest): Outcome<Prepared> {
  const { environment, buckets, configuredIndexes } = parts;
  const { bucket, key, r, w, action } = request;
  refuse(bucketProblem(bucket) ?? (key === undefined ? undefined : keyProblem(key, true)));
  refuse(r === undefined ? undefined : quorumArgProblem("r", r, environment.identity.replicas));
  refuse(w === undefined ? undefined : quorumArgProblem("w", w, environment.identity.replicas));
  if (bucket === SYSTEM_BUCKET) return fail("forbidden", `${bucket} belongs to the cluster itself`);
  const query = parseQuery(action, request.body);
  const kind = buckets.kindOf(bucket);
  if (key !== undefined && !isOrderedKind(kind)) return unconfirmed(fail("kind-fixed", notOrderedText(bucket)));
  const all = configuredIndexes.named(bucket);
  const name = textIn(query.given, "index");
  const narrowed = name === undefined ? ok(anyIndex(request, query, all)) : oneIndex(request, query, name, all);
  if (!narrowed.ok) return unconfirmed(narrowed);
  const { where, order } = narrowed.value;
  const words = query.search === undefined ? ok(undefined) : searchedPaths([narrowed.value.indexes, all]);
  if (!words.ok) return unconfirmed(words);
  const selectionJson = { where, search: query.search, words: words.value, model: memberOf(query.given, "model") };
  if (request.body.length > limits.queryBytesMax && selectionText(selectionJson).length > limits.queryBytesMax)
    refuse(`the filter has more than ${limits.queryBytesMax} bytes, which is the limit`);
  const selection = selectionOf(selectionJson);
  refuseMissedArrays(
    selection.filter,
    all.map(({ shape }) => shape),
    buckets.config(bucket).schema,
  );
  const scope = name === undefined ? scopeOf(request, query, kind) : { bucket, kind, key, keyPrefix: "", sorts: {} };
  const isWhole = key === undefined && scope.keyPrefix === "";
  // Without a filter or an order, every item that a scan reads is a result, so no index could do better.
  const needsNoIndex = selectsAll(selection) && (order === undefined || action === "count");
  return ok({
    request,
    query,
    scope,
    selection,
    selectionJson,
    order,
    planner: new Planner(selection, order, environment.primitives.text),
    indexes: narrowed.value.indexes.filter(
      ({ shape }) => shape.words === undefined || isSame(shape.words, words.value),
    ),
    mayScan: query.scan || (name === undefined && (!isWhole || needsNoIndex)),
    limit: limitOf(request, query),
    cursor: (textIn(query.given, "cursor") ?? request.cursor) || undefined,
  });
}

function refuse(problem: string | undefined): void {
  if (problem !== undefined) throw new QueryProblem(problem);
}

function limitOf({ limit: outer, action }: QueryRequest, { given }: Query): number | undefined {
  const limit = memberOf(given, "limit") ?? outer;
  const most = action === "find" ? limits.listLimitMax : Number.MAX_SAFE_INTEGER;
  if (limit === undefined || (Number.isInteger(limit) && (limit as number) >= 1 && (limit as number) <= most))
    return limit as number | undefined;
  throw new QueryProblem(`limit is 1-${most}, not ${typeof limit === "number" ? limit : kindOf(limit)}`);
}

function scopeOf({ bucket, key, prefix = "" }: QueryRequest, { given }: Query, kind: KeyKind): Scope {
  if (key === undefined) {
    refuse(prefix === "" ? undefined : keyProblem(prefix, isOrderedKind(kind)));
    return { bucket, kind, key, keyPrefix: prefix, sorts: {} };
  }
  const sorts = { prefix, start: textIn(given, "start"), end: textIn(given, "end") };
  refuse(boundsProblem([prefix, sorts.start, sorts.end]));
  return { bucket, kind, key, keyPrefix: "", sorts };
}

function anyIndex({ key, asker }: QueryRequest, query: Query, all: readonly ConfiguredIndex[]): Narrowed {
  const { given, where } = query;
  const misplaced = (key === undefined ? ["equal", "start", "end", "reverse"] : ["equal"]).find(
    (name) => name in given,
  );
  refuse(misplaced && `${misplaced} needs the name of an index; without one, use where and orderBy`);
  const bySortKey = "reverse" in given ? { fields: [], isDescending: flagIn(given, "reverse") } : undefined;
  // The entries of a global index are of all keys. So the cursors, the counts and the time of a query that reads it
  // would tell a grant of other keys than its own (I2913).
  const usable = all.filter(({ local = false }) => (key === undefined ? !local && asker?.isConfined !== true : local));
  return { where, order: query.order ?? bySortKey, indexes: usable };
}

function oneIndex(
  request: QueryRequest,
  query: Query,
  name: string,
  all: readonly ConfiguredIndex[],
): Outcome<Narrowed> {
  const { bucket, key, prefix, declared, asker } = request;
  if (key === undefined && asker?.isConfined === true)
    return fail("forbidden", "the grant does not cover this request: a global index has all keys of its bucket");
  const { equal = [], start, end } = query.given;
  const bounds = {
    ...(plainJson({ equal, ...(start !== undefined && { start }), ...(end !== undefined && { end }) }) as IndexFilter),
    prefix,
  };
  refuse(indexFilterProblem(bounds));
  const found = namedIndex({ bucket, key, index: name, declared, ...bounds }, all);
  if (!found.ok) return found;
  const { paths, words } = found.value.shape;
  if (words !== undefined && query.search === undefined) refuse(`the index ${name} has words: pass a search`);
  const values = isJsonList(equal) ? equal : [];
  const range = Object.entries({ $beginsWith: prefix, $gte: start, $lt: end }).filter(
    ([, bound]) => bound !== undefined,
  );
  const conditions = [
    ...values.map((value, at) => conditionAt(paths[at] as Names, { $eq: value })),
    ...(range.length === 0 ? [] : [conditionAt(paths[values.length] as Names, Object.fromEntries(range) as Json)]),
    ...(query.where === undefined ? [] : [query.where]),
  ];
  const isDescending = flagIn(query.given, "reverse");
  const own = { fields: paths.slice(values.length).map((names) => ({ names, isDescending })), isDescending };
  return ok({
    where: conditions.length === 0 ? undefined : { $and: conditions },
    order: query.order ?? (words === undefined ? own : undefined),
    indexes: [found.value],
  });
}

/** The paths that a search looks in: the `words` of the first of these lists of indexes that has any. */
function searchedPaths(lists: readonly (readonly ConfiguredIndex[])[]): Outcome<readonly Names[]> {
  const [first, ...others] =
    lists.map((all) => all.filter(({ words }) => words)).find(({ length }) => length > 0) ?? [];
  if (first === undefined)
    return needsIndex(
      "search needs an index that names the texts to search",
      [{ words: ["/subject", "/body"] }],
      "filter with where",
    );
  const other = others.find(({ shape }) => !isSame(shape.words, first.shape.words));
  if (other === undefined) return ok(first.shape.words as readonly Names[]);
  const example = `find(${JSON.stringify(first.name)}, { search })`;
  return fail(
    "bad-parameter",
    `the indexes ${first.name} and ${other.name} have different words: name one, as in ${example}`,
  );
}

function isSame(a: readonly Names[] | undefined, b: readonly Names[] | undefined): boolean {
  return JSON.stringify(a?.map(pointerOf).sort()) === JSON.stringify(b?.map(pointerOf).sort());
}
