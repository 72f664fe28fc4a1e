/** The item that SDKs see of concurrent versions in an available table: merged by attribute, and the newest where they conflict. */
import { isDeepStrictEqual } from "node:util";
import { besideConflicts, compareAge, decodeState, EMPTY_STATE, mergeVersions, Reader } from "@kvorum/core";
import type { Counting, NewVersion } from "@kvorum/core";
import type { Got, Hashing, Held, Json, KeyState, MergeRules, OpenPath, Sibling, Step } from "@kvorum/core";
import { type Action, type Path, type Term, type Update, valueAt } from "../expressions/tree.js";
import { readItem, Allowance, readValue } from "../values/read.js";
import { type AttributeValue, type Item, membersOf, type SetType, attributeOf } from "../values/value.js";
import { decodeItem, encodeItem, ITEM_TYPE } from "./stored.js";
import type { WriteRules } from "./write.js";

/** Of an available table's bucket. So the conflict inbox merges as the door does. */
export const ITEM_RULES: MergeRules = { "": "attributes" };

export interface Merged {
  /** Undefined if there is no item. */
  readonly bytes: Uint8Array | undefined;
  /** The attributes in which versions conflict. */
  readonly open: readonly string[];
  /** Where exactly, in the item's JSON. */
  readonly places?: readonly (readonly Step[])[];
  /** The conflicts at which the item has something else than the newest candidate. */
  readonly blended?: readonly OpenPath[];
}

const SET_TYPES = ["SS", "NS", "BS"] as const;
/** A merge may be larger than any write could make it. */
const UNLIMITED = new Allowance(Infinity);
const NONE: readonly never[] = [];

export function stateIn({ text }: Hashing, { body }: Pick<Got, "body">): KeyState {
  return body.length === 0 ? EMPTY_STATE : decodeState(new Reader(text, body));
}

const newestOf = (siblings: readonly Sibling[]): Sibling | undefined =>
  siblings.length > 1 ? siblings.toSorted(compareAge).at(-1) : siblings[0];

const shownAt = (path: OpenPath): Held | undefined => emptiedSet(path) ?? path.candidates.at(-1);

export function merged({ text, keyedHash }: Hashing, siblings: readonly Sibling[]): Merged {
  const newest = newestOf(siblings);
  if (newest === undefined || newest.deleted) return { bytes: undefined, open: NONE };
  if (siblings.every((each) => each === newest || each.deleted)) return { bytes: newest.value, open: NONE };
  const places: (readonly Step[])[] = [];
  const blended: OpenPath[] = [];
  const decide = (path: OpenPath): Held | undefined => {
    const chosen = shownAt(path);
    places.push(path.steps);
    if (chosen !== path.candidates.at(-1)) blended.push(path);
    return chosen;
  };
  const { bytes = newest.value } = mergeVersions(siblings, ITEM_RULES, { text, keyedHash, decide });
  let ofNewest: Item | undefined;
  const attributes = Object.entries(withoutEmptied(decodeItem(bytes))).flatMap(
    ([name, value]): [string, AttributeValue][] => {
      try {
        return [[name, readValue(value, UNLIMITED)]];
      } catch {
        // A sum has left the range of numbers.
        places.push([name]);
        const kept = attributeOf((ofNewest ??= decodeItem(newest.value)), name);
        return kept === undefined ? [] : [[name, kept]];
      }
    },
  );
  const open = places.map(([name]) => name).filter((name) => typeof name === "string");
  return { bytes: encodeItem(Object.fromEntries(attributes)), open, places, blended };
}

/**
 * A set goes with its last member, which is in conflict with the members that others have added. These stay. The deleted
 * ones stay too if the versions no longer tell which they were.
 */
function emptiedSet({ ancestor, candidates }: OpenPath): { readonly value: Json } | undefined {
  const membersIn = (value: Json | undefined, type: SetType): readonly string[] | undefined => {
    const members = (value as AttributeValue | undefined)?.[type];
    return Array.isArray(members) ? members : undefined;
  };
  const sets = candidates.map(({ value }) => value).filter((value) => value !== undefined);
  const type = SET_TYPES.find((each) => sets.every((set) => membersIn(set, each) !== undefined));
  if (type === undefined || sets.length === candidates.length) return undefined;
  const deleted = new Set(membersIn(ancestor?.value, type));
  const members = new Set(sets.flatMap((set) => membersIn(set, type) ?? []));
  return { value: { [type]: [...members].filter((member) => !deleted.has(member)) } };
}

