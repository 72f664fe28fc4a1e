/** Decides whether a condition or a filter holds for an item. It never throws. */
import { compareValues, equalValues } from "../values/compare.js";
import { bytesOf, isSetType, MEMBER_TYPE, membersOf, scalarOf, typeOf } from "../values/value.js";
import type { AttributeValue, Item } from "../values/value.js";
import { type Condition, type Operand, type Test, valueAt } from "./tree.js";

type Found = AttributeValue | undefined;

/** A missing item is one without attributes. */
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

/** The function `size`. For a string it counts UTF-16 units, and not bytes. */
export function sizeOf(value: Found): Found {
  if (value === undefined) return undefined;
  if (value.B !== undefined) return { N: String(Buffer.byteLength(value.B, "base64")) };
  const parts = value.M === undefined ? (value.S ?? value.L ?? membersOf(value)) : Object.keys(value.M);
  return parts === undefined ? undefined : { N: String(parts.length) };
}

function passes(op: Test["op"], values: readonly Found[]): boolean {
  const [a, b, c] = values;
  if (a === undefined) return op === "attribute_not_exists" || op === "<>";
  if (op === "IN") return values.some((each, at) => at > 0 && equalValues(a, each));
  if (b === undefined) return op === "attribute_exists" || op === "<>";
  switch (op) {
    case "=":
      return equalValues(a, b);
    case "<>":
      return !equalValues(a, b);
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

function beginsWith(whole: AttributeValue, start: AttributeValue): boolean {
  if (whole.S !== undefined) return start.S !== undefined && whole.S.startsWith(start.S);
  if (whole.B === undefined || start.B === undefined) return false;
  const prefix = bytesOf(start.B);
  return bytesOf(whole.B).subarray(0, prefix.length).equals(prefix);
}

function contains(whole: AttributeValue, part: AttributeValue): boolean {
  if (whole.S !== undefined) return part.S !== undefined && whole.S.includes(part.S);
  if (whole.B !== undefined) return part.B !== undefined && bytesOf(whole.B).includes(bytesOf(part.B));
  if (whole.L !== undefined) return whole.L.some((element) => equalValues(element, part));
  const type = typeOf(whole);
  return isSetType(type) && MEMBER_TYPE[type] === typeOf(part) && whole[type]?.includes(scalarOf(part)) === true;
}
