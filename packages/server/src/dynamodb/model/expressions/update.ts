/**
 * Applies an update expression to an item. The values that it reads, such as `b` in `SET a = b`, and its list indexes
 * all refer to the item as it was before the update.
 */
import { type DynamoError, invalid } from "../errors.js";
import { ITEM_BYTES_MAX, NESTING_LEVELS_MAX } from "../limits.js";
import { sortMembers } from "../values/compare.js";
import { difference, sum } from "../values/number.js";
import { valueSize } from "../values/size.js";
import { isSetType, membersOf, setAttribute, typeOf } from "../values/value.js";
import type { AttributeValue, Item } from "../values/value.js";
import { type Action, byStep, childOf, type Path, type Term, type Update, valueAt } from "./tree.js";

/** One change that an update makes to an item: the value that `path` has afterwards, or undefined if it is removed. */
interface Edit {
  readonly path: Path;
  readonly value: AttributeValue | undefined;
}

export const updateTooLarge = (): DynamoError => invalid("Item size to update has exceeded the maximum allowed size");
const tooDeep = (): DynamoError => invalid("Nesting Levels have exceeded supported limits");
const wrongType = (): DynamoError => invalid("An operand in the update expression has an incorrect data type");

/** The paths that an update writes, which are the ones that `UPDATED_OLD` and `UPDATED_NEW` return. */
export const updatedPaths = (update: Update): Path[] => update.map((action) => action.path);

/**
 * A value of the type that an update's action writes, so that an update which would give an index's key attribute the
 * wrong type can be rejected before the item is read. It is the action's literal value, or a made-up one for `+`, `-`
 * and `list_append`. Undefined for a REMOVE, and if the type depends on the stored item.
 */
export function sampleOf(action: Action): AttributeValue | undefined {
  if (action.op !== "SET") return action.op === "REMOVE" ? undefined : action.value;
  const { term } = action;
  if ("value" in term) return term.value;
  if ("path" in term || term.op === "if_not_exists") return undefined;
  return term.op === "list_append" ? { L: [] } : { N: "0" };
}

/**
 * The size in bytes of the data that an update expression brings with it: each action's top-level attribute name and
 * literal values, by Amazon's rules. By this, an update or a transaction that is too large is rejected before any item
 * is read. A value that is used several times counts each time, and a REMOVE counts nothing.
 */
export function broughtBytes(update: Update): number {
  const inTerm = (term: Term): number =>
    "op" in term ? inTerm(term.left) + inTerm(term.right) : "value" in term ? valueSize(term.value) : 0;
  const inAction = (action: Action): number =>
    action.op === "REMOVE"
      ? 0
      : Buffer.byteLength(action.path[0]) + inTerm(action.op === "SET" ? action.term : { value: action.value });
  return update.reduce((bytes, action) => bytes + inAction(action), 0);
}

/**
 * Applies an update expression's actions, and returns the new item, which shares its unchanged parts with `item`. For a
 * missing item, pass its key. Throws a ValidationException if the update does not fit the item. The result may exceed
 * the size limit for an item, and the caller must then reject it.
 */
export function applyUpdate(update: Update, item: Item): Item {
  let writtenBytes = 0;
  const edits = update.map((action): Edit => {
    const value = resultOf(action, item);
    if (value !== undefined) {
      // A short expression can copy a large attribute hundreds of times. So the sizes of the written values are added
      // up here, and the update fails as soon as they exceed the limit for an item.
      writtenBytes += valueSize(value);
      if (writtenBytes > ITEM_BYTES_MAX) throw updateTooLarge();
      if (action.path.length - 1 + levelsOf(value) > NESTING_LEVELS_MAX) throw tooDeep();
    }
    return { path: action.path, value };
  });
  return edited({ M: item }, edits, 0).M as Item;
}

function levelsOf(value: AttributeValue): number {
  const children = value.M === undefined ? value.L : Object.values(value.M);
  return 1 + (children?.reduce((deepest, child) => Math.max(deepest, levelsOf(child)), 0) ?? 0);
}

function resultOf(action: Action, item: Item): AttributeValue | undefined {
  if (action.op === "REMOVE") return undefined;
  if (action.op === "SET") return termValue(action.term, item);
  const { op, value } = action;
  const before = valueAt(item, action.path);
  if (before === undefined) return op === "ADD" ? value : undefined;
  const type = typeOf(value);
  if (type !== typeOf(before)) throw action.older ? invalid("Type mismatch for attribute to update") : wrongType();
  if (!isSetType(type)) return combined(type === "L" ? "list_append" : "+", before, value);
  const members = new Set(membersOf(before));
  for (const member of value[type] ?? []) {
    if (op === "ADD") members.add(member);
    else members.delete(member);
  }
  return members.size === 0 ? undefined : { [type]: sortMembers(type, [...members]) };
}

function termValue(term: Term, item: Item): AttributeValue {
  if ("value" in term) return term.value;
  if ("path" in term) {
    const value = valueAt(item, term.path);
    if (value !== undefined) return value;
    throw invalid("The provided expression refers to an attribute that does not exist in the item");
  }
  if (term.op !== "if_not_exists") return combined(term.op, termValue(term.left, item), termValue(term.right, item));
  return ("path" in term.left ? valueAt(item, term.left.path) : undefined) ?? termValue(term.right, item);
}

function combined(op: "+" | "-" | "list_append", a: AttributeValue, b: AttributeValue): AttributeValue {
  if (op === "list_append") {
    if (a.L === undefined || b.L === undefined) throw wrongType();
    // Each element takes at least a byte, so a longer list cannot fit. This is checked here, so that nested calls of
    // `list_append` do not build a list of millions before it is measured.
    if (a.L.length + b.L.length > ITEM_BYTES_MAX) throw updateTooLarge();
    return { L: a.L.concat(b.L) };
  }
  if (a.N === undefined || b.N === undefined) throw wrongType();
  return { N: op === "+" ? sum(a.N, b.N) : difference(a.N, b.N) };
}

/**
 * Returns a copy of `parent`, a list or map within an item, with `edits` applied. The first `depth` steps of each
 * edit's path lead to `parent`. Throws if a path goes through something that is missing, or is not the list or map that
 * the path needs.
 */
function edited(parent: AttributeValue | undefined, edits: readonly Edit[], depth: number): AttributeValue {
  const children = new Map<string | number, AttributeValue | undefined>();
  for (const [step, below] of byStep(edits, (edit) => edit.path, depth)) {
    if (parent?.[typeof step === "number" ? "L" : "M"] === undefined) {
      throw invalid("The document path provided in the update expression is invalid for update");
    }
    const last = below.find((edit) => edit.path.length === depth + 1);
    children.set(step, last === undefined ? edited(childOf(parent, step), below, depth + 1) : last.value);
  }
  if (parent?.L !== undefined) return { L: editedList(parent.L, children) };
  const map = { ...parent?.M };
  for (const [name, child] of children) {
    if (child === undefined) delete map[name];
    else setAttribute(map, String(name), child);
  }
  return { M: map };
}

/**
 * A copy of the list `before` in which the elements at the indexes in `children` are replaced, or removed if their new
 * value is undefined. Elements that are set past its end are appended, in the order of their indexes.
 */
function editedList(
  before: readonly AttributeValue[],
  children: ReadonlyMap<string | number, AttributeValue | undefined>,
): AttributeValue[] {
  const elements: (AttributeValue | undefined)[] = [...before];
  for (const index of [...children.keys()].map(Number).sort((a, b) => a - b)) {
    elements[Math.min(index, elements.length)] = children.get(index);
  }
  return elements.filter((element) => element !== undefined);
}
