/**
 * Finds the merge rules that name a part of a value, but that a merge would not apply to it (I1480).
 *
 *     rules                              value                     why
 *     /seats/*: sum                      { seats: [4, 2] }         the elements have no ids
 *     /votes: sum                        { votes: "0" }            it is not a number
 *     /price: whole, /price/cents: sum   { price: { cents: 5 } }   the price is a single value
 */
import { isJsonList, isJsonNumber, isJsonObject, type Json } from "./json.js";
import { namesOfPointer, pointerOf } from "./paths.js";
import { isKeyedRule, isWholeRule, mergeRuleText, RulesAt, traitsOf } from "./rules.js";
import type { MergeRule, MergeRules, PathRule } from "./rules.js";
import { takeApart } from "./shapes.js";

interface Declared {
  readonly path: string;
  readonly names: readonly string[];
  readonly rule: MergeRule;
}

/**
 * Explains why a merge does not descend into a value, so that the rules below it have no effect. `place` is the value's
 * path, for the message.
 */
type Obstacle = (place: string) => string;

interface Place {
  readonly depth: number;
  readonly rules: RulesAt;
  /**
   * Set if this part of the value lies inside another that a merge treats as a unit, such as a list without ids, or an
   * object with the rule `whole`. Merge rules for this part then have no effect. It has the reason for the outermost
   * such value, and that value's depth.
   */
  readonly blocked?: readonly [Obstacle, number] | undefined;
}

const ANY_ELEMENT = { id: null };

/**
 * Finds the merge rules that cannot apply to this value. Returns a message with the reason and the remedy for each, by
 * the rule's path. The messages quote nothing from the value. A rule is not reported if its path is missing or `null`
 * in the value, because the field may be optional.
 */
export function unappliedRules(value: Json, rules: MergeRules): Map<string, string> {
  const found = new Map<string, string>();
  const visit = (part: Json, declared: readonly Declared[], { depth, rules: at, blocked }: Place): void => {
    if (part === null) return;
    for (const each of declared) {
      if (found.has(each.path)) continue;
      const why =
        each.names.length > depth
          ? indexProblem(each, part, depth)
          : blocked === undefined
            ? at.rule === each.rule && valueProblem(each, part, declared)
            : !holdsInsideOneValue(each.rule) && blocked[0](placeIn(each, blocked[1]));
      if (why) found.set(each.path, why);
    }
    const deeper = declared.filter(({ names }) => names.length > depth);
    const matching = (name: string): Declared[] =>
      deeper.filter(({ names }) => names[depth] === "*" || names[depth] === name);
    if (deeper.length === 0 || !(isJsonList(part) || isJsonObject(part))) return;
    const obstacle = blocked === undefined ? obstacleIn(part, at.rule) : undefined;
    const inside = { depth: depth + 1, blocked: obstacle === undefined ? blocked : ([obstacle, depth] as const) };
    if (isJsonList(part)) {
      const each = matching("*");
      const place = { ...inside, rules: at.below(ANY_ELEMENT) };
      for (const element of part) visit(element, each, place);
      return;
    }
    for (const name of Object.keys(part)) {
      const each = matching(name);
      if (each.length > 0) visit(part[name] as Json, each, { ...inside, rules: at.below(name) });
    }
  };
  const all = Object.entries(rules).map(([path, rule]) => ({ path, rule, names: namesOfPointer(path) ?? [] }));
  visit(value, all, { depth: 0, rules: RulesAt.root(rules) });
  return found;
}

function placeIn({ names }: Declared, depth: number): string {
  return pointerOf(names.slice(0, depth)) || "the top level";
}

/**
 * Whether a merge rule needs no warning although its path is inside a value that is merged as a whole, where rules are
 * not applied. The rules `ask` and `whole` only demand that concurrent changes are reported as a conflict, and inside
 * such a value they always are.
 */
function holdsInsideOneValue(rule: MergeRule): boolean {
  return traitsOf(rule)?.asks === true;
}

function obstacleIn(value: Json, rule: PathRule | undefined): Obstacle | undefined {
  if (isWholeRule(rule) || (rule === "set" && isJsonList(value)))
    return (place) => `the rule ${mergeRuleText(rule as PathRule)} for ${place} covers that path; remove one of them`;
  if (!isJsonList(value) || takeApart([value], rule) !== undefined) return undefined;
  return (place) => lacksIds(place, rule);
}

function lacksIds(place: string, rule: PathRule | undefined): string {
  const field = JSON.stringify(isKeyedRule(rule) ? rule.by : "id");
  const other = isKeyedRule(rule) ? "" : ', or name another field with the rule { by: "name" }';
  return `the elements of the array at ${place} have no unique ids; add ids, as a field ${field} with a different string or number in each element${other}`;
}

/**
 * Returns a message if the rule's path names a specific element of an array, by index or by ID. That has no effect:
 * elements move, so only `*` matches them.
 */
function indexProblem(declared: Declared, value: Json, depth: number): string | false {
  const isNamed = isJsonList(value) && value.length > 0 && declared.names[depth] !== "*";
  // A rule whose path names a specific element of an array has no effect, and gets a warning. But a rule such as
  // `/*/total` may be meant for the objects that its * matches, and reach an array only by accident. So if a * comes
  // before the array, warn only if the path's name for the element (`total` here) looks like an index or an ID.
  const isMeant = !declared.names.slice(0, depth).includes("*") || /^\d+$|=/.test(declared.names[depth] as string);
  return isNamed && isMeant && `${placeIn(declared, depth)} is an array, whose elements only * can name; use * there`;
}

/**
 * Returns a message if the value has the wrong type for its rule, such as a string under `sum`. `max` and `min` are not
 * checked: they also apply to the parts of a value, and if they cannot compare two values, the merge reports a
 * conflict.
 */
function valueProblem(declared: Declared, value: Json, all: readonly Declared[]): string | false {
  const { rule, names } = declared;
  const place = placeIn(declared, names.length);
  const needs = (kind: string): string | false =>
    // A rule whose path ends in * may also match fields that it is not meant for, such as the title in a map of
    // counters. So a value of the wrong type is reported there only under the rule `sum`, and only if it looks like a
    // counter in the wrong form, such as a number in quotes.
    (names.at(-1) !== "*" ||
      (rule === "sum" &&
        hidesNumber(
          value,
          all.some((each) => each.names.length > names.length),
        ))) &&
    `the value there is not ${kind}; store ${kind}, or give that path another rule`;
  const needed = isKeyedRule(rule) ? "an array" : traitsOf(rule)?.needs;
  if (needed === undefined) return false;
  if (needed === "a number") return !isJsonNumber(value) && needs(needed);
  if (needed === "a string") return typeof value !== "string" && needs(needed);
  if (!isJsonList(value)) return needs(needed);
  if (rule === "set" || value.length === 0) return false;
  const hasIds = takeApart([value], rule) !== undefined;
  if (rule !== "union") return !hasIds && lacksIds(place, rule);
  return (
    hasIds && "its elements have ids, so they are merged by those, and a removed one stays removed; remove the rule"
  );
}

/**
 * Whether a value that is not a number was probably meant as a counter: it is a number in quotes, or an object with
 * numbers for which there are no deeper rules.
 */
function hidesNumber(value: Json, hasRulesBelow: boolean): boolean {
  if (typeof value === "string") return /^-?\d+(?:\.\d+)?$/.test(value);
  return !hasRulesBelow && isJsonObject(value) && Object.values(value).some(isJsonNumber);
}
