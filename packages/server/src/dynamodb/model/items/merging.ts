/**
 * The item that SDKs see if an eventually consistent table has concurrent versions of it. They are merged attribute by
 * attribute, with the newest value where they conflict, except for a set that one writer has emptied (`emptiedSet`). If
 * the newest version is a delete, there is no item.
 */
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

/**
 * The merge rules of the bucket that holds an eventually consistent DynamoDB table: the whole value (the path "") is
 * merged attribute by attribute. They are a setting of the bucket, so that Kvorum's other APIs, in which people resolve
 * conflicts, merge an item by the same rules as the DynamoDB API.
 */
export const ITEM_RULES: MergeRules = { "": "attributes" };

export interface Merged {
  /** The merged item's stored JSON; undefined if there is no item. */
  readonly bytes: Uint8Array | undefined;
  /** The names of the top-level attributes in which versions conflict, including those in `overflowed`. */
  readonly open: readonly string[];
  /**
   * The conflicts in which one writer has emptied a set while others added to it. The merged item shows a *blended* set
   * there, which `emptiedSet` computes from those changes, instead of one of the conflicting values.
   */
  readonly blended?: readonly OpenPath[];
  /**
   * The attributes whose merged value is not valid in DynamoDB, as when concurrent increments add up to a number that
   * is out of range. For these, the merged item has the newest version's value, or none if that version lacks the
   * attribute.
   */
  readonly overflowed?: readonly string[];
}

const SET_TYPES = ["SS", "NS", "BS"] as const;
/**
 * A size budget without a limit, for validating the values of a merged item. The merge of concurrent versions may be
 * larger than any single write could make an item, and must still be readable.
 */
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
 * The value to show for a conflict in which one writer has emptied or removed a set while others have changed it;
 * undefined for any other conflict. Deleting a set's last member removes the attribute, which conflicts with concurrent
 * additions. The result has the added members. If the common ancestor is unknown, added and deleted members cannot be
 * told apart, and it has all members of the remaining sets.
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

/**
 * Brings a merged or resolved item into the canonical form in which it must be stored: sets are sorted, and sets
 * without members and values without a type (`{}`) are removed, except inside lists. Empty strings, lists and maps
 * stay. Throws if what remains is not a valid item.
 */
export function canonicalItemBytes(bytes: Uint8Array): Uint8Array {
  return encodeItem(readItem(withoutEmptied(decodeItem(bytes)), UNLIMITED));
}

/**
 * Whether an attribute's value has lost its content, and must be removed from the item. A merge may leave a set without
 * members. A value may also become `{}`: a person who resolves a conflict edits the item as plain JSON, and may remove
 * the type tag, such as the `S` in `{"S":"a"}`, like any other field.
 */
function isEmptied(value: AttributeValue): boolean {
  return membersOf(value)?.length === 0 || isDeepStrictEqual(value, {});
}

function withoutEmptied(item: Item): Item {
  const kept = Object.entries(item).filter(([, value]) => !isEmptied(value));
  return Object.fromEntries(kept.map(([name, value]) => [name, value.M ? { M: withoutEmptied(value.M) } : value]));
}

/**
 * The new versions to store when a write replaces an item's versions, `replaced`, by the item `value`. `update` has the
 * actions that have produced `value`, and is empty for a put. The write resolves a conflict at the item's root, the
 * conflicts at paths that those actions assign or remove, and those for which `decides` returns true. If other
 * conflicts remain, further versions are returned, which keep their conflicting values.
 */
export function versionsAfter(
  { text, keyedHash }: Hashing,
  replaced: readonly Sibling[],
  value: Uint8Array,
  update: Update,
  counting: Counting,
  decides: (question: OpenPath) => boolean = () => false,
): NewVersion[] {
  // If the newest version is a delete, the item counts as missing, even if older versions have a value. The write then
  // creates it anew, and keeps nothing of those versions.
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

/**
 * Whether a write to an eventually consistent table can run without having read the item: it has no condition, and any
 * update actions only add to top-level attributes or set them to literal values. Such a write can be applied as if the
 * item were absent, because a later merge combines it with the versions that it has not seen.
 */
export function needsNoItem({ condition, update = [] }: WriteRules): boolean {
  const isAddition = (action: Action): boolean =>
    action.op === "ADD" || (action.op === "SET" && "value" in action.term);
  return condition === undefined && update.every((action) => action.path.length === 1 && isAddition(action));
}
