/** The paths of queries and indexes, and the values that a document has at them. */
import { sharedLimits } from "../base/limits.js";
import { quote } from "../base/names.js";
import { isJsonList, isJsonObject, memberOf, type Json } from "../merging/values/json.js";
import { namesOfPointer } from "../merging/values/paths.js";
import { kindOf, QueryProblem } from "./problem.js";

/** A path as the names of its fields: `customer.city` is `["customer", "city"]`. */
export type Names = readonly string[];

/** In the path of an index, this stands for each element of an array, or each field of an object. */
export const EACH = "*";

const PLACE_IN_LIST = /^(?:0|[1-9]\d*)$/;

/** Parses a path with dots, or a JSON Pointer. `where` names its place in the query, for errors. */
export function namesOfPath(path: Json | undefined, where: string): Names {
  if (typeof path !== "string")
    throw new QueryProblem(`${where} takes paths such as "customer.city", not ${kindOf(path)}`);
  const isPointer = path.startsWith("/");
  const names = isPointer ? namesOfPointer(path) : path.split(".");
  if (names === undefined || (!isPointer && names.includes("")) || names.length > sharedLimits.jsonDepthMax)
    throw new QueryProblem(`${where} has ${quote(path)}, which is no path such as "customer.city" or "/customer/city"`);
  if (names.includes(EACH))
    throw new QueryProblem(
      `${where} has ${quote(path)}, but only indexes take *: match elements with $all or $elemMatch`,
    );
  return names;
}

export function isPlaceInList(name: string): boolean {
  return PLACE_IN_LIST.test(name);
}

/** Undefined if the path does not exist. A number in it names an element of an array. */
export function valueAtNames(json: Json | undefined, names: Names): Json | undefined {
  let value = json;
  for (const name of names) {
    if (isJsonList(value)) value = isPlaceInList(name) ? value[Number(name)] : undefined;
    else value = isJsonObject(value) ? memberOf(value, name) : undefined;
  }
  return value;
}

/**
 * The values of a document at a path. Without a `*` that is one value, which is undefined if the path does not exist.
 * With a `*`, it is one for each array element or object field at that place.
 */
export function valuesAt(json: Json | undefined, names: Names): (Json | undefined)[] {
  const at = names.indexOf(EACH);
  if (at < 0) return [valueAtNames(json, names)];
  const parent = valueAtNames(json, names.slice(0, at));
  const below = names.slice(at + 1);
  const children = isJsonList(parent) ? parent : isJsonObject(parent) ? Object.values(parent) : [];
  return children.flatMap((child) => valuesAt(child, below));
}

/** Whether `inner` is `outer`, or lies below it. */
export function isWithin(inner: Names, outer: Names): boolean {
  return outer.every((name, at) => name === inner[at]);
}
