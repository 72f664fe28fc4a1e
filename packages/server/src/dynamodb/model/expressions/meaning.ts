/**
 * Turns the syntax that a parser has read into conditions and actions. It rejects the errors that can be found without
 * an item, such as an unknown function, or a literal of the wrong type.
 */
import { type DynamoError, echo, invalid } from "../errors.js";
import { IN_OPERANDS_MAX } from "../limits.js";
import { compareValues } from "../values/compare.js";
import { isKeyType, isSetType, scalarOf, typeOf, VALUE_TYPES } from "../values/value.js";
import type { AttributeValue, ValueType } from "../values/value.js";
import { sizeOf } from "./evaluate.js";
import { isSamePath } from "./tree.js";
import type { Action, Comparator, Condition, Operand, Path, Term, Test } from "./tree.js";

/** A function or an operator with its operands. If `name` is a keyword, such as AND or BETWEEN, it is in upper case. */
export interface Call {
  readonly name: string;
  readonly args: readonly Syntax[];
}

/**
 * A node of the syntax tree of an expression or a PartiQL statement. A path or value that uses an undefined placeholder
 * becomes a `problem` node with the error's message, and so do the paths and values after it. The error is thrown only
 * when the tree is checked, so that a condition's errors are reported from left to right.
 */
export type Syntax = Call | { readonly path: Path } | { readonly value: AttributeValue } | { readonly problem: string };

export const COMPARATORS: readonly Comparator[] = ["=", "<>", "<", "<=", ">", ">="];

const OPERATORS: ReadonlySet<string> = new Set([...COMPARATORS, "BETWEEN", "IN", "AND", "OR", "NOT", "+", "-"]);

/** The functions of conditions, each with its number of operands. */
const CONDITION_FUNCTIONS = new Map([
  ["attribute_exists", 1],
  ["attribute_not_exists", 1],
  ["attribute_type", 2],
  ["begins_with", 2],
  ["contains", 2],
  ["size", 1],
]);
const UPDATE_FUNCTIONS = new Map([
  ["if_not_exists", 2],
  ["list_append", 2],
]);

const TYPE_WORDS: Partial<Record<ValueType, string>> = {
  S: "STRING",
  N: "NUMBER",
  B: "BINARY",
  BOOL: "BOOLEAN",
  L: "LIST",
  M: "MAP",
};

const WRONG_TYPE = "Incorrect operand type for operator or function";

const wrongType = (name: string, type: string): DynamoError =>
  invalid(`${WRONG_TYPE}; operator or function: ${name}, operand type: ${type}`);
const needsPath = (name: string): DynamoError =>
  invalid(`Operator or function requires a document path; operator or function: ${name}`);
const misused = (name: string): DynamoError =>
  invalid(`The function is not allowed to be used this way in an expression; function: ${name}`);

const shownPath = (path: Path): string =>
  `[${echo(path.map((step) => (typeof step === "number" ? `[${step}]` : step)).join(", "))}]`;
const shownValue = (value: AttributeValue): string => `AttributeValue: {${typeOf(value)}:${echo(scalarOf(value))}}`;

function checkCall({ name, args }: Call, kind: "a condition" | "an update"): void {
  if (OPERATORS.has(name)) return;
  const operands = (kind === "a condition" ? CONDITION_FUNCTIONS : UPDATE_FUNCTIONS).get(name);
  if (operands === args.length) return;
  if (operands !== undefined) {
    const counted = `operator or function: ${name}, number of operands: ${args.length}`;
    throw invalid(`Incorrect number of operands for operator or function; ${counted}`);
  }
  const isKnown = CONDITION_FUNCTIONS.has(name) || UPDATE_FUNCTIONS.has(name);
  const problem = isKnown ? `The function is not allowed in ${kind} expression` : "Invalid function name";
  throw invalid(`${problem}; function: ${name}`);
}

/**
 * Throws if an operand of the operator or function `name` has a type that `fits` rejects. Only literal values and
 * `size(…)` are checked, because the type at a path is not known without the item.
 */
function checkTypes(name: string, operands: readonly (Operand | Term)[], fits: (type: ValueType) => boolean): void {
  for (const operand of operands) {
    const type = "value" in operand ? typeOf(operand.value) : "size" in operand ? "N" : undefined;
    if (type !== undefined && !fits(type)) throw wrongType(name, type);
  }
}

export function conditionOf(syntax: Syntax): Condition {
  if (!("name" in syntax)) throw invalid("Syntax error; an operand stands where a condition is expected");
  checkCall(syntax, "a condition");
  const { name, args } = syntax;
  if (name === "AND" || name === "OR" || name === "NOT") return { op: name, conditions: args.map(conditionOf) };
  if (name === "size" || name === "+" || name === "-") throw misused(name);
  const test: Test = { op: name as Test["op"], operands: args.map(operandOf) };
  checkDistinct(test);
  checkOperands(test);
  return test;
}

function operandOf(syntax: Syntax): Operand {
  if ("problem" in syntax) throw invalid(syntax.problem);
  if (!("name" in syntax)) return syntax;
  checkCall(syntax, "a condition");
  if (syntax.name !== "size") throw misused(syntax.name);
  const measured = operandOf(syntax.args[0] as Syntax);
  if ("path" in measured) return { size: measured.path };
  const value = "value" in measured ? sizeOf(measured.value) : undefined;
  if (value === undefined) throw wrongType("size", "value" in measured ? typeOf(measured.value) : "N");
  return { value };
}

