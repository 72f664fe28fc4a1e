/** Finds the keys in a WHERE: the one item that a write names, or the ranges that a SELECT must read. */
import { invalid } from "../errors.js";
import { isKeyOperator, type KeyRange, MIRRORED } from "../expressions/key-condition.js";
import type { Condition, KeyTerm, Operand } from "../expressions/tree.js";
import { SELECT_RANGES_MAX } from "../limits.js";
import { compareValues } from "../values/compare.js";
import { checkKeyValue, type KeyAttribute, type KeySchema } from "../values/keys.js";
import { type AttributeValue, type Item, type KeyValue, scalarOf, setAttribute, typeOf } from "../values/value.js";
import type { Ordering } from "./statement.js";

/** The conditions that must all hold. */
function conjuncts(where: Condition | undefined): Condition[] {
  if (where === undefined) return [];
  return where.op === "AND" ? where.conditions.flatMap(conjuncts) : [where];
}

/** The values that a test compares the attribute with, if it has no other operands. */
function valuesAgainst(name: string, [first, ...others]: readonly Operand[]): AttributeValue[] | undefined {
  const isIt = first !== undefined && "path" in first && first.path.length === 1 && first.path[0] === name;
  return isIt && others.every((each) => "value" in each) ? others.map((each) => each.value) : undefined;
}

/** The condition as a term of a key condition on this attribute, if it is one. */
function termOn(name: string, condition: Condition): KeyTerm | undefined {
  if (!("operands" in condition) || !isKeyOperator(condition.op)) return undefined;
  const values = valuesAgainst(name, condition.operands);
  if (values !== undefined) return { name, operator: condition.op, values };
  const operator = MIRRORED[condition.op];
  const onTheLeft = valuesAgainst(name, condition.operands.toReversed());
  return operator === null || onTheLeft === undefined ? undefined : { name, operator, values: onTheLeft };
}

function checkFits({ name, type }: KeyAttribute, value: AttributeValue, role: keyof KeySchema): void {
  if (typeOf(value) === type) return checkKeyValue(name, value, role);
  throw invalid(`Key attribute's data type should match its data type in table's schema: Key ${name}`);
}

/** The key of the one item that a WHERE names, and the rest of it. Undefined without an equality on each key attribute. */
export function itemNamedBy(
  where: Condition | undefined,
  schema: KeySchema,
): { readonly key: Item; readonly rest: readonly Condition[] } | undefined {
  const rest = conjuncts(where);
  const key: Record<string, AttributeValue> = {};
  for (const role of ["hash", "range"] as const) {
    for (const attribute of schema[role]) {
      const terms = rest.map((condition) => termOn(attribute.name, condition));
      const at = terms.findIndex((term) => term?.operator === "=");
      const value = terms[at]?.values[0];
      if (value === undefined) return undefined;
      checkFits(attribute, value, role);
      setAttribute(key, attribute.name, value);
      rest.splice(at, 1);
    }
  }
  return { key, rest };
}

/** Values among which the attribute must be for the condition to hold. Undefined if it does not limit them to a list. */
function choicesFor(name: string, condition: Condition): readonly AttributeValue[] | undefined {
  if ("operands" in condition) {
    if (condition.op === "IN") return valuesAgainst(name, condition.operands);
    return condition.op === "=" ? termOn(name, condition)?.values : undefined;
  }
  if (condition.op === "NOT") return undefined;
  const parts = condition.conditions.map((each) => choicesFor(name, each));
  const lists = parts.filter((part) => part !== undefined);
  if (condition.op === "AND") return lists.sort((a, b) => a.length - b.length)[0];
  return lists.length === parts.length ? lists.flat() : undefined;
}

