/**
 * Decides whether a client may write a JSON value: it must be within the limits, fit its merge rules (I1480), and
 * match its bucket's schema (I1781, decision 113).
 *
 * Valid writes can merge into an invalid value, as when two sales of the last item give -1. So an edit may keep a violation
 * that it has found, or make it smaller.
 */
import { abridged, fail, ok, type Issue, type Outcome } from "../../base/failure.js";
import { mayRound, numbersOf } from "../../base/json-text.js";
import { limits } from "../../base/limits.js";
import type { Primitives, Violation, Computation } from "../../base/primitives.js";
import { mediaTypeOf } from "../../versions/media-types.js";
import { contentOf } from "../record/contents.js";
import type { MergeVersion } from "../types.js";
import { canonicalJson, isJsonList, isJsonNumber, isJsonObject, type Json } from "../values/json.js";
import { namesOfPointer, pointerOf } from "../values/paths.js";
import {
  isKeyedRule,
  isWholeRule,
  mergeRuleText,
  RulesAt,
  traitsOf,
  type MergeRule,
  type MergeRules,
} from "../values/rules.js";
import { weightOfVersions } from "../../base/computation.js";
import { showValues } from "../read/document.js";

/** What a bucket demands of its values. `schema` is JSON text. */
export interface Demands {
  readonly rules: MergeRules;
  /** Whether the last write wins in the bucket, so that it applies no rule. */
  readonly isLww?: boolean | undefined;
  readonly schema?: string | undefined;
}

export type Written = Pick<MergeVersion, "value" | "contentType">;
type Parsed = { readonly value: Json; readonly source: string };

const ISSUES_MAX = 20;
const ISSUES_IN_TEXT = 3;
const VALID = ok(undefined);

/**
 * Checks a value whose writer has not said that it is a document. Unless the bucket has a schema, that concerns only a value
 * with a JSON content type. `found` gives the values that an edit has started from.
 */
export function checkValue(
  written: Written,
  demands: Demands,
  primitives: Primitives,
  found?: () => readonly (Written | undefined)[],
): Outcome<undefined> {
  const type = mediaTypeOf(written.contentType);
  if (type.endsWith("msgpack") && Object.values(demands.rules).includes("sum"))
    return refusalFor([{ path: "", message: "is not JSON, which the bucket's merge rule sum needs: store JSON" }]);
  if (demands.schema === undefined && !type.endsWith("json")) return VALID;
  const content = contentOf({ value: written.value, contentType: "application/json" }, primitives.text);
  if (content.kind === "bytes") return refusalFor([{ path: "", message: content.reason }]);
  return checkJson(content, demands, primitives, found);
}

export function checkJson(
  json: Parsed,
  demands: Demands,
  primitives: Primitives,
  found: () => readonly (Written | undefined)[] = () => [],
): Outcome<undefined> {
  const all = violationsOf(json, demands, primitives).filter(({ role }) => role !== "alternative");
  let added = all;
  for (const each of added.length === 0 ? [] : found()) {
    const content = each && contentOf({ value: each.value, contentType: "application/json" }, primitives.text);
    if (content?.kind === "json" && added.length > 0)
      added = fewerOfEachKind(added, without(all, violationsOf(content, demands, primitives)));
  }
  return added.length === 0 ? VALID : refusalFor(added);
}

/** The merged value of a key's siblings, from which an edit may have started. */
export const MERGED_VALUE: Computation<{ versions: readonly MergeVersion[]; rules: MergeRules }, Written | undefined> =
  {
    name: "merge for a check",
    weightOf: ({ versions }) => weightOfVersions(versions),
    run({ versions, rules }, primitives) {
      const shown = showValues(versions, rules, primitives);
      return ok(shown && { value: shown.bytes, contentType: shown.contentType });
    },
  };

function violationsOf({ value, source }: Parsed, demands: Demands, { schemas }: Primitives): Violation[] {
  const { schema } = demands;
  const violations = [...hugeNumbersIn(source), ...againstRules(value, demands)];
  if (schema === undefined) return violations;
  if (schemas === undefined) return [{ path: "", message: "cannot be checked, because this node has no validator" }];
  return violations.concat(schemas.violationsOf(schema, source.replace(/^\ufeff/, "")));
}

/** Pairs each violation with an earlier one of its kind that is at least as large, and returns those that are left. */
function without(violations: readonly Violation[], earlier: readonly Violation[]): Violation[] {
  const byExcess = (a: Violation, b: Violation): number => (a.excess ?? 0) - (b.excess ?? 0);
  const excesses = new Map<string | undefined, number[]>();
  for (const { kind, excess = 0 } of earlier.toSorted(byExcess)) {
    const same = excesses.get(kind) ?? [];
    same.push(excess);
    if (kind !== undefined) excesses.set(kind, same);
  }
  return violations
    .toSorted((a, b) => byExcess(b, a))
    .filter(({ kind, excess = 0 }) => {
      const left = excesses.get(kind);
      const isKept = (left?.at(-1) ?? -1) >= excess;
      if (isKept) left?.pop();
      return !isKept;
    });
}

/** The values that an edit has found mostly have the same violation. It must not excuse a new one for each of them. */
function fewerOfEachKind(a: readonly Violation[], b: readonly Violation[]): Violation[] {
  const surplus = new Map<string | undefined, number>();
  for (const { kind } of a) surplus.set(kind, (surplus.get(kind) ?? 0) + 1);
  for (const { kind } of b) surplus.set(kind, (surplus.get(kind) ?? 0) - 1);
  const isFewerInB = ({ kind }: Violation): boolean => (surplus.get(kind) ?? 0) > 0;
  return [...a.filter((each) => !isFewerInB(each)), ...b.filter(isFewerInB)];
}

