/** Works out from a PartiQL SELECT's WHERE which ranges of keys it must read, and sorts them by its ORDER BY (I460). */
import { invalid } from "../errors.js";
import { holds } from "../expressions/evaluate.js";
import type { KeyRange } from "../expressions/key-condition.js";
import { type Condition, type KeyTerm, operandsOf } from "../expressions/tree.js";
import { SELECT_RANGES_MAX } from "../limits.js";
import { compareValues, equalValues } from "../values/compare.js";
import { checkKeyValue, type KeySchema } from "../values/keys.js";
import { attributeOf, type AttributeValue, type Item, type KeyValue } from "../values/value.js";
import type { Ordering } from "./statement.js";
import { checkType, isEquality, termsOn } from "./where.js";

export interface Reads {
  /**
   * The ranges, which do not overlap. They may hold more items than the WHERE selects, so the WHERE must also be
   * applied as a filter.
   */
  readonly ranges: readonly KeyRange[];
  readonly isForward: boolean;
}

/**
 * One range of keys that a SELECT reads: a comparison on the partition key, and then one on each following key
 * attribute that is narrowed, as in `pk = 1` and `sk > 5`. Only the last comparison may be other than an equality.
 */
type Branch = readonly KeyTerm[];

/**
 * Limits for the work of finding the key ranges that a SELECT must read. That goes through the WHERE once for each
 * partition key that it names. `operands` limits the number of those keys times the operands in the WHERE, and `terms`
 * the comparisons that are found for one key attribute. Beyond either, the sort key is not narrowed, and all items of
 * each partition key are read and filtered. Too many comparisons on the partition key itself are an error.
 */
const PLANNED_MAX = { operands: 2_000_000, terms: 20_000 };

const firstValue = ({ values }: KeyTerm): KeyValue => values[0] as KeyValue;

/**
 * The key ranges that a SELECT must read. Undefined if its WHERE does not limit the partition key to a list of values,
 * so that it needs a scan.
 */
export function readsOf(
  where: Condition | undefined,
  order: readonly Ordering[],
  schema: KeySchema,
): Reads | undefined {
  const isDescending = (names: readonly { readonly name: string }[]): boolean =>
    order.find(({ name }) => names.some((each) => each.name === name))?.isDescending ?? false;
  const isForward = !isDescending(schema.range);
  const counts: number[] = [];
  let branches: readonly Branch[] = [[]];
  for (const [at, attribute] of [...schema.hash, ...schema.range].entries()) {
    const role = at < schema.hash.length ? "hash" : "range";
    const isReversed = role === "hash" ? isDescending([attribute]) : !isForward;
    if (role === "range" && where && branches.length * operandsOf(where).length > PLANNED_MAX.operands) break;
    const longer: Branch[] = [];
    let planned = 0;
    let areTooMany = false;
    let count = 0;
    for (const branch of branches) {
      const isOpen = branch.length === at && branch.every(isEquality);
      const known = Object.fromEntries(branch.map((term) => [term.name, firstValue(term)]));
      const found = isOpen ? where && termsOn(attribute.name, where, known) : undefined;
      if (role === "hash" && found?.every(isEquality) !== true) return checkUnordered(where, order);
      for (const value of found?.flatMap((term) => term.values) ?? []) {
        checkType(attribute, value);
        checkKeyValue(attribute.name, value, role);
      }
      const terms = found && disjoint(found);
      if (isReversed) terms?.reverse();
      longer.push(...(terms?.map((term) => [...branch, term]) ?? [branch]));
      count = Math.max(count, terms?.every(isEquality) ? terms.length : Infinity);
      planned += found?.length ?? 0;
      areTooMany = longer.length > SELECT_RANGES_MAX || planned > PLANNED_MAX.terms;
      if (areTooMany) break;
    }
    if (areTooMany) {
      if (role === "range") break;
      throw invalid("Too many decomposed read operations for a given query.");
    }
    branches = longer;
    counts.push(count);
  }
  checkOrder(order, schema, counts);
  return { ranges: branches.map((branch) => rangeOf(branch, schema)), isForward };
}

function rangeOf(branch: Branch, { hash }: KeySchema): KeyRange {
  const values = branch.filter(isEquality).map(firstValue);
  const range = { hash: values.slice(0, hash.length), equal: values.slice(hash.length) };
  const last = branch[values.length];
  return last === undefined ? range : { ...range, last };
}

const lowOf = ({ operator, values }: KeyTerm): AttributeValue | undefined =>
  operator.startsWith("<") ? undefined : values[0];
const highOf = ({ operator, values }: KeyTerm): AttributeValue | undefined =>
  operator.startsWith(">") ? undefined : values.at(-1);

/**
 * Sorts alternative comparisons on one key attribute by the ranges of values that they select, in ascending order, and
 * drops duplicates. Undefined if two of those ranges overlap, because reading both would return an item twice.
 */
function disjoint(terms: readonly KeyTerm[]): KeyTerm[] | undefined {
  const sorted = [...new Map(terms.map((term) => [JSON.stringify(term), term])).values()].sort((a, b) => {
    const one = lowOf(a);
    const two = lowOf(b);
    if (one === undefined || two === undefined) return one === undefined ? -1 : 1;
    return compareValues(one, two) || (a.operator === ">" ? 1 : -1);
  });
  return sorted.every((term, at) => at === 0 || precedes(sorted[at - 1] as KeyTerm, term)) ? sorted : undefined;
}

function precedes(a: KeyTerm, b: KeyTerm): boolean {
  const high = highOf(a);
  const low = lowOf(b);
  if (high === undefined || low === undefined) return false;
  if (a.operator === "begins_with" && holds({ op: a.operator, operands: [{ value: low }, { value: high }] }))
    return false;
  return (compareValues(high, low) || (a.operator === "<" || b.operator === ">" ? -1 : 1)) < 0;
}

/**
 * Whether the item's sort key equals the bound at which the range ends, in the direction in which it is read, so that
 * no further item can follow. Use it only for a range of a table: in an index, further items may have the same key.
 */
export function endsRange(item: Item, { last }: KeyRange, isForward: boolean): boolean {
  if (last === undefined || last.operator === "begins_with") return false;
  return equalValues(isForward ? highOf(last) : lowOf(last), attributeOf(item, last.name));
}

/**
 * Called for a SELECT that needs a scan. Throws if it has an ORDER BY, because a scan does not return items in the
 * order of their keys.
 */
function checkUnordered(where: Condition | undefined, order: readonly Ordering[]): undefined {
  if (order.length === 0) return;
  const need =
    where === undefined
      ? "WHERE clause in the statement"
      : "at least one non-optional hash key condition in WHERE clause";
  throw invalid(`Must have ${need} when using ORDER BY clause.`);
}

/**
 * Checks that ORDER BY asks for the order in which the items are read, since they are never sorted afterwards. So it
 * may leave out an earlier key attribute only if that has a single value.
 *
 * @param counts For each key attribute, in the key's order: the most values of it that are read together with one value
 * of the attributes before it. Infinity or missing if it is not limited to a list of values.
 */
function checkOrder(order: readonly Ordering[], schema: KeySchema, counts: readonly number[]): void {
  const names = [...schema.hash, ...schema.range].map(({ name }) => name);
  let previous = -1;
  for (const [at, { name, isDescending }] of order.entries()) {
    const place = names.indexOf(name);
    if (place === -1) throw invalid(`Variable reference ${name} in ORDER BY clause must be part of the primary key`);
    const skipped = names.findIndex((_, each) => each > previous && each < place && (counts[each] ?? Infinity) > 1);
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
