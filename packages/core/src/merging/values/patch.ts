/**
 * Parses and applies patches: JSON Merge Patch (RFC 7396), and Kvorum's own format for counters and sets.
 *
 *     value          { "stock": 5, "tags": ["a"] }
 *     merge patch    { "stock": 9, "tags": null }                                    { "stock": 9 }
 *     Kvorum patch   { "increment": { "/stock": -3 }, "add": { "/tags": ["b"] } }    { "stock": 2, "tags": ["a", "b"] }
 */
import { syntaxErrorSuffix } from "../../base/json-syntax.js";
import { sharedLimits } from "../../base/limits.js";
import { setMember } from "../../base/members.js";
import { bucketCommand } from "../../base/names.js";
import { quoted } from "../../base/shell.js";
import { valueAt } from "./answers.js";
import { addDecimals, isAddable, type Decimal } from "./decimal.js";
import {
  canonicalJson,
  isJsonList,
  isJsonNumber,
  isJsonObject,
  memberOf,
  parseJson,
  sameJson,
  type Json,
  type JsonObject,
} from "./json.js";
import { ListIndex } from "./list-index.js";
import { namesOfPointer, pointerOf, type PathStep } from "./paths.js";
import { isWholeRule, RulesAt, type MergeRules } from "./rules.js";

export const MERGE_PATCH_TYPE = "application/merge-patch+json";
export const KVORUM_PATCH_TYPE = "application/vnd.kvorum.patch+json";
export const patchTypes = [MERGE_PATCH_TYPE, KVORUM_PATCH_TYPE] as const;
export type PatchType = (typeof patchTypes)[number];

type Operation = { readonly path: string; readonly names: readonly string[] } & (
  | { readonly verb: "set"; readonly value: Json }
  | { readonly verb: "rename"; readonly to: readonly string[] }
  | { readonly verb: "increment"; readonly by: Decimal }
  | { readonly verb: "add" | "remove"; readonly elements: readonly Json[] }
);

type InPlace = Exclude<Operation, { readonly verb: "rename" }>;

/** A patch that has been parsed and validated. */
export type Patch =
  | { readonly type: typeof MERGE_PATCH_TYPE; readonly value: Json }
  | {
      readonly type: typeof KVORUM_PATCH_TYPE;
      readonly operations: readonly Operation[];
      readonly initial?: Json | undefined;
    };

/** The result for a patch that is invalid or cannot be applied. `reason` is a sentence for the user. */
type Refused = { readonly ok: false; readonly reason: string };

class Refusal extends Error {}

const RENAMES_MAX = 64;
const INDEX = /^(?:0|[1-9]\d*)$/;

/** Reads and checks the body of a patch. */
export function parsePatch(type: PatchType, text: string): { readonly ok: true; readonly patch: Patch } | Refused {
  const parsed = parseJson(text);
  if (!parsed.ok) return { ok: false, reason: `the patch ${parsed.reason}${syntaxErrorSuffix(text)}` };
  const { value } = parsed;
  return refusing(() => ({
    ok: true,
    patch:
      type === MERGE_PATCH_TYPE
        ? { type, value }
        : { type, operations: operationsOf(value), initial: memberOf(value as JsonObject, "initial") },
  }));
}

/**
 * Guesses the format of a patch that came without a content type. It is a Kvorum patch if one of the members `set`,
 * `rename`, `increment`, `add` and `remove` holds an object, and otherwise a JSON Merge Patch. `set` and `rename` are
 * also common field names, so they count only if their first key is a path that begins with "/". An operator of another
 * store, such as `$inc`, counts too, so that the patch is refused instead of storing a field of that name.
 */
export function patchTypeFor(text: string): PatchType {
  const parsed = parseJson(text);
  const patch = parsed.ok && isJsonObject(parsed.value) ? parsed.value : {};
  const isOperation = (verb: Operation["verb"]): boolean => {
    const paths = memberOf(patch, verb);
    return isJsonObject(paths) && (!isAssigning({ verb }) || Object.keys(paths)[0]?.startsWith("/") === true);
  };
  const isForeign = (name: string): boolean => FOREIGN_VERB.test(name) && isJsonObject(patch[name]);
  return VERBS.some(isOperation) || Object.keys(patch).some(isForeign) ? KVORUM_PATCH_TYPE : MERGE_PATCH_TYPE;
}