function hugeNumbersIn(source: string): Violation[] {
  if (!mayRound(source)) return [];
  const { numberCharsMax, numberExponentMax } = limits;
  const isHuge = (number: string): boolean =>
    number.length > numberCharsMax || Math.abs(Number(number.split(/e/i)[1] ?? 0)) > numberExponentMax;
  const message = `has a number with more than ${numberCharsMax} digits, or an exponent above ${numberExponentMax}`;
  return numbersOf(source)
    .filter(isHuge)
    .map((kind) => ({ path: "", message, kind }));
}

const HAS_TYPE: Record<string, (value: Json) => boolean> = {
  "a number": isJsonNumber,
  "a string": (value) => typeof value === "string",
  "an array": isJsonList,
};
const ANY_ELEMENT = { id: null };
const IN_ONE_VALUE = "it is inside a value with the rule whole or set: drop one of the rules";
const IN_LWW = 'the bucket merges nothing: set "conflicts" to siblings, or drop the rule';

/**
 * Finds the parts of a value that have the wrong type for their rule, and those at which a merge would ignore a rule and
 * give a wrong result. A path that is missing or null violates nothing, because its field may be optional.
 */
function againstRules(whole: Json, { rules, isLww }: Demands): Violation[] {
  const violations: Violation[] = [];
  for (const [pointer, rule] of Object.entries(rules)) {
    if (isLww === true && rule !== "sum") continue;
    const needed = isKeyedRule(rule) ? "an array" : traitsOf(rule)?.needs;
    const names = namesOfPointer(pointer) ?? [];
    const path: string[] = [];
    const refuse = (why: string): void => {
      const message = `cannot have the merge rule ${mergeRuleText(rule)} of ${pointer}, because ${why}`;
      violations.push({ path: pointerOf(path), message, kind: message });
    };
    /** `obstacle` says why a merge does not look into the value that encloses this one. */
    const visit = (value: Json | undefined, at: RulesAt, obstacle: string | undefined): void => {
      if (value === undefined || value === null) return;
      const name = names[path.length];
      if (name === undefined) {
        if (obstacle !== undefined && rule === "sum" && isJsonNumber(value)) return refuse(obstacle);
        if (isLww === true || needed === undefined || HAS_TYPE[needed]?.(value) !== false) return;
        if (at.rule === rule && !isForDeeperRules(value, pointer, rules))
          violations.push(mistypedAt(path, value, needed, rule));
      } else if (isJsonList(value) && name !== "*") {
        if (namesElement(value, names, path.length)) refuse("only * names the elements of an array");
      } else if (isJsonList(value) || isJsonObject(value)) {
        const isOne = isWholeRule(at.rule) || (at.rule === "set" && isJsonList(value));
        const inner = obstacle ?? (isOne ? IN_ONE_VALUE : undefined);
        const parts = value as Record<string, Json>;
        for (const each of name === "*" ? Object.keys(parts) : Object.hasOwn(parts, name) ? [name] : []) {
          path.push(each);
          visit(parts[each], at.below(isJsonList(value) ? ANY_ELEMENT : each), inner);
          path.pop();
        }
      }
    };
    visit(whole, RulesAt.root(rules), isLww === true ? IN_LWW : undefined);
  }
  return violations;
}

/**
 * Whether a rule's path means the elements of the array that it meets after `depth` names: its next name looks like an
 * index or an ID, or is a field of an element, so a `*` is missing. Other paths are meant for objects, and reach the
 * array by accident.
 */
function namesElement(array: readonly Json[], names: readonly string[], depth: number): boolean {
  const name = names[depth] as string;
  if (/^\d+$|=/.test(name)) return array.length > 0;
  return !names.slice(0, depth).includes("*") && array.some((each) => isJsonObject(each) && Object.hasOwn(each, name));
}

/** With the rules `/*` and `/*\/count`, a member may be a counter, or an object that has one. */
function isForDeeperRules(value: Json, pointer: string, rules: MergeRules): boolean {
  const depth = (each: string): number => each.split("/").length;
  const isContainer = isJsonObject(value) || isJsonList(value);
  return isContainer && pointer.endsWith("/*") && Object.keys(rules).some((each) => depth(each) > depth(pointer));
}

function mistypedAt(path: readonly string[], value: Json, needed: string, rule: MergeRule): Violation {
  const message = `must be ${needed}, because it has the merge rule ${mergeRuleText(rule)}`;
  return { path: pointerOf(path), message, kind: `${message} ${canonicalJson(value)}` };
}

function refusalFor(violations: readonly Violation[]): Outcome<never> {
  const byPath = new Map<string, Issue>();
  const telling = violations.filter(({ role }) => role !== "summary");
  for (const { path, message } of telling.length > 0 ? telling : violations)
    if (byPath.size < ISSUES_MAX && !byPath.has(path))
      byPath.set(path, { path: abridged(path, 500), message: abridged(message, 500) });
  const issues = [...byPath.values()];
  const said = issues.slice(0, ISSUES_IN_TEXT).map(({ path, message }) => `${path || "the value"} ${message}`);
  const more = issues.length > said.length ? ", and more" : "";
  return fail("bad-value", `the bucket refuses this value: ${said.join("; ")}${more}`, "none", { issues });
}
