/**
 * Finds the keys in a PartiQL WHERE: the one item that a write names, or the comparisons on key attributes that limit
 * what a SELECT must read.
 */
import { invalid } from "../errors.js";
import { holds } from "../expressions/evaluate.js";
import { isKeyOperator, MIRRORED } from "../expressions/key-condition.js";
import { type Condition, type KeyTerm, type Operand, pathsOf } from "../expressions/tree.js";
import { attributesOf } from "../items/keys.js";
import { remembered } from "../remembered.js";
import { compareValues, equalValues } from "../values/compare.js";
import type { KeyAttribute, KeySchema } from "../values/keys.js";
import { attributeOf, type AttributeValue, type Item, setAttribute, typeOf } from "../values/value.js";

/** Splits a condition at its ANDs, into the conditions that must all hold. */
function conjuncts(where: Condition | undefined): Condition[] {
  if (where === undefined) return [];
  return where.op === "AND" ? where.conditions.flatMap(conjuncts) : [where];
}

/** If the first operand is the attribute `name` and all others are literal values, returns those values. */
function valuesAgainst(name: string, [first, ...others]: readonly Operand[]): AttributeValue[] | undefined {
  const isIt = first !== undefined && "path" in first && first.path.length === 1 && first.path[0] === name;
  return isIt && others.every((each) => "value" in each) ? others.map((each) => each.value) : undefined;
}

/**
 * If the condition compares the attribute `name` with literal values, by an operator that a Query's key condition
 * allows, returns that comparison with the attribute on the left. Otherwise undefined.
 */
function termOn(name: string, condition: Condition): KeyTerm | undefined {
  if (!("operands" in condition) || !isKeyOperator(condition.op)) return undefined;
  const values = valuesAgainst(name, condition.operands);
  if (values !== undefined) return { name, operator: condition.op, values };
  const operator = MIRRORED[condition.op];
  const onTheLeft = valuesAgainst(name, condition.operands.toReversed());
  return operator === null || onTheLeft === undefined ? undefined : { name, operator, values: onTheLeft };
}

export function checkType({ name, type }: KeyAttribute, value: AttributeValue): void {
  if (typeOf(value) === type) return;
  throw invalid(`Key attribute's data type should match its data type in table's schema: Key ${name}`);
}

/**
 * Splits a WHERE into the key of the one item that it names, and its other conditions (`rest`). Undefined unless its
 * parts that are joined by AND include an equality on each key attribute.
 */
export function itemNamedBy(
  where: Condition | undefined,
  schema: KeySchema,
): { readonly key: Item; readonly rest: readonly Condition[] } | undefined {
  const rest = conjuncts(where);
  const key: Record<string, AttributeValue> = {};
  for (const { name } of attributesOf(schema)) {
    const values = rest.map((condition) => valueFixedBy(condition, name));
    const at = values.findIndex((value) => value !== undefined);
    if (at === -1) return undefined;
    setAttribute(key, name, values[at] as AttributeValue);
    rest.splice(at, 1);
  }
  return { key, rest };
}

function valueFixedBy(condition: Condition, name: string): AttributeValue | undefined {
  const term = termOn(name, condition);
  return term?.operator === "=" ? term.values[0] : undefined;
}

/**
 * The key of the item that a PartiQL UPDATE or DELETE changes. Throws unless its WHERE has an equality on each key
 * attribute, or if it gives one of them two different values.
 */
export function keyOfWrite(where: Condition | undefined, schema: KeySchema): Item {
  const named = itemNamedBy(where, schema);
  if (named === undefined) throw invalid("Where clause does not contain a mandatory equality on all key attributes");
  for (const [name, value] of Object.entries(named.key)) {
    if (named.rest.every((condition) => equalValues(valueFixedBy(condition, name) ?? value, value))) continue;
    throw invalid(`Multiple conditions on same key ${name}. Only single item Update/Insert/Delete are supported`);
  }
  return named.key;
}

/**
 * Whether the WHERE of a SELECT has the form of a Query's key condition and filter, except that it may use IN on a key.
 * Of its parts that are joined by AND, exactly one must name the partition key, and at most one the sort key, and these
 * must be a comparison with literals or an IN. Like a Query, such a SELECT must not filter by attributes that its index
 * does not project.
 */
export function isPlainQuery(where: Condition, schema: KeySchema): boolean {
  return attributesOf(schema).every(({ name }, at) => {
    const [only, another] = conjuncts(where).filter((each) => pathsOf(each).some(([first]) => first === name));
    return only === undefined
      ? at > 0
      : another === undefined && (only.op === "IN" || termOn(name, only) !== undefined);
  });
}

/**
 * The attribute paths that a condition reads. They are cached, because the WHERE of a SELECT is examined again for each
 * partition key that the SELECT names.
 */
const pathsIn = remembered(pathsOf);

export const isEquality = ({ operator }: KeyTerm): boolean => operator === "=";

/**
 * Finds the values of the key attribute `name` that a SELECT must read. Returns comparisons of which the attribute must
 * satisfy at least one for `condition` to hold. An empty list means that no value can satisfy the condition, and
 * undefined that no limit on the attribute was found.
 *
 * @param known The values of the key's earlier attributes. They rule out the branches of an OR that are about other
 * keys.
 */
export function termsOn(name: string, condition: Condition, known: Item): readonly KeyTerm[] | undefined {
  if ("conditions" in condition && condition.op !== "NOT") {
    const parts = condition.conditions.map((each) => termsOn(name, each, known));
    const lists = parts.filter((part) => part !== undefined);
    if (condition.op === "AND") return narrowest(name, lists);
    return lists.length === parts.length ? lists.flat() : undefined;
  }
  const isDecided = pathsIn(condition).every(([each]) => attributeOf(known, each) !== undefined);
  if (isDecided) return holds(condition, known) ? undefined : [];
  if (condition.op === "IN")
    return valuesAgainst(name, condition.operands)?.map((value) => ({ name, operator: "=", values: [value] }));
  const term = termOn(name, condition);
  return term && [term];
}

/**
 * Chooses by which comparisons a SELECT reads the key attribute `name`. Each of `lists` comes from one part of an AND,
 * and has comparisons of which the attribute must satisfy at least one. Any one list would be correct, because the
 * WHERE is also applied as a filter. So this picks one that reads few items: the shortest list of equalities, or else a
 * lower and an upper bound joined into a BETWEEN, or else the first list.
 */
function narrowest(name: string, lists: readonly (readonly KeyTerm[])[]): readonly KeyTerm[] | undefined {
  const [fewestKeys] = lists.filter((terms) => terms.every(isEquality)).sort((a, b) => a.length - b.length);
  if (fewestKeys !== undefined) return fewestKeys;
  const bounds = lists.filter((terms) => terms.length === 1).flat();
  const [low, high] = [">", "<"].map((sign) => bounds.find((term) => term.operator.startsWith(sign))?.values[0]);
  if (low === undefined || high === undefined || compareValues(low, high) > 0) return lists[0];
  return [{ name, operator: "BETWEEN", values: [low, high] }];
}
