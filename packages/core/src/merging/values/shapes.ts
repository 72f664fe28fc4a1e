/**
 * How values are split into parts that merge separately: objects by their members, and lists by the ids of their
 * elements.
 *
 *     value                                  shape   keys of the parts
 *     { "a": 1, "b": 2 }                     {}      a, b
 *     [{ "sku": "pen" }, { "sku": "cup" }]   =sku    "pen", "cup"
 *     ["x", "y"] with the rule `set`         []      "x", "y"
 *     ["x", "y"] without a rule              none    it is merged as a sequence instead
 */
import { canonicalJson, isJsonList, isJsonNumber, isJsonObject, memberOf, type Json } from "./json.js";
import type { PathStep } from "./paths.js";
import { isKeyedRule, isWholeRule, RulesAt, type MergeRules, type PathRule } from "./rules.js";

/**
 * How a value is split into parts for a merge. `{}` is an object, `[]` is a set, and a shape such as `=sku` is a list
 * whose elements have their ID in that field.
 */
export type Shape = "{}" | "[]" | `=${string}`;

/** The parts of a value in their order, by key: the name of a member, or the identity of an element as canonical JSON. */
export type Parts = ReadonlyMap<string, Json>;

const USUAL_IDENTITIES: readonly Shape[] = ["=id", "=sku", "=key", "=_id", "=uuid"];

/**
 * Finds a shape (object, set, or list with IDs) that all the values have, and splits each value into its members or
 * elements. Returns undefined if there is no such shape, so that the values cannot be merged part by part.
 */
export function takeApart(
  values: readonly (Json | undefined)[],
  rule: PathRule | undefined,
): { readonly shape: Shape; readonly parts: readonly Parts[] } | undefined {
  for (const shape of possibleShapes(values, rule)) {
    const parts = values.map((value) => partsIn(value, shape));
    if (parts.every((each) => each !== undefined)) return { shape, parts };
  }
  return undefined;
}

/**
 * The shapes (object, set, or list with some ID field) that these values may have under this rule, in the order in
 * which to try them.
 */
export function possibleShapes(values: readonly (Json | undefined)[], rule: PathRule | undefined): readonly Shape[] {
  if (isWholeRule(rule)) return [];
  if (values.every(isJsonObject)) {
    const isRetyped = rule === "typed" && new Set(values.flatMap((value) => Object.keys(value))).size > 1;
    return isRetyped ? [] : ["{}"];
  }
  if (!values.every(isJsonList)) return [];
  if (rule === "set") return ["[]"];
  return isKeyedRule(rule) ? [`=${rule.by}`] : USUAL_IDENTITIES;
}

/**
 * Splits a value into a map of its members or elements. The map's keys depend on `shape`:
 * - `{}`, an object: each member's name.
 * - `[]`, a set: each element itself, as canonical JSON.
 * - A shape such as `=sku`, a list with ids: each element's field `sku`, as canonical JSON.
 *
 * Returns undefined if the value does not have that shape, for example because the IDs in a list are missing or not
 * unique.
 */
export function partsIn(value: Json | undefined, shape: Shape): Parts | undefined {
  const parts = new Map<string, Json>();
  if (shape === "{}") {
    if (!isJsonObject(value)) return undefined;
    for (const name of Object.keys(value)) parts.set(name, value[name] as Json);
    return parts;
  }
  if (!isJsonList(value)) return undefined;
  for (const element of value) {
    const id = identityIn(element, shape);
    if (shape !== "[]" && typeof id !== "string" && !isJsonNumber(id)) return undefined;
    parts.set(canonicalJson(id as Json), element);
  }
  return shape === "[]" || parts.size === value.length ? parts : undefined;
}

export function identityIn(element: Json, shape: Shape): Json | undefined {
  if (shape === "[]") return element;
  return isJsonObject(element) ? memberOf(element, shape.slice(1)) : undefined;
}

export function isKeyed(shape: Shape): boolean {
  return shape.startsWith("=");
}

/** The path step that leads from a value of this shape to its member or element `part`, whose key is `key`. */
export function stepTo(shape: Shape, key: string, part: Json): PathStep {
  if (shape === "{}") return key;
  return shape === "[]" ? { id: part } : { by: shape.slice(1), id: identityIn(part, shape) as Json };
}

export function putTogether(shape: Shape, parts: readonly (readonly [string, Json])[]): Json {
  // `fromEntries` defines members instead of assigning them, so that one may be called __proto__.
  return shape === "{}" ? Object.fromEntries(parts) : parts.map(([, part]) => part);
}

