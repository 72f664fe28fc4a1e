/**
 * Parses the `where` of a query into a tree of conditions (decision 127). The tree is plain data, so that a worker
 * process can evaluate it.
 *
 *     { "status": { "$ne": "closed" }, "tags": { "$all": ["vip"] } }
 *     and( not(in /status ["closed"]), element /tags (in /tags/* ["vip"]) )
 */
import { closest } from "../base/closest.js";
import { sharedLimits } from "../base/limits.js";
import { quote } from "../base/names.js";
import { isAddable } from "../merging/values/decimal.js";
import { isJsonList, isJsonNumber, isJsonObject, type Json, type JsonObject } from "../merging/values/json.js";
import { pointerOf } from "../merging/values/paths.js";
import { EACH, namesOfPath, type Names } from "./paths.js";
import { kindOf, QueryProblem } from "./problem.js";
import { identityOf, meaningOf } from "./values.js";

export type Filter =
  | { readonly op: "and" | "or"; readonly of: readonly Filter[] }
  | { readonly op: "not"; readonly of: Filter }
  | { readonly op: "words"; readonly paths: readonly Names[]; readonly terms: readonly string[] }
  | Condition;

/** A test of the value at one path. */
export type Condition = Place & Test;

interface Place {
  /** The path from the document, or inside `$elemMatch` from the element. */
  readonly names: Names;
  /** The path from the document as a JSON Pointer, with `*` for each `$elemMatch` around the condition. */
  readonly pointer: string;
}

type Test =
  /** `values` has the `identityOf` each. */
  | { readonly op: "in"; readonly values: ReadonlySet<string>; readonly hasContainers: boolean }
  | Bound
  | { readonly op: "begins"; readonly prefix: string }
  | { readonly op: "exists" }
  | { readonly op: "size"; readonly size: number }
  | { readonly op: "element"; readonly of: Filter };

export interface Bound {
  readonly op: "$gt" | "$gte" | "$lt" | "$lte";
  readonly bound: null | boolean | number | string;
  /** Set for a number that a double cannot tell from its neighbors. */
  readonly digits: string | undefined;
}

export const EVERYTHING: Filter = { op: "and", of: [] };

const OPERATORS =
  "$eq $ne $gt $gte $lt $lte $in $nin $exists $beginsWith $all $elemMatch $size $and $or $nor $not".split(" ");
const LOGICAL = ["$and", "$or", "$nor", "$not"];
const DOCUMENT: Place = { names: [], pointer: "" };

/** @throws QueryProblem */
export function filterOf(where: Json | undefined): Filter {
  return where === undefined ? EVERYTHING : new Parser().selector(where, DOCUMENT, 0, "where");
}

/** All conditions of a filter, also those inside `$elemMatch`. */
export function conditionsOf(filter: Filter): Condition[] {
  if (filter.op === "and" || filter.op === "or") return filter.of.flatMap(conditionsOf);
  if (filter.op === "not") return conditionsOf(filter.of);
  if (filter.op === "words") return [];
  return filter.op === "element" ? [filter, ...conditionsOf(filter.of)] : [filter as Condition];
}

/** The parts of a filter that must all hold. */
export function conjunctsOf(filter: Filter): Filter[] {
  return filter.op === "and" ? filter.of.flatMap(conjunctsOf) : [filter];
}

/** The `where` that tests the path of an index, with `$elemMatch` for its `*`. */
export function conditionAt(names: Names, condition: Json): Json {
  const at = names.indexOf(EACH);
  if (at < 0) return names.length === 0 ? condition : { [pointerOf(names)]: condition };
  return conditionAt(names.slice(0, at), { $elemMatch: conditionAt(names.slice(at + 1), condition) });
}

class Parser {
  #conditions = 0;
  #values = 0;

  /** Parses an object of paths and operators, which all apply at `place`. */
  selector(selector: Json, place: Place, depth: number, where: string): Filter {
    const { filterDepthMax } = sharedLimits;
    if (depth > filterDepthMax) throw new QueryProblem(`the filter is nested more than ${filterDepthMax} levels deep`);
    if (!isJsonObject(selector))
      throw new QueryProblem(`${where} takes an object such as {"status":"open"}, not ${kindOf(selector)}`);
    const of = Object.entries(selector).map(([name, operand]) =>
      name.startsWith("$") ? this.#operator(name, operand, place, depth) : this.#field(name, operand, place, depth),
    );
    if (of.length === 0) this.#count();
    return of.length === 1 ? (of[0] as Filter) : { op: "and", of };
  }

