/**
 * Expressions after parsing, with their placeholders replaced. They are plain JSON, since they travel between nodes.
 */
import { attributeOf, type AttributeValue, type Item } from "../values/value.js";

/** A document path: an attribute's name, followed by keys of maps and indexes of lists. */
export type Path = readonly [string, ...(string | number)[]];

export type Operand = { readonly path: Path } | { readonly value: AttributeValue } | { readonly size: Path };

export type Comparator = "=" | "<>" | "<" | "<=" | ">" | ">=";

/**
 * A comparison or a function in a condition. The first operand is what is tested, and the others are what it is tested
 * against.
 */
export interface Test {
  readonly op:
    | Comparator
    | "BETWEEN"
    | "IN"
    | "attribute_exists"
    | "attribute_not_exists"
    | "attribute_type"
    | "begins_with"
    | "contains";
  readonly operands: readonly Operand[];
}

/** A logical combination of conditions. NOT has exactly one. */
export interface Junction {
  readonly op: "AND" | "OR" | "NOT";
  readonly conditions: readonly Condition[];
}

export type Condition = Test | Junction;

/** The right side of a SET. */
export type Term =
  | { readonly path: Path }
  | { readonly value: AttributeValue }
  | { readonly op: "+" | "-" | "if_not_exists" | "list_append"; readonly left: Term; readonly right: Term };

export type Action =
  | { readonly op: "SET"; readonly path: Path; readonly term: Term }
  | { readonly op: "REMOVE"; readonly path: Path }
  /** `older` marks an action from the legacy `AttributeUpdates`, whose errors Amazon words differently. */
  | { readonly op: "ADD" | "DELETE"; readonly path: Path; readonly value: AttributeValue; readonly older?: true };

/** The actions of an update expression. No two of their paths overlap. */
export type Update = readonly Action[];

/** The paths of a projection expression. No two of them overlap. */
export type Projection = readonly Path[];

/** One comparison of a key condition, with the attribute on the left. */
export interface KeyTerm {
  readonly name: string;
  readonly operator: Exclude<Comparator, "<>"> | "BETWEEN" | "begins_with";
  /** The values to compare with: two for BETWEEN, and otherwise one. */
  readonly values: readonly AttributeValue[];
}

export type KeyCondition = readonly KeyTerm[];

export const isSamePath = (a: Path, b: Path): boolean => a.length === b.length && a.every((step, at) => step === b[at]);

export function childOf(value: AttributeValue, step: string | number): AttributeValue | undefined {
  if (typeof step === "number") return value.L?.[step];
  return value.M === undefined ? undefined : attributeOf(value.M, step);
}

export function valueAt(item: Item, path: Path): AttributeValue | undefined {
  let value = attributeOf(item, path[0]);
  for (let at = 1; at < path.length && value !== undefined; at++) value = childOf(value, path[at] as string | number);
  return value;
}

export function operandsOf(condition: Condition): readonly Operand[] {
  return "conditions" in condition ? condition.conditions.flatMap(operandsOf) : condition.operands;
}

/** The paths that a condition reads. */
export function pathsOf(condition: Condition): Path[] {
  return operandsOf(condition).flatMap((each) => ("value" in each ? [] : ["path" in each ? each.path : each.size]));
}

/**
 * Groups things by one step of their document paths: the name or list index at position `depth`, where 0 is the
 * attribute's name.
 */
export function byStep<T>(things: readonly T[], pathOf: (thing: T) => Path, depth: number): Map<string | number, T[]> {
  const groups = new Map<string | number, T[]>();
  for (const thing of things) {
    const step = pathOf(thing)[depth] as string | number;
    const group = groups.get(step);
    if (group === undefined) groups.set(step, [thing]);
    else group.push(thing);
  }
  return groups;
}
