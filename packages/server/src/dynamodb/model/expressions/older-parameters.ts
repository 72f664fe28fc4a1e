/**
 * Translates DynamoDB's legacy parameters, such as `Expected` and `AttributeUpdates`, into the same trees as
 * expressions. Their attribute names are literal, never paths.
 */
import { echo, invalid, invalidParameter } from "../errors.js";
import type { JsonObject } from "../json.js";
import type { ComparisonOperator, ExpressionMembers } from "../members.js";
import { compareValues } from "../values/compare.js";
import { checkAttributeName, readValue, Allowance } from "../values/read.js";
import { type AttributeValue, isKeyType, isSetType, typeOf, type ValueType } from "../values/value.js";
import { isKeyOperator, keyConditionOf } from "./key-condition.js";
import type { Action, Condition, KeyCondition, Path, Projection, Test, Update } from "./tree.js";

type Member<Name extends keyof ExpressionMembers> = NonNullable<ExpressionMembers[Name]>;

interface Rule {
  readonly op: Test["op"];
  /** How many values the operator takes; absent if it takes one or more. */
  readonly count?: number;
  /** Which types the operator's values may have; absent if all are allowed. */
  readonly fits?: (type: ValueType) => boolean;
}

const isScalar = (type: ValueType): boolean => !isSetType(type) && type !== "L" && type !== "M";

const RULES: Readonly<Record<ComparisonOperator, Rule>> = {
  EQ: { op: "=", count: 1 },
  NE: { op: "<>", count: 1 },
  LT: { op: "<", count: 1, fits: isKeyType },
  LE: { op: "<=", count: 1, fits: isKeyType },
  GT: { op: ">", count: 1, fits: isKeyType },
  GE: { op: ">=", count: 1, fits: isKeyType },
  BETWEEN: { op: "BETWEEN", count: 2, fits: isKeyType },
  IN: { op: "IN", fits: isKeyType },
  NULL: { op: "attribute_not_exists", count: 0 },
  NOT_NULL: { op: "attribute_exists", count: 0 },
  BEGINS_WITH: { op: "begins_with", count: 1, fits: (type) => type === "S" || type === "B" },
  CONTAINS: { op: "contains", count: 1, fits: isScalar },
  NOT_CONTAINS: { op: "contains", count: 1, fits: isScalar },
};

function pathOf(name: string): Path {
  checkAttributeName(name);
  return [name];
}

function checkValues(operator: ComparisonOperator, values: readonly AttributeValue[]): void {
  const { count, fits } = RULES[operator];
  if (count === undefined ? values.length === 0 : values.length !== count) {
    throw invalidParameter(`Invalid number of argument(s) for the ${operator} ComparisonOperator`);
  }
  const [first, second] = values;
  if (first === undefined) return;
  const type = typeOf(first);
  if (values.some((value) => typeOf(value) !== type)) {
    throw invalidParameter("AttributeValues inside AttributeValueList must be of same type");
  }
  if (fits?.(type) === false) {
    throw invalidParameter(`ComparisonOperator ${operator} is not valid for ${type} AttributeValue type`);
  }
  if (operator === "BETWEEN" && second !== undefined && compareValues(first, second) > 0) {
    throw invalid("The BETWEEN condition was provided a range where the lower bound is greater than the upper bound");
  }
}

function comparison(
  name: string,
  operator: ComparisonOperator,
  given: readonly JsonObject[] = [],
  allowance?: Allowance,
): Condition {
  const values = given.map((json) => readValue(json, allowance));
  checkValues(operator, values);
  const test = { op: RULES[operator].op, operands: [{ path: pathOf(name) }, ...values.map((value) => ({ value }))] };
  if (operator !== "NOT_CONTAINS") return test;
  // Unlike `NOT contains(…)`, the legacy `NOT_CONTAINS` is false for a missing attribute.
  return { op: "AND", conditions: [comparison(name, "NOT_NULL"), { op: "NOT", conditions: [test] }] };
}

const comparisons = (given: Member<"ScanFilter">, allowance = new Allowance()): Condition[] =>
  Object.entries(given).map(([name, each]) =>
    comparison(name, each.ComparisonOperator, each.AttributeValueList, allowance),
  );

function expectation(name: string, expected: Member<"Expected">[string], allowance: Allowance): Condition {
  const { ComparisonOperator: operator, AttributeValueList: list, Exists: exists, Value: value } = expected;
  const refuse = (problem: string): Error => invalidParameter(`${problem} for Attribute: ${echo(name)}`);
  if (list !== undefined && value !== undefined) throw refuse("Value and AttributeValueList cannot be used together");
  const values = value === undefined ? list : [value];
  if (operator !== undefined) {
    if (exists !== undefined) throw refuse("Exists and ComparisonOperator cannot be used together");
    if (values !== undefined || RULES[operator].count === 0) return comparison(name, operator, values, allowance);
    throw refuse(`Value or AttributeValueList must be used with ComparisonOperator: ${operator}`);
  }
  if (list !== undefined) throw refuse("AttributeValueList can only be used with a ComparisonOperator");
  if (exists === false && value !== undefined) throw refuse("Value cannot be used when Exists is false");
  if (exists !== false && value === undefined) throw refuse(`Value must be provided when Exists is ${exists ?? null}`);
  return comparison(name, exists === false ? "NULL" : "EQ", values, allowance);
}

function joined(conditions: Condition[], operator: "AND" | "OR" | undefined): Condition | undefined {
  if (operator === undefined) return conditions.length === 0 ? undefined : { op: "AND", conditions };
  if (conditions.length > 1) return { op: operator, conditions };
  if (conditions.length === 0) throw invalid("ConditionalOperator cannot be used without Filter or Expected");
  throw invalid("ConditionalOperator can only be used when Filter or Expected has two or more elements");
}

export function olderCondition({ Expected = {}, ConditionalOperator }: ExpressionMembers): Condition | undefined {
  const allowance = new Allowance();
  const conditions = Object.entries(Expected).map(([name, expected]) => expectation(name, expected, allowance));
  return joined(conditions, ConditionalOperator);
}

export const olderFilter = (request: ExpressionMembers): Condition | undefined =>
  joined(comparisons(request.QueryFilter ?? request.ScanFilter ?? {}), request.ConditionalOperator);

export function olderKeyCondition(given: Member<"KeyConditions">): KeyCondition {
  const conditions = comparisons(given);
  if (conditions.every(({ op }) => isKeyOperator(op))) return keyConditionOf({ op: "AND", conditions });
  throw invalid("Attempted conditional constraint is not an indexable operation");
}

export function olderProjection(names: Member<"AttributesToGet">): Projection {
  const seen = new Set<string>();
  return names.map((name) => {
    if (seen.has(name)) throw invalidParameter(`Duplicate value in attribute name: ${echo(name)}`);
    seen.add(name);
    return pathOf(name);
  });
}

export const olderUpdate = (given: Member<"AttributeUpdates">, allowance = new Allowance()): Update =>
  Object.entries(given).map(([name, { Action: op = "PUT", Value: json }]): Action => {
    const path = pathOf(name);
    if (json === undefined) {
      if (op === "DELETE") return { op: "REMOVE", path };
      throw invalidParameter("Only DELETE action is allowed when no attribute value is specified");
    }
    const value = readValue(json, allowance);
    if (op === "PUT") return { op: "SET", path, term: { value } };
    const type = typeOf(value);
    if (isSetType(type) || (op === "ADD" && (type === "N" || type === "L"))) return { op, path, value, older: true };
    throw invalidParameter(`${op} action ${op === "DELETE" ? "with value " : ""}is not supported for the type ${type}`);
  });
