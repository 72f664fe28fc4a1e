/** The item that SDKs see of concurrent versions in an available table: merged by attribute, and the newest where they conflict. */
import { isDeepStrictEqual } from "node:util";
import { besideConflicts, compareAge, decodeState, EMPTY_STATE, mergeVersions, Reader } from "@kvorum/core";
import type { Counting, NewVersion } from "@kvorum/core";
import type { Got, Hashing, Held, Json, KeyState, MergeRules, OpenPath, Sibling, PathStep } from "@kvorum/core";
import { type Action, type Path, type Update, valueAt } from "../expressions/tree.js";
import { readItem, Allowance, readValue } from "../values/read.js";
import { type AttributeValue, type Item, membersOf, type SetType, attributeOf } from "../values/value.js";
import { decodeItem, encodeItem, ITEM_TYPE } from "./stored.js";
import { meaningOf } from "./update-meaning.js";
import type { WriteRules } from "./write.js";

/** Of an available table's bucket. So the conflict inbox merges as the API does. */
export const ITEM_RULES: MergeRules = { "": "attributes" };

export interface Merged {
  /** Undefined if there is no item. */
  readonly bytes: Uint8Array | undefined;
  /** The attributes in which versions conflict. */
  readonly open: readonly string[];
  /** The conflicts at which the item has a set that is no candidate. */
  readonly blended?: readonly OpenPath[];
  /** The attributes in which a sum has left the range of numbers. The item has those of the newest version. */
  readonly overflowed?: readonly string[];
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
  const places: (readonly PathStep[])[] = [];
  const blended: OpenPath[] = [];
  const overflowed: string[] = [];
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
        overflowed.push(name);
        const kept = attributeOf((ofNewest ??= decodeItem(newest.value)), name);
        return kept === undefined ? [] : [[name, kept]];
      }
    },
  );
  const open = [...places.map(([name]) => name).filter((name) => typeof name === "string"), ...overflowed];
  return { bytes: encodeItem(Object.fromEntries(attributes)), open, blended, overflowed };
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

/**
 * The versions of a write that replaces these. `update`: the actions that have made `value`. It decides the conflicts in what those
 * assign or remove, and the ones that `decides` names.
 */
export function versionsAfter(
  { text, keyedHash }: Hashing,
  replaced: readonly Sibling[],
  value: Uint8Array,
  update: Update,
  counting: Counting,
  decides: (question: OpenPath) => boolean = () => false,
): NewVersion[] {
  // Behind a delete, the writer has seen no item, even if older versions have one.
  const seen = newestOf(replaced)?.deleted === true ? NONE : replaced;
  let before: Item | undefined;
  const has = (path: Path): boolean =>
    valueAt((before ??= decodeItem(merged({ text, keyedHash }, seen).bytes ?? encodeItem({}))), path) !== undefined;
  const { isAssigned, isIncremented, hasIncrements } = meaningOf(update, has);
  const options = {
    text,
    keyedHash,
    ...counting,
    isIncremented,
    receipt: hasIncrements ? counting.receipt : undefined,
    isRelative: (steps: readonly PathStep[]) => !isAssigned(steps),
    decides: (question: OpenPath) => question.path === "" || isAssigned(question.steps) || decides(question),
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
