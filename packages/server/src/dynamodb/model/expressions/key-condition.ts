/** The key condition of a Query: what any such condition must look like, and which keys it selects under a schema. */
import { type DynamoError, invalid, invalidParameter } from "../errors.js";
import { checkKeyValue, type KeyAttribute, type KeySchema } from "../values/keys.js";
import { type KeyValue, typeOf } from "../values/value.js";
import type { Condition, KeyCondition, KeyTerm, Test } from "./tree.js";

/**
 * The keys that a Query reads. HASH attributes form the partition key, and RANGE attributes the sort key. A global
 * index may have several of each.
 */
export interface KeyRange {
  /** The values of all HASH attributes, in the order of the schema. */
  readonly hash: readonly KeyValue[];
  /** The values that the first RANGE (sort key) attributes must equal, in the order of the schema. */
  readonly equal: readonly KeyValue[];
  /** The condition on the next RANGE attribute after those in `equal`. Its operator is never `=`. */
  readonly last?: KeyTerm;
}

/**
 * The operators of key conditions, each with the one that it becomes if its operands are swapped, as in `:v < key`.
 * Null if they cannot be swapped.
 */
export const MIRRORED = {
  "=": "=",
  "<": ">",
  "<=": ">=",
  ">": "<",
  ">=": "<=",
  BETWEEN: null,
  begins_with: null,
} as const;

export const isKeyOperator = (op: string): op is KeyTerm["operator"] => Object.hasOwn(MIRRORED, op);

const badCondition = (problem: string): DynamoError =>
  invalid(`Invalid condition in KeyConditionExpression: ${problem}`);
const unsupported = (): DynamoError => invalid("Query key condition not supported");
const missed = ({ name }: KeyAttribute): DynamoError => invalid(`Query condition missed key schema element: ${name}`);

export function keyConditionOf(condition: Condition): KeyCondition {
  const terms = termsOf(condition);
  if (new Set(terms.map((term) => term.name)).size === terms.length) return terms;
  throw invalid("Invalid KeyConditionExpression: KeyConditionExpressions must only contain one condition per key");
}

function termsOf(condition: Condition): KeyTerm[] {
  if (condition.op === "AND") return condition.conditions.flatMap(termsOf);
  if ("operands" in condition && isKeyOperator(condition.op)) return [termOf(condition.op, condition)];
  throw invalid(`Invalid operator used in KeyConditionExpression: ${condition.op}`);
}

function termOf(op: KeyTerm["operator"], { operands }: Test): KeyTerm {
  if (operands.some((each) => "size" in each))
    throw invalid("KeyConditionExpressions cannot contain nested operations");
  const operator = operands[0] !== undefined && "path" in operands[0] ? op : MIRRORED[op];
  if (operator === null) throw badCondition(`${op} operator must have the key attribute as its first operand`);
  const [path, another] = operands.filter((each) => "path" in each).map((each) => each.path);
  if (path === undefined) throw badCondition("No key attribute specified");
  if (path.length > 1) throw invalid("KeyConditionExpressions cannot have conditions on nested attributes");
  if (another !== undefined) throw badCondition("Multiple attribute names used in one condition");
  return { name: path[0], operator, values: operands.filter((each) => "value" in each).map((each) => each.value) };
}

/**
 * Turns a Query's key condition into the range of keys that it selects. Throws unless the condition has an equality on
 * each HASH (partition key) attribute. It may also name the first RANGE (sort key) attributes, of which only the last
 * may have another comparison. All values must be valid for their attributes.
 */
export function keyRangeOf(condition: KeyCondition, schema: KeySchema): KeyRange {
  const attributes = schema.hash.length + schema.range.length;
  if (condition.length === 0) throw invalid("Conditions can be of length 1 or 2 only");
  if (condition.length > Math.max(2, attributes)) {
    const defined = `the number of key attributes defined in the schema (${attributes})`;
    throw invalid(`The number of query conditions (${condition.length}) exceeds ${defined}`);
  }
  const termFor = (attribute: KeyAttribute, role: keyof KeySchema): KeyTerm => {
    const term = condition.find(({ name }) => name === attribute.name);
    if (term === undefined) throw missed(attribute);
    for (const value of term.values) {
      if (typeOf(value) !== attribute.type)
        throw invalidParameter("Condition parameter type does not match schema type");
      checkKeyValue(attribute.name, value, role);
    }
    return term;
  };
  const hashTerms = schema.hash.map((attribute) => termFor(attribute, "hash"));
  if (condition.length > attributes || !hashTerms.every(isEquality)) throw unsupported();
  checkLeftToRight(condition, schema.range);
  const rangeAttributes = schema.range.slice(0, condition.length - hashTerms.length);
  const rangeTerms = rangeAttributes.map((attribute) => termFor(attribute, "range"));
  const last = rangeTerms.at(-1)?.operator === "=" ? undefined : rangeTerms.pop();
  const hash = hashTerms.flatMap((term) => term.values);
  const equal = rangeTerms.flatMap((term) => term.values);
  return last === undefined ? { hash, equal } : { hash, equal, last };
}

/**
 * Checks a key condition against `attributes`, the parts of a sort key in their order. Each part before the last one
 * that the condition names must have an equality, because only then do the selected keys form one range.
 */
function checkLeftToRight(condition: KeyCondition, attributes: readonly KeyAttribute[]): void {
  const terms = attributes.map(({ name }) => condition.find((term) => term.name === name));
  const last = terms.findLastIndex((term) => term !== undefined);
  const open = attributes.filter((_, at) => at < last && terms[at]?.operator !== "=").map(({ name }) => name);
  if (open.length === 0) return;
  throw invalid(
    `RANGE key attributes ${open.join(", ")} must have equality conditions specified in the query because a ` +
      `condition is present on key attribute ${terms[last]?.name}`,
  );
}

const isEquality = (term: KeyTerm): boolean => term.operator === "=";