/** A merged or decided item as it must be stored: a merged set may be unsorted, or empty. Throws if it is no item. */
export function canonicalItemBytes(bytes: Uint8Array): Uint8Array {
  return encodeItem(readItem(withoutEmptied(decodeItem(bytes)), UNLIMITED));
}

/** A set may have lost its members. And the inbox shows `S` in `{"S":"a"}` as a field, which a person may remove. */
function isEmptied(value: AttributeValue): boolean {
  return membersOf(value)?.length === 0 || isDeepStrictEqual(value, {});
}

function withoutEmptied(item: Item): Item {
  const kept = Object.entries(item).filter(([, value]) => !isEmptied(value));
  return Object.fromEntries(kept.map(([name, value]) => [name, value.M ? { M: withoutEmptied(value.M) } : value]));
}

/** Whether the update changes a number, a set or a map that is in conflict as a whole, instead of replacing it. */
export function buildsOnConflict(update: Update, { places = NONE }: Merged): boolean {
  const open = new Set(places.map((place) => JSON.stringify(place)));
  return (
    open.size > 0 &&
    update.some((action) => {
      const isRelative = action.op === "ADD" || action.op === "DELETE" || isIncrement(action);
      const steps = stepsToNumber(action.path).slice(0, isRelative ? undefined : -2);
      return open.has("[]") || steps.some((_, at) => open.has(JSON.stringify(steps.slice(0, at + 1))));
    })
  );
}

/** The versions of a write that replaces these. It decides the conflicts in the attributes that `decides` names. */
export function versionsAfter(
  { text, keyedHash }: Hashing,
  replaced: readonly Sibling[],
  value: Uint8Array,
  update: Update,
  counting: Counting,
  decides: (name: Step) => boolean = () => true,
): NewVersion[] {
  // Behind a delete, the writer has seen no item, even if older versions have one.
  const seen = newestOf(replaced)?.deleted === true ? NONE : replaced;
  let before: Item | undefined;
  // A number that starts elsewhere than at zero is set by its first write: a merge would count the start of each writer.
  const isCounted = (action: Action): boolean => {
    const start = startOf(action);
    if (start === undefined || start === "zero") return start === "zero";
    before ??= decodeItem(merged({ text, keyedHash }, seen).bytes ?? encodeItem({}));
    return valueAt(before, action.path) !== undefined;
  };
  const increments = new Set(update.filter(isCounted).map(({ path }) => JSON.stringify(stepsToNumber(path))));
  const isIncremented = (steps: readonly Step[]): boolean => increments.has(JSON.stringify(steps));
  const options = {
    text,
    keyedHash,
    ...counting,
    isIncremented,
    receipt: increments.size > 0 ? counting.receipt : undefined,
    decides: ({ steps: [name] }: OpenPath) => name === undefined || decides(name),
    encode: (item: Json) => encodeItem(item as Item),
  };
  return besideConflicts(seen, { value, contentType: ITEM_TYPE }, ITEM_RULES, options);
}

/** Whether the write means the same if it takes the item for absent, and is merged with it later. */
export function needsNoItem({ condition, update = [] }: WriteRules): boolean {
  const isAddition = (action: Action): boolean =>
    action.op === "ADD" || (action.op === "SET" && "value" in action.term);
  return condition === undefined && update.every((action) => action.path.length === 1 && isAddition(action));
}

export const hasIncrement = (update: Update): boolean => update.some(isIncrement);

const isIncrement = (action: Action): boolean => startOf(action) !== undefined;

/** Undefined unless the action adds to its own number, as `ADD n :x` and `SET n = n + …` do. Else where a missing number starts. */
function startOf(action: Action): "zero" | "other" | undefined {
  if (action.op !== "SET") return action.op === "ADD" && action.value.N !== undefined ? "zero" : undefined;
  const { path, term } = action;
  if (!("op" in term) || (term.op !== "+" && term.op !== "-")) return undefined;
  const isOwn = (part: Term): boolean =>
    "op" in part ? isOwn(part.left) : "path" in part && JSON.stringify(part.path) === JSON.stringify(path);
  const [own, amount] = term.op === "+" && isOwn(term.right) ? [term.right, term.left] : [term.left, term.right];
  if (!isOwn(own) || isOwn(amount)) return undefined;
  return !("op" in own) || ("value" in own.right && own.right.value.N === "0") ? "zero" : "other";
}

function stepsToNumber(path: Path): readonly (string | number)[] {
  return path.flatMap((step, at) => [step, at === path.length - 1 ? "N" : "M"]);
}