  #field(path: string, operand: Json, outer: Place, depth: number): Filter {
    const names = namesOfPath(path, "the filter");
    const place = { names: [...outer.names, ...names], pointer: outer.pointer + pointerOf(names) };
    if (!isJsonObject(operand) || !hasOperator(operand)) return this.#among([operand], place);
    const field = Object.keys(operand).find((name) => !name.startsWith("$"));
    if (field === undefined) return this.selector(operand, place, depth, path);
    throw new QueryProblem(`the filter mixes operators with the field ${quote(field)} at ${quote(path)}`);
  }

  #operator(name: string, operand: Json, place: Place, depth: number): Filter {
    if (!OPERATORS.includes(name)) {
      const meant = closest(name, OPERATORS);
      const advice = meant === undefined ? `known are ${OPERATORS.join(" ")}` : `did you mean ${meant}?`;
      throw new QueryProblem(`the filter has the unknown operator ${quote(name)}; ${advice}`);
    }
    if (place.pointer === "" && !LOGICAL.includes(name))
      throw new QueryProblem(`${name} needs a field, as in {"status":{"${name}":…}}`);
    const where = place.pointer === "" ? name : `${name} at ${place.pointer}`;
    const refuse = (wanted: string): never => {
      const given = isJsonList(operand) && operand.length === 0 ? "an empty list" : kindOf(operand);
      throw new QueryProblem(`${where} takes ${wanted}, not ${given}`);
    };
    const list = (least: 0 | 1): readonly Json[] =>
      isJsonList(operand) && operand.length >= least
        ? operand
        : refuse(least === 0 ? "a list" : "a list of one or more");
    const selectors = (): Filter[] => list(1).map((each) => this.selector(each, place, depth + 1, where));
    const element = { names: [], pointer: `${place.pointer}/${EACH}` };
    switch (name) {
      case "$and":
        return { op: "and", of: selectors() };
      case "$or":
        return { op: "or", of: selectors() };
      case "$nor":
        return not({ op: "or", of: selectors() });
      case "$not":
        return not(this.selector(operand, place, depth + 1, where));
      case "$eq":
        return this.#among([operand], place);
      case "$ne":
        return not(this.#among([operand], place));
      case "$in":
        return this.#among(list(0), place);
      case "$nin":
        return not(this.#among(list(0), place));
      case "$exists": {
        if (typeof operand !== "boolean") return refuse("true or false");
        const exists = this.#test(place, { op: "exists" });
        return operand ? exists : not(exists);
      }
      case "$beginsWith":
        return typeof operand === "string"
          ? this.#test(place, { op: "begins", prefix: checked(operand) })
          : refuse("a string");
      case "$size":
        return Number.isSafeInteger(operand) && (operand as number) >= 0
          ? this.#test(place, { op: "size", size: operand as number })
          : refuse("a whole number that is not negative");
      case "$all":
        return {
          op: "and",
          of: list(1).map((each) => ({ ...place, op: "element", of: this.#among([each], element) })),
        };
      case "$elemMatch":
        return this.#test(place, { op: "element", of: this.selector(operand, element, depth + 1, where) });
      default:
        if (isJsonList(operand) || isJsonObject(operand)) return refuse("a number, a string or a boolean");
        return this.#test(place, boundOf(name as Bound["op"], checked(operand)));
    }
  }

  #among(values: readonly Json[], place: Place): Filter {
    const { filterValuesMax } = sharedLimits;
    if (values.length > 1 && (this.#values += values.length) > filterValuesMax)
      throw new QueryProblem(`the filter's lists have more than ${filterValuesMax} values`);
    const hasContainers = values.some((each) => isJsonList(each) || isJsonObject(each));
    return this.#test(place, { op: "in", values: new Set(values.map(checked).map(identityOf)), hasContainers });
  }

  #test(place: Place, test: Test): Condition {
    this.#count();
    return { ...place, ...test };
  }

  #count(): void {
    const { filterConditionsMax } = sharedLimits;
    if (++this.#conditions > filterConditionsMax)
      throw new QueryProblem(`the filter has more than ${filterConditionsMax} conditions; list values with $in`);
  }
}

function not(of: Filter): Filter {
  return { op: "not", of };
}

function hasOperator(operand: JsonObject): boolean {
  return Object.keys(operand).some((name) => name.startsWith("$"));
}

function checked<Value extends Json>(value: Value): Value {
  if (typeof value === "string" && /\p{Cs}/u.test(value))
    throw new QueryProblem("the filter has a string that is not well-formed Unicode");
  if (isJsonNumber(value) && !(isAddable(value) && Number.isFinite(Number(String(value)))))
    throw new QueryProblem("the filter has a number that is too large, or has too many digits");
  return value;
}

function boundOf(op: Bound["op"], operand: Json): Bound {
  if (!isJsonNumber(operand)) return { op, bound: operand as Bound["bound"], digits: undefined };
  const number = meaningOf(operand);
  const isPlain = typeof number === "number" && Math.abs(number) <= Number.MAX_SAFE_INTEGER;
  return { op, bound: Number(String(number)), digits: isPlain ? undefined : String(number) };
}
