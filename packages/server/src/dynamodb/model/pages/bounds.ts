/**
 * Applies a Query's key condition in two ways: `boundsOf` turns its comparison on a sort key into the range of stored
 * key texts (`keyText`) to read, and `isInRange` tells whether a given item satisfies the whole condition.
 */
import type { Bounds } from "@kvorum/core";
import { holds } from "../expressions/evaluate.js";
import type { KeyRange } from "../expressions/key-condition.js";
import type { KeyTerm } from "../expressions/tree.js";
import { attributesOf } from "../items/keys.js";
import { equalValues } from "../values/compare.js";
import { keyText, type KeySchema } from "../values/keys.js";
import { attributeOf, type Item } from "../values/value.js";

/** The smallest text that sorts after `text`. */
const after = (text: string): string => `${text}\0`;

export function boundsOf(term: KeyTerm | undefined): Bounds {
  if (term === undefined) return {};
  const [first = "", second = first] = term.values.map(keyText);
  switch (term.operator) {
    case "=":
    case "BETWEEN":
      return { start: first, end: after(second) };
    case "<":
      return { end: first };
    case "<=":
      return { end: after(first) };
    case ">":
      return { start: after(first) };
    case ">=":
      return { start: first };
    case "begins_with":
      return { prefix: first };
  }
}

/** The bounds of a range of stored sort keys that contains only `text`. */
export const only = (text: string): Bounds => ({ start: text, end: after(text) });

export function isInRange(item: Item, schema: KeySchema, { hash, equal, last }: KeyRange): boolean {
  const attributes = attributesOf(schema);
  if (![...hash, ...equal].every((value, at) => equalValues(value, attributeOf(item, attributes[at]?.name ?? ""))))
    return false;
  if (last === undefined) return true;
  return holds(
    { op: last.operator, operands: [{ path: [last.name] }, ...last.values.map((value) => ({ value }))] },
    item,
  );
}
