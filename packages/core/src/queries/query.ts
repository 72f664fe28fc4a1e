/** Parses and validates the JSON of a query. Clients and the HTTP API all send this one form (decision 127). */
import { closest } from "../base/closest.js";
import { syntaxErrorSuffix } from "../base/json-syntax.js";
import { sharedLimits } from "../base/limits.js";
import { quote } from "../base/names.js";
import { isBulk, type QueryAction } from "../base/query-action.js";
import { isJsonList, isJsonObject, memberOf, parseJson, type Json, type JsonObject } from "../merging/values/json.js";
import { modelOf, type Model } from "./model.js";
import { namesOfPath, type Names } from "./paths.js";
import { kindOf, QueryProblem } from "./problem.js";

/** A path of a query, as it was written and as its names. */
export interface Field {
  readonly path: string;
  readonly names: Names;
}

export interface Order {
  readonly fields: readonly { readonly names: Names; readonly isDescending: boolean }[];
  /** The direction of the keys, which break ties. It is that of the last field, as in an index that is read backward. */
  readonly isDescending: boolean;
}

export interface Query {
  /** All fields of the request, for those that only one action has. */
  readonly given: JsonObject;
  readonly where: Json | undefined;
  /** Undefined if it is blank, as an empty search box is. */
  readonly search: string | undefined;
  readonly order: Order | undefined;
  readonly fields: readonly Field[] | undefined;
  readonly groupBy: readonly Field[] | undefined;
  readonly sum: readonly Field[] | undefined;
  readonly scan: boolean;
  readonly model: Model;
}

const SELECTING = ["where", "search", "scan", "model", "limit", "cursor"];
const LISTING = [...SELECTING, "orderBy", "reverse", "index", "equal", "start", "end"];
const CHANGING = [...SELECTING, "all", "dryRun", "idempotencyKey", "runId", "run", "items"];
const KNOWN: Readonly<Record<QueryAction, readonly string[]>> = {
  find: [...LISTING, "fields"],
  count: [...LISTING, "groupBy", "sum"],
  explain: [...LISTING, "fields", "groupBy", "sum"],
  patch: [...CHANGING, "patch", "mergePatch"],
  delete: [...CHANGING, "purge"],
  indexes: [],
};

/** The longest JSON that a request may have. That of a bulk change also has a patch, and may name many items. */
export function requestBytesMax(action: QueryAction): number {
  return isBulk(action) ? 16 * sharedLimits.queryBytesMax : sharedLimits.queryBytesMax;
}

/** @throws QueryProblem */
export function parseQuery(action: QueryAction, text: string): Query {
  if (text.length > requestBytesMax(action))
    throw new QueryProblem(`the query has more than ${requestBytesMax(action)} bytes, which is the limit`);
  const parsed = parseJson(text.trim() === "" ? "{}" : text);
  if (!parsed.ok) throw new QueryProblem(`the query ${parsed.reason}${syntaxErrorSuffix(text)}`);
  const given = parsed.value;
  if (!isJsonObject(given))
    throw new QueryProblem(`a query is an object such as {"where":{"status":"open"}}, not ${kindOf(given)}`);
  refuseUnknown(action, given);
  const search = textIn(given, "search");
  return {
    given,
    where: memberOf(given, "where"),
    search: search?.trim() === "" ? undefined : search,
    order: orderOf(given),
    fields: fieldsIn(given, "fields"),
    groupBy: fieldsIn(given, "groupBy"),
    sum: fieldsIn(given, "sum"),
    scan: flagIn(given, "scan"),
    model: modelOf(memberOf(given, "model")),
  };
}

function refuseUnknown(action: QueryAction, given: JsonObject): void {
  const known = KNOWN[action];
  const unknown = Object.keys(given).find((name) => !known.includes(name));
  if (unknown === undefined) return;
  if (unknown === "key" || unknown === "prefix")
    throw new QueryProblem(`${unknown} belongs in the URL, not in the body`);
  const meant = closest(unknown, known);
  const advice = meant === undefined ? "conditions belong in where" : `did you mean ${meant}?`;
  throw new QueryProblem(`${action} takes no ${quote(unknown)}; ${advice}`);
}

/** Null counts as missing, because a page's last cursor is null. */
export function textIn(given: JsonObject, name: string): string | undefined {
  const text = memberOf(given, name) ?? undefined;
  if (text === undefined || typeof text === "string") return text;
  throw new QueryProblem(`${name} is a string, not ${kindOf(text)}`);
}

export function flagIn(given: JsonObject, name: string): boolean {
  const flag = memberOf(given, name) ?? false;
  if (typeof flag === "boolean") return flag;
  throw new QueryProblem(`${name} is true or false, not ${kindOf(flag)}`);
}

function pathsIn(given: JsonObject, name: string): readonly Json[] | undefined {
  const paths = memberOf(given, name);
  if (paths === undefined) return undefined;
  if (!isJsonList(paths)) throw new QueryProblem(`${name} is a list of paths such as ["status"], not ${kindOf(paths)}`);
  if (paths.length <= sharedLimits.queryPathsMax) return paths;
  throw new QueryProblem(`${name} has ${paths.length} paths, and the limit is ${sharedLimits.queryPathsMax}`);
}

function fieldsIn(given: JsonObject, name: string): Field[] | undefined {
  return pathsIn(given, name)?.map((path) => ({ path: path as string, names: namesOfPath(path, name) }));
}

function orderOf(given: JsonObject): Order | undefined {
  const fields = (pathsIn(given, "orderBy") ?? []).map((path) => {
    const isDescending = typeof path === "string" && path.startsWith("-");
    return { names: namesOfPath(isDescending ? path.slice(1) : path, "orderBy"), isDescending };
  });
  const last = fields.at(-1);
  if (last !== undefined && flagIn(given, "reverse"))
    throw new QueryProblem('reverse does not go with orderBy: begin a path with a minus, as in ["-created"]');
  return last && { fields, isDescending: last.isDescending };
}