/** A term that every value of the attribute satisfies for which the WHERE holds. */
function boundsOn({ name, type }: KeyAttribute, where: Condition): KeyTerm | undefined {
  const terms = conjuncts(where)
    .map((condition) => termOn(name, condition))
    .filter((term) => term !== undefined);
  for (const value of terms.flatMap((term) => term.values)) checkFits({ name, type }, value, "range");
  const [low, high] = [">", "<"].map((sign) => terms.find((term) => term.operator.startsWith(sign))?.values[0]);
  if (low === undefined || high === undefined || compareValues(low, high) > 0) return terms[0];
  return { name, operator: "BETWEEN", values: [low, high] };
}

export interface Reads {
  /** Disjoint, and in the order of ORDER BY. They may hold more than the WHERE selects, so it also serves as a filter. */
  readonly ranges: readonly KeyRange[];
  readonly isForward: boolean;
}

/** The queries that answer a SELECT. Undefined if it does not fix the partition key, and needs a scan. */
export function readsOf(
  where: Condition | undefined,
  order: readonly Ordering[],
  schema: KeySchema,
): Reads | undefined {
  const isDescending = (attributes: readonly KeyAttribute[]): boolean =>
    order.find(({ name }) => attributes.some((attribute) => attribute.name === name))?.isDescending ?? false;
  const attributes = [...schema.hash, ...schema.range];
  const counts: number[] = [];
  let keys: KeyValue[][] = [[]];
  for (const attribute of attributes) {
    const role = counts.length < schema.hash.length ? "hash" : "range";
    const choices = where && choicesFor(attribute.name, where);
    if (choices === undefined) break;
    for (const value of choices) checkFits(attribute, value, role);
    const values = [...new Map(choices.map((value) => [scalarOf(value), value])).values()].sort(compareValues);
    if (keys.length * values.length > SELECT_RANGES_MAX) {
      if (role === "range") break;
      throw invalid("Too many decomposed read operations for a given query.");
    }
    if (isDescending(role === "hash" ? [attribute] : schema.range)) values.reverse();
    keys = keys.flatMap((start) => values.map((value) => [...start, value]));
    counts.push(values.length);
  }
  if (where === undefined || counts.length < schema.hash.length) {
    if (order.length === 0) return undefined;
    const need =
      where === undefined
        ? "WHERE clause in the statement"
        : "at least one non-optional hash key condition in WHERE clause";
    throw invalid(`Must have ${need} when using ORDER BY clause.`);
  }
  checkOrder(order, schema, counts);
  const next = attributes[counts.length];
  const bounds = next && boundsOn(next, where);
  const ranges = keys.map((values): KeyRange => {
    const range = { hash: values.slice(0, schema.hash.length), equal: values.slice(schema.hash.length) };
    return bounds === undefined || bounds.operator === "=" ? range : { ...range, last: bounds };
  });
  return { ranges, isForward: !isDescending(schema.range) };
}

/**
 * Items are read in the order of the key, and never sorted. So ORDER BY may leave out an earlier key attribute only if
 * that has one value.
 * @param counts How many values each of the first key attributes has.
 */
function checkOrder(order: readonly Ordering[], schema: KeySchema, counts: readonly number[]): void {
  const names = [...schema.hash, ...schema.range].map(({ name }) => name);
  let previous = -1;
  for (const [at, { name, isDescending }] of order.entries()) {
    const place = names.indexOf(name);
    if (place === -1) throw invalid(`Variable reference ${name} in ORDER BY clause must be part of the primary key`);
    const skipped = names.findIndex((_, each) => each > previous && each < place && counts[each] !== 1);
    if (skipped !== -1 && skipped < schema.hash.length) {
      throw invalid(
        "Must have hash key in ORDER BY clause when more than one hash key condition specified in WHERE clause.",
      );
    }
    const turns = previous >= schema.hash.length && isDescending !== order[at - 1]?.isDescending;
    if (skipped !== -1 || place <= previous || turns) {
      throw invalid("The ORDER BY clause must name key attributes in their order, and sort keys in one direction");
    }
    previous = place;
  }
}