/**
 * By RFC 7396, a merge patch that is not an object replaces the whole value. Its sender has hardly meant that if it is
 * a JSON Patch, or if `old` is an object, so such a patch is refused (I1740). Returns the reason, or undefined.
 */
export function replacementProblem(patch: Patch, old: Json | undefined): string | undefined {
  if (patch.type !== MERGE_PATCH_TYPE || isJsonObject(patch.value)) return undefined;
  const { value } = patch;
  const isStep = (each: Json): boolean => isJsonObject(each) && "op" in each && "path" in each;
  const advice = 'name the fields to change, as in {"title":"b"}';
  if (isJsonList(value) && value.length > 0 && value.every(isStep))
    return `the patch is a JSON Patch (RFC 6902), which Kvorum does not apply, and would become the whole value: ${advice}`;
  if (!isJsonObject(old)) return undefined;
  return `the patch is ${kindOf(value)}, and would replace the whole object: ${advice}, or use put`;
}

/**
 * Checks that the bucket has the merge rules that the patch needs: `sum` for an increment, and `set` for adding or
 * removing elements. Returns an error message for the first missing rule, or undefined if none is missing.
 */
export function patchRulesProblem(patch: Patch, rules: MergeRules, bucket: string): string | undefined {
  for (const { verb, path, names } of patch.type === KVORUM_PATCH_TYPE ? patch.operations : []) {
    if (isAssigning({ verb })) continue;
    const needed = verb === "increment" ? "sum" : "set";
    const { rule } = names.reduce((at, name) => (isWholeRule(at.rule) ? at : at.below(name)), RulesAt.root(rules));
    if (rule === needed) continue;
    if (isWholeRule(rule))
      return `"${verb}" needs the merge rule "${needed}" at ${JSON.stringify(path)}, but the rule "whole" covers that path: set the value instead, or remove that rule`;
    const command = bucketCommand(bucket, `--merge ${quoted(`${path}=${needed}`)}`);
    const advice = `add ${JSON.stringify({ [path]: needed })} to the rules in the bucket's setting "merge", as ${command} does`;
    return `"${verb}" needs the merge rule "${needed}" at ${JSON.stringify(path)}, so that concurrent changes add up: ${advice}`;
  }
  return undefined;
}

/**
 * Returns the patched value, or fails if the value has the wrong type at one of the patch's paths. A missing value
 * counts as the patch's `initial` or as `{}`, a missing number as 0, and a missing set as empty. A path names an
 * element of a list by its ID, as in `/lines/sku=pen/qty`, or by its index.
 */
export function applyPatch(
  value: Json | undefined,
  patch: Patch,
): { readonly ok: true; readonly value: Json } | Refused {
  if (patch.type === MERGE_PATCH_TYPE) return { ok: true, value: mergePatched(value, patch.value) };
  return refusing(() => {
    const draft = new Draft();
    const start = value === undefined ? patch.initial : value;
    const patched = patch.operations.reduce(
      (result, operation) =>
        operation.verb === "rename" ? renamed(result, operation, draft) : draft.operated(result, operation, 0),
      start,
    );
    return { ok: true, value: patched === undefined ? {} : patched };
  });
}

/**
 * Returns a function that tells whether the patch overwrites or removes a given path of `value`, either directly or
 * through an enclosing object or list.
 */
