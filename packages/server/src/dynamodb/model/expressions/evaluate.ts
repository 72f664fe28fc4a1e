/** Decides whether a condition or a filter holds for an item. It never throws. */
import { remembered } from "../remembered.js";
import { compareValues, equalValues, namesIn } from "../values/compare.js";
import { beginsWith, contains } from "../values/search.js";
import { membersOf, typeOf } from "../values/value.js";
import type { AttributeValue, Item } from "../values/value.js";
import { type Condition, type Operand, type Test, valueAt } from "./tree.js";

type Found = AttributeValue | undefined;

/** Whether the condition is true for the item. A missing item counts as one without attributes. */
export function holds(condition: Condition, item: Item = {}): boolean {
  if (!("conditions" in condition)) {
    const values = condition.operands.map((operand) => valueOf(operand, item));
    return passes(condition.op, values);
  }
  if (condition.op === "OR") return condition.conditions.some((each) => holds(each, item));
  const all = condition.conditions.every((each) => holds(each, item));
  return condition.op === "AND" ? all : !all;
}

function valueOf(operand: Operand, item: Item): Found {
  if ("value" in operand) return operand.value;
  return "path" in operand ? valueAt(item, operand.path) : sizeOf(valueAt(item, operand.size));
}

/** The function `size` of DynamoDB's expressions. For a string it counts UTF-16 units, and not bytes. */
export function sizeOf(value: Found): Found {
  if (value === undefined) return undefined;
  if (value.B !== undefined) return { N: String(Buffer.byteLength(value.B, "base64")) };
  const parts = value.M === undefined ? (value.S ?? value.L ?? membersOf(value)) : namesIn(value.M);
  return parts === undefined ? undefined : { N: String(parts.length) };
}

function passes(op: Test["op"], values: readonly Found[]): boolean {
  const [a, b, c] = values;
  if (a === undefined) return op === "attribute_not_exists" || op === "<>";
  if (op === "IN") return values.some((each, at) => at > 0 && areEqual(a, each));
  if (b === undefined) return op === "attribute_exists" || op === "<>";
  switch (op) {
    case "=":
      return areEqual(a, b);
    case "<>":
      return !areEqual(a, b);
    case "<":
      return compareValues(a, b) < 0;
    case "<=":
      return compareValues(a, b) <= 0;
    case ">":
      return compareValues(a, b) > 0;
    case ">=":
      return compareValues(a, b) >= 0;
    case "BETWEEN":
      return c !== undefined && compareValues(a, b) >= 0 && compareValues(a, c) <= 0;
    case "attribute_type":
      return typeOf(a) === b.S;
    case "begins_with":
      return beginsWith(a, b);
    case "contains":
      return contains(a, b);
    default:
      return false;
  }
}

const comparisonsOf = remembered((a: AttributeValue) => remembered((b: AttributeValue) => equalValues(a, b)));

/**
 * Whether two attribute values are equal. If `a` is a list, a map or a set, the result is cached, because an expression
 * can compare the same two large values hundreds of times.
 */
function areEqual(a: AttributeValue, b: Found): boolean {
  return b === undefined || (a.L ?? a.M ?? membersOf(a)) === undefined ? equalValues(a, b) : comparisonsOf(a)(b);
}