function checkDistinct({ op, operands }: Test): void {
  const [first, second] = operands;
  if (operands.length !== 2 || !first || !second || !("path" in first) || !("path" in second)) return;
  if (!isSamePath(first.path, second.path)) return;
  throw invalid(
    "The first operand must be distinct from the remaining operands for this operator or function; " +
      `operator: ${op}, first operand: ${shownPath(first.path)}`,
  );
}

function checkOperands({ op, operands }: Test): void {
  const [first, second, third] = operands as [Operand, Operand, Operand];
  switch (op) {
    case "attribute_exists":
    case "attribute_not_exists":
      if (!("path" in first)) throw needsPath(op);
      return;
    case "attribute_type":
      return checkTypeName(second);
    case "begins_with":
      return checkTypes(op, operands, (type) => type === "S" || type === "B");
    case "IN":
      if (operands.length - 1 <= IN_OPERANDS_MAX) return;
      throw invalid(`The IN operator is provided with too many operands; number of operands: ${operands.length - 1}`);
    case "BETWEEN":
      checkTypes(op, operands, isKeyType);
      if ("value" in second && "value" in third) checkBounds(second.value, third.value);
      return;
    case "<":
    case "<=":
    case ">":
    case ">=":
      return checkTypes(op, operands, isKeyType);
  }
}

function checkTypeName(operand: Operand): void {
  checkTypes("attribute_type", [operand], (type) => type === "S");
  if (!("value" in operand)) throw wrongType("attribute_type", "{NS,SS,L,BS,N,M,B,BOOL,NULL,S}");
  const name = scalarOf(operand.value);
  if (VALUE_TYPES.includes(name as ValueType)) return;
  throw invalid(`Invalid attribute type name found; type: ${echo(name)}, valid types: {${VALUE_TYPES.join(",")}}`);
}

function checkBounds(low: AttributeValue, high: AttributeValue): void {
  const order = compareValues(low, high);
  if (order <= 0) return;
  const need =
    order > 0 ? "upper bound to be greater than or equal to lower bound" : "same data type for lower and upper bounds";
  const bounds = `lower bound operand: ${shownValue(low)}, upper bound operand: ${shownValue(high)}`;
  throw invalid(`The BETWEEN operator requires ${need}; ${bounds}`);
}

/**
 * Builds one action of an update from its parsed parts, and throws if the operand's type cannot fit.
 * @param operand The right side of a SET, the value of an ADD or a DELETE, or nothing for a REMOVE.
 */
export function actionOf(op: Action["op"], path: Path, operand: Syntax | undefined): Action {
  if (op === "REMOVE" || operand === undefined) return { op: "REMOVE", path };
  if (op === "SET") return { op, path, term: termOf(operand) };
  if (!("value" in operand)) throw invalid(`${WRONG_TYPE}; operator: ${op}, operand type: PATH`);
  const type = typeOf(operand.value);
  if (isSetType(type) || (op === "ADD" && type === "N")) return { op, path, value: operand.value };
  const found = `operator: ${op}, operand type: ${TYPE_WORDS[type] ?? type}, typeSet: ALLOWED_FOR_${op}_OPERAND`;
  throw invalid(`${WRONG_TYPE}; ${found}`);
}

function termOf(syntax: Syntax): Term {
  if ("problem" in syntax) throw invalid(syntax.problem);
  if (!("name" in syntax)) return syntax;
  checkCall(syntax, "an update");
  const op = syntax.name;
  if (op !== "+" && op !== "-" && op !== "if_not_exists" && op !== "list_append") throw misused(op);
  const [left, right] = syntax.args.map(termOf) as [Term, Term];
  if (op !== "if_not_exists") checkTypes(op, [left, right], (type) => type === (op === "list_append" ? "L" : "N"));
  else if (!("path" in left)) throw needsPath(op);
  return { op, left, right };
}

function sharedSteps(a: Path, b: Path): number {
  let steps = 0;
  while (steps < a.length && a[steps] === b[steps]) steps++;
  return steps;
}

/**
 * A prefix tree of document paths, with a branch for each name or list index. It is used to find overlapping paths. A
 * node without branches is the end of a path.
 */
type Branches = Map<string | number, Branches>;

/**
 * Adds a document path to a prefix tree of paths. Returns false if it clashes with one that is already there: one of
 * the two is a prefix of the other, or they use the same value as a list and as a map, as `a[0]` and `a.b` do.
 */
function isAddedTo(root: Branches, path: Path): boolean {
  let branches = root;
  let isNew = false;
  for (const step of path) {
    const [other = step] = branches.keys();
    const below = branches.get(step);
    if (typeof other !== typeof step || below?.size === 0) return false;
    isNew = below === undefined;
    const next: Branches = below ?? new Map();
    branches.set(step, next);
    branches = next;
  }
  return isNew;
}

/**
 * Throws if two of an expression's document paths overlap, as `a` and `a.b` do, or if they use the same value as a list
 * and as a map, as `a[0]` and `a.b` do.
 */
export function checkDisjoint(paths: readonly Path[]): void {
  const taken: Branches = new Map();
  for (let later = 0; later < paths.length; later++) {
    if (isAddedTo(taken, paths[later] as Path)) continue;
    for (let earlier = 0; earlier < later; earlier++) {
      const one = paths[earlier] as Path;
      const two = paths[later] as Path;
      const shared = sharedSteps(one, two);
      const overlap = shared === one.length || shared === two.length;
      if (!overlap && typeof one[shared] === typeof two[shared]) continue;
      throw invalid(
        `Two document paths ${overlap ? "overlap" : "conflict"} with each other; must remove or rewrite one of these ` +
          `paths; path one: ${shownPath(one)}, path two: ${shownPath(two)}`,
      );
    }
  }
}