export function assignmentsOf(patch: Patch, value: Json): (steps: readonly PathStep[]) => boolean {
  if (patch.type === MERGE_PATCH_TYPE) {
    const assigns = (part: Json | undefined, [step, ...rest]: readonly PathStep[]): boolean =>
      isJsonObject(part) ? typeof step === "string" && assigns(memberOf(part, step), rest) : part !== undefined;
    return (steps) => assigns(patch.value, steps);
  }
  const indexes = new Map<Json, ListIndex>();
  /** What the patch's `set` operations overwrite: for each object its member names, and for each list its elements. */
  const assigned = new Map<Json | undefined, Set<Json | undefined>>();
  const partAt = (parent: Json | undefined, name: string): Json | undefined => {
    if (!isJsonList(parent)) return isJsonObject(parent) ? memberOf(parent, name) : undefined;
    if (!indexes.has(parent)) indexes.set(parent, new ListIndex(parent, () => {}));
    return parent[INDEX.test(name) ? Number(name) : (indexes.get(parent) as ListIndex).find(name)];
  };
  // A rename does not count: it moves whichever of two conflicting values is shown, and so decides nothing.
  for (const { names } of patch.operations.filter(({ verb }) => verb === "set")) {
    const parent = names.slice(0, -1).reduce(partAt, value);
    const name = names.at(-1);
    if (name === undefined) return () => true;
    assigned.set(parent, (assigned.get(parent) ?? new Set()).add(isJsonList(parent) ? partAt(parent, name) : name));
  }
  const assigns = (parent: Json | undefined, [step, ...rest]: readonly PathStep[]): boolean => {
    if (parent === undefined || step === undefined) return false;
    const part = valueAt(parent, [step]);
    return assigned.get(parent)?.has(typeof step === "string" ? step : part) === true || assigns(part, rest);
  };
  return (steps) => assigned.size > 0 && assigns(value, steps);
}

function refusing<T>(attempt: () => T): T | Refused {
  try {
    return attempt();
  } catch (error) {
    if (error instanceof Refusal) return { ok: false, reason: error.message };
    throw error;
  }
}

function mergePatched(target: Json | undefined, patch: Json): Json {
  if (!isJsonObject(patch)) return patch;
  const members = new Map(isJsonObject(target) ? Object.entries(target) : []);
  for (const [name, part] of Object.entries(patch)) {
    if (part === null) members.delete(name);
    else members.set(name, mergePatched(members.get(name), part));
  }
  return Object.fromEntries(members);
}

/**
 * The order in which a patch's operations are applied. `remove` comes before `add`, so if a patch does both to one
 * element, the element ends up in the set. That matches the merge, in which an addition wins.
 */
const VERBS = ["rename", "set", "increment", "remove", "add"] as const;
const FOREIGN_VERB = /^(\$(set|unset|rename|inc|push|pull|addToSet)|decrement)$/;

function operationsOf(patch: Json): Operation[] {
  const example = '{"increment":{"/stock":-3},"add":{"/tags":["a"]},"remove":{"/tags":["b"]}}';
  if (!isJsonObject(patch)) throw new Refusal(`the patch must be an object such as ${example}`);
  const unknown = Object.keys(patch).find((name) => name !== "initial" && !VERBS.some((verb) => verb === name));
  if (unknown !== undefined) {
    const name = JSON.stringify(unknown);
    const known = `the operations are "set", "rename", "increment", "add" and "remove", as in ${example}`;
    if (FOREIGN_VERB.test(unknown)) throw new Refusal(`the patch has ${name}, but ${known}`);
    const set = `"set":{${JSON.stringify(pointerOf([unknown]))}:…}`;
    throw new Refusal(`the patch has ${name}, which is no operation: to set that field, write ${set}; ${known}`);
  }
  const operations = VERBS.flatMap((verb) => {
    const { [verb]: paths = {} } = patch;
    if (!isJsonObject(paths)) throw new Refusal(`"${verb}" must be an object with paths, as in ${example}`);
    return Object.entries(paths).map(([path, argument]) => operationOf(verb, path, argument));
  });
  refuseChains(operations.flatMap((each) => (each.verb === "rename" ? [each.path, pointerOf(each.to)] : [])));
  return operations;
}

/** Renames that share a path would depend on their order, and a repeated patch would move the value once more. */
function refuseChains(paths: readonly string[]): void {
  if (paths.length > 2 * RENAMES_MAX) throw new Refusal(`the patch renames more than ${RENAMES_MAX} fields`);
  const sorted = paths.map((path) => `${path}/`).sort();
  const twice = sorted.find((path, at) => sorted[at + 1]?.startsWith(path));
  if (twice !== undefined)
    throw new Refusal(
      `"rename" has ${JSON.stringify(twice.slice(0, -1))} twice, or with a path inside it: use two patches`,
    );
}