/**
 * Merges ordered lists of keys into one, adding one list after another. Keys that the result already has keep their
 * order. A new key goes after the key that precedes it in its own list, and after any keys that only earlier lists have
 * there:
 *
 *     a b c   and   a x c y   give   a b x c y
 *
 * If a list has some known keys in another order than the result so far, those count as moved ({@link unmoved}), and
 * new keys do not follow them. Here `c` has moved, so `x` stays at the start:
 *
 *     a b c   and   c x a b   give   x a b c
 */
export function interleaved(lists: readonly (readonly string[])[]): readonly string[] {
  return lists.reduce(
    (all, list) => (all.length === 0 ? list : isStartOf(list, all) ? all : withNewKeys(all, list)),
    [],
  );
}

function isStartOf(start: readonly string[], list: readonly string[]): boolean {
  return start.every((key, at) => key === list[at]);
}

function withNewKeys(known: readonly string[], list: readonly string[]): string[] {
  const isKnown = new Set(known);
  const isAnchor = new Set(unmoved(known, list));
  /**
   * The strings that only `list` has must be inserted into `known`, the order merged so far. This maps a string that
   * both have to those that follow it in `list`. Those under `undefined` have no such predecessor, and go to the start.
   */
  const followers = new Map<string | undefined, string[]>();
  let last: string | undefined;
  for (const key of list) {
    if (isAnchor.has(key)) last = key;
    else if (isKnown.has(key)) continue;
    else if (followers.get(last)?.push(key) === undefined) followers.set(last, [key]);
  }
  const all: string[] = [];
  const addFollowers = (): void => followers.get(last)?.forEach((key) => all.push(key));
  last = undefined;
  for (const key of known) {
    if (isAnchor.has(key)) {
      addFollowers();
      last = key;
    }
    all.push(key);
  }
  addFollowers();
  return all;
}

/**
 * The keys that have not moved between `known` and `list`: the longest subsequence of `list` whose keys are in the same
 * order in `known`.
 */
export function unmoved(known: readonly string[], list: readonly string[]): readonly string[] {
  const places = new Map(known.map((key, at) => [key, at]));
  interface Run {
    readonly key: string;
    readonly place: number;
    readonly before: Run | undefined;
  }
  /**
   * Finds the most keys that are in the same order in both arguments, `known` and `list`, and so count as not moved.
   * This is the usual search for a longest increasing subsequence. `runs[i]` is such a subsequence of `i + 1` keys. Of
   * all those found so far, it is the one whose last key comes earliest in `known`, and which so is easiest to extend.
   */
  const runs: Run[] = [];
  for (const key of list) {
    const place = places.get(key);
    if (place === undefined) continue;
    let low = 0;
    let high = runs.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((runs[middle] as Run).place < place) low = middle + 1;
      else high = middle;
    }
    runs[low] = { key, place, before: runs[low - 1] };
  }
  const keys = [];
  for (let run = runs.at(-1); run !== undefined; run = run.before) keys.push(run.key);
  return keys.reverse();
}

/** Whether the keys that both lists have are in the same order. */
export function inSameOrder(a: readonly string[], b: readonly string[]): boolean {
  if (isStartOf(a, b) || isStartOf(b, a)) return true;
  const places = new Map(a.map((key, at) => [key, at]));
  let last = -1;
  return b.every((key) => {
    const at = places.get(key);
    return at === undefined || last < (last = at);
  });
}

/**
 * Splits several values into their members or elements, and lines up the corresponding parts as the merge would. All
 * values are from the path `steps`, which determines the merge rule, and some may be undefined. Returns undefined if
 * the values cannot be merged part by part.
 */
export function partsOf(
  values: readonly (Json | undefined)[],
  rules: MergeRules,
  steps: readonly PathStep[],
): { readonly step: PathStep; readonly values: readonly (Json | undefined)[] }[] | undefined {
  const present = values.filter((value) => value !== undefined);
  const { rule } = steps.reduce((at, step) => at.below(step), RulesAt.root(rules));
  const apart = present.length === 0 ? undefined : takeApart(present, rule);
  if (apart === undefined) return undefined;
  const parts = values.map((value) => (value === undefined ? undefined : apart.parts[present.indexOf(value)]));
  return interleaved(apart.parts.map((each) => [...each.keys()])).map((key) => {
    const found = parts.map((each) => each?.get(key));
    return { step: stepTo(apart.shape, key, found.find((part) => part !== undefined) as Json), values: found };
  });
}
