/** The item that SDKs see of concurrent versions in an available table: merged by attribute, and the newest where they conflict. */
import {
  compareAge,
  decodeState,
  EMPTY_STATE,
  mergeVersions,
  Reader,
  receiptsIn,
  recordChanges,
  versionsOf,
} from "@kvorum/core";
import type { Got, Hashing, Json, KeyState, MergeRules, OpenPath, Sibling, Step } from "@kvorum/core";
import type { Action, Path, Term, Update } from "../expressions/tree.js";
import { readItem } from "../values/read.js";
import { equalValues } from "../values/compare.js";
import { attributeOf, type AttributeValue, type Item, membersOf, setAttribute } from "../values/value.js";
import { decodeItem, encodeItem, ITEM_TYPE } from "./stored.js";
import type { WriteRules } from "./write.js";

/** Of an available table's bucket. So the conflict inbox merges as the door does. */
export const ITEM_RULES: MergeRules = { "": "attributes" };

export interface Merged {
  /** Undefined if there is no item. */
  readonly bytes: Uint8Array | undefined;
  /** The attributes in which versions conflict. */
  readonly open: readonly string[];
}

/** How many bytes of receipts a change record keeps: those of about the last 300 increments. */
const RECEIPT_BYTES = 4096;
const NONE: readonly never[] = [];

export function stateIn({ text }: Hashing, { body }: Pick<Got, "body">): KeyState {
  return body.length === 0 ? EMPTY_STATE : decodeState(new Reader(text, body));
}

/** The item in the answer to a read, of either kind of table. */
export function itemBytesIn(hashing: Hashing, got: Pick<Got, "body">): Uint8Array | undefined {
  return merged(hashing, versionsOf(stateIn(hashing, got))).bytes;
}

export function merged({ text, keyedHash }: Hashing, siblings: readonly Sibling[]): Merged {
  const newest = siblings.length > 1 ? siblings.toSorted(compareAge).at(-1) : siblings[0];
  if (newest === undefined || newest.deleted) return { bytes: undefined, open: NONE };
  if (siblings.every((each) => each === newest || each.deleted)) return { bytes: newest.value, open: NONE };
  const open: string[] = [];
  const decide = ({ steps, candidates }: OpenPath): { readonly value: Json | undefined } | undefined => {
    if (typeof steps[0] === "string") open.push(steps[0]);
    return candidates.at(-1);
  };
  const { bytes } = mergeVersions(siblings, ITEM_RULES, { text, keyedHash, decide });
  try {
    return { bytes: canonicalItemBytes(bytes ?? newest.value), open };
  } catch {
    // A sum has left the range of numbers. No attribute has the empty name, so it stands for the whole item.
    return { bytes: newest.value, open: [...open, ""] };
  }
}

/** A merged or decided item as it must be stored: a merged set may be unsorted, or empty. Throws if it is no item. */
export function canonicalItemBytes(bytes: Uint8Array): Uint8Array {
  return encodeItem(readItem(withoutEmptySets(decodeItem(bytes))));
}

function withoutEmptySets(item: Item): Item {
  const kept = Object.entries(item).filter(([, value]) => membersOf(value)?.length !== 0);
  return Object.fromEntries(kept.map(([name, value]) => [name, value.M ? { M: withoutEmptySets(value.M) } : value]));
}

/**
 * An update must not decide conflicts in attributes that it does not name: they wait for a person. So it replaces only
 * versions that agree in these. Returns them and their new item, or undefined if the update must replace all versions.
 */
export function besideConflicts(
  hashing: Hashing,
  siblings: readonly Sibling[],
  { bytes, open }: Merged,
  update: Update,
  after: Uint8Array,
): { readonly replaced: readonly Sibling[]; readonly value: Uint8Array } | undefined {
  const touched = update.map(({ path }) => path[0]);
  const waiting = open.filter((name) => !touched.includes(name));
  if (bytes === undefined || waiting.length === 0 || waiting.includes("")) return undefined;
  const [shown, next] = [decodeItem(bytes), decodeItem(after)];
  const agree = (a: Item, b: Item, names: readonly string[]): boolean =>
    names.every((name) => equalValues(attributeOf(a, name), attributeOf(b, name)));
  const versions = siblings.filter(({ deleted }) => !deleted).map((each) => [each, decodeItem(each.value)] as const);
  for (const [, one] of versions) {
    const replaced = versions.filter(([, other]) => agree(one, other, waiting)).map(([each]) => each);
    const item: Record<string, AttributeValue> = decodeItem(merged(hashing, replaced).bytes as Uint8Array);
    if (!agree(item, shown, touched)) continue;
    for (const name of touched) {
      const value = attributeOf(next, name);
      if (value === undefined) delete item[name];
      else setAttribute(item, name, value);
    }
    return { replaced, value: encodeItem(item) };
  }
  return undefined;
}

/** The change record of a write that replaces these versions. `receipt`: 8 bytes that all its attempts share. */
export function changesOf(
  { text, keyedHash }: Hashing,
  replaced: readonly Sibling[],
  value: Uint8Array,
  update: Update,
  receipt: Uint8Array,
): Uint8Array | undefined {
  const increments = new Set(update.filter(isIncrement).map(({ path }) => JSON.stringify(stepsToNumber(path))));
  const isIncremented = (steps: readonly Step[]): boolean => increments.has(JSON.stringify(steps));
  const isCrowded = replaced.some(({ changes }) => receiptsIn(changes).length > RECEIPT_BYTES);
  const counting = increments.size === 0 ? {} : { receipt, isIncremented, isSettled: () => isCrowded };
  return recordChanges(replaced, { value, contentType: ITEM_TYPE }, ITEM_RULES, { text, keyedHash, ...counting });
}

/** Whether the write means the same if it takes the item for absent, and is merged with it later. */
export function needsNoItem({ condition, update = [] }: WriteRules): boolean {
  const isAddition = (action: Action): boolean =>
    action.op === "ADD" || (action.op === "SET" && "value" in action.term);
  return condition === undefined && update.every((action) => action.path.length === 1 && isAddition(action));
}

export const hasIncrement = (update: Update): boolean => update.some(isIncrement);

/** `ADD n :x`, `SET n = n + :x`, and the same with a number that starts at zero. */
function isIncrement(action: Action): boolean {
  if (action.op !== "SET") return action.op === "ADD" && action.value.N !== undefined;
  const { path, term } = action;
  const isOwn = (part: Term): boolean => {
    if ("path" in part) return JSON.stringify(part.path) === JSON.stringify(path);
    return "op" in part && isOwn(part.left) && "value" in part.right && part.right.value.N === "0";
  };
  return "op" in term && (term.op === "+" || term.op === "-") && isOwn(term.left) && "value" in term.right;
}

function stepsToNumber(path: Path): readonly (string | number)[] {
  return path.flatMap((step, at) => [step, at === path.length - 1 ? "N" : "M"]);
}