/** Whether the operation assigns a value without regard to the old one. The others change a number or a set. */
export function isAssigning({ verb }: Pick<Operation, "verb">): boolean {
  return verb === "set" || verb === "rename";
}

/**
 * Moves a field. A missing one is left missing, so that the patch can be repeated. Another value at the new name is
 * never overwritten.
 */
function renamed(
  value: Json | undefined,
  operation: Operation & { readonly verb: "rename" },
  draft: Draft,
): Json | undefined {
  const { path, names, to } = operation;
  const fieldAt = (fields: readonly string[]): Json | undefined =>
    fields.reduce<Json | undefined>((parent, name, depth) => {
      if (isJsonList(parent))
        throw mismatch(
          operation,
          0,
          `a list at ${pointerOf(fields.slice(0, depth))}, and only fields of objects can be renamed`,
        );
      return isJsonObject(parent) ? memberOf(parent, name) : undefined;
    }, value);
  const moved = fieldAt(names);
  if (moved === undefined) return value;
  const there = fieldAt(to) ?? null;
  if (there !== null && moved !== null && !sameJson(there, moved))
    throw new Refusal(
      `"rename" at ${JSON.stringify(path)} is not possible: ${JSON.stringify(pointerOf(to))} has another value already; delete one of the two fields first`,
    );
  if (to.length + depthOf(moved) > sharedLimits.jsonDepthMax)
    throw new Refusal(`"rename" would nest the value more than ${sharedLimits.jsonDepthMax} levels deep`);
  const removal = names.reduceRight<Json>((inner, name) => Object.fromEntries([[name, inner]]), null);
  return draft.operated(
    mergePatched(value, removal),
    { verb: "set", path: pointerOf(to), names: to, value: moved ?? there },
    0,
  );
}

function operationOf(verb: Operation["verb"], path: string, argument: Json): Operation {
  const names = namesOfPointer(path);
  const where = `"${verb}" at ${JSON.stringify(path)}`;
  if (names === undefined) {
    const meant = pointerOf(path.split(/[./]/).filter(Boolean));
    throw new Refusal(`${where}: a path is a JSON Pointer, such as ${JSON.stringify(meant)}`);
  }
  if (names.includes("*")) throw new Refusal(`${where}: a patch names one path, and "*" matches many`);
  if (names.length + depthOf(argument) > sharedLimits.jsonDepthMax) {
    throw new Refusal(`${where} would nest the value more than ${sharedLimits.jsonDepthMax} levels deep`);
  }
  if (verb === "set") return { verb, path, names, value: argument };
  if (verb === "rename") {
    const to = typeof argument === "string" ? namesOfPointer(argument) : undefined;
    if (names.length > 0 && to !== undefined && to.length > 0 && !to.includes("*")) return { verb, path, names, to };
    throw new Refusal(`${where} needs the JSON Pointer of one field as its new name, as in {"/assignee":"/owner"}`);
  }
  if (verb !== "increment") {
    if (!isJsonList(argument)) throw new Refusal(`${where} needs a list of elements, such as ["a"]`);
    return { verb, path, names, elements: argument };
  }
  if (!isJsonNumber(argument)) throw new Refusal(`${where} needs a number, not ${kindOf(argument)}`);
  if (!isAddable(argument)) throw new Refusal(`${where}: the number has too many digits`);
  return { verb, path, names, by: argument };
}

function depthOf(value: Json): number {
  if (!isJsonList(value) && !isJsonObject(value)) return 0;
  return 1 + Object.values(value).reduce((most: number, part) => Math.max(most, depthOf(part)), 0);
}

/**
 * Limits the time for a patch. Adding to a set or removing from it reads the whole set, and finding a list element by
 * an ID that is itself a list or an object reads that whole ID. One patch may do so this many times for the same set or
 * ID. Only a patch that names one place by many different paths exceeds the limit, and it would take quadratic time.
 */
const READS_MAX = 16;

/** The value while a patch's operations change it. */
class Draft {
  /**
   * The objects and lists inside the value that this patch has already copied in order to change them. Its later
   * operations change these copies in place, so that a long patch copies each part only once.
   */
  readonly #owned = new Set<Json>();
  readonly #indexes = new Map<Json, ListIndex>();
  /**
   * Counts the patch's expensive reads, so that `READS_MAX` can keep it from taking quadratic time. There are two
   * kinds. Adding to a set or removing from it reads all its elements. And finding a list element by a field, as in
   * `sku=pen`, reads that field's whole value, which may itself be a large list or object. The map's key is the set or
   * the field's value.
   */
  readonly #reads = new Map<Json | undefined, number>();

  operated(value: Json | undefined, operation: InPlace, depth: number): Json | undefined {
    const name = operation.names[depth];
    if (name === undefined) {
      const result = operatedHere(value, operation);
      this.#noteRead(value, result);
      return result;
    }
    if (isJsonList(value))
      return this.#operatedIn(this.#owned.has(value) ? (value as Json[]) : [...value], operation, depth);
    if (value !== undefined && !isJsonObject(value))
      throw mismatch(operation, depth, `${kindOf(value)}, not an object`);
    const member = this.operated(value && memberOf(value, name), operation, depth + 1);
    if (member === undefined) return value;
    const copy = value !== undefined && this.#owned.has(value) ? value : { ...value };
    this.#owned.add(copy);
    setMember(copy, name, member);
    return copy;
  }

  #operatedIn(list: Json[], operation: InPlace, depth: number): Json {
    this.#owned.add(list);
    const [name = "", member] = operation.names.slice(depth, depth + 2);
    const at = INDEX.test(name) ? Number(name) : this.#indexOf(list).find(name);
    const element = list[at];
    if (element === undefined) throw mismatch(operation, depth, `a list without the element ${JSON.stringify(name)}`);
    list[at] = this.operated(element, operation, depth + 1) as Json;
    if (member === undefined && operation.verb === "set") this.#indexes.delete(list);
    if (member !== undefined && isJsonObject(element)) this.#indexes.get(list)?.changed(at, member);
    return list;
  }

  #indexOf(list: readonly Json[]): ListIndex {
    const index = this.#indexes.get(list) ?? new ListIndex(list, (id) => this.#noteRead(id, id));
    this.#indexes.set(list, index);
    return index;
  }

  /**
   * Counts that an operation of the patch has read all of the list or object `part`, as adding to a set does. The patch
   * is rejected if that happens more than `READS_MAX` times, because it would take quadratic time. `next` is the value
   * that replaces `part`, and inherits the count.
   */
  #noteRead(part: Json | undefined, next: Json | undefined): void {
    if (!isJsonList(next) && !isJsonObject(next)) return;
    const reads = (this.#reads.get(part) ?? 0) + 1;
    if (reads > READS_MAX)
      throw new Refusal(`the patch changes one set or identity more than ${READS_MAX} times; use one path for it`);
    this.#reads.set(next, reads);
  }
}

function operatedHere(value: Json | undefined, operation: InPlace): Json | undefined {
  const depth = operation.names.length;
  if (operation.verb === "set") return operation.value;
  if (operation.verb === "increment") {
    if (value === undefined) return addDecimals(0, operation.by);
    if (!isJsonNumber(value)) throw mismatch(operation, depth, `${kindOf(value)}, not a number`);
    if (!isAddable(value)) throw mismatch(operation, depth, "a number with too many digits");
    return addDecimals(value, operation.by);
  }
  if (value !== undefined && !isJsonList(value)) throw mismatch(operation, depth, `${kindOf(value)}, not a list`);
  const named = new Map(operation.elements.map((element) => [canonicalJson(element), element]));
  if (operation.verb === "remove") return value?.filter((element) => !named.has(canonicalJson(element)));
  for (const element of value ?? []) named.delete(canonicalJson(element));
  return [...(value ?? []), ...named.values()];
}

function mismatch({ verb, path, names }: Operation, depth: number, found: string): Refusal {
  const place = depth === 0 ? "the value" : JSON.stringify(pointerOf(names.slice(0, depth)));
  return new Refusal(`"${verb}" at ${JSON.stringify(path)} is not possible: ${place} is ${found}`);
}

function kindOf(value: Json): string {
  if (value === null) return "null";
  if (isJsonNumber(value)) return "a number";
  return isJsonList(value) ? "a list" : isJsonObject(value) ? "an object" : `a ${typeof value}`;
}
