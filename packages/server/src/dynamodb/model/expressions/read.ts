/**
 * Parses the expressions in a request's fields, such as `ConditionExpression`, into trees. The errors that depend on
 * neither the table nor the item are thrown here, before any table is read.
 */
import { invalid, rewording } from "../errors.js";
import { EXPRESSION_BYTES_MAX } from "../limits.js";
import type { ExpressionMembers } from "../members.js";
import { keyConditionOf } from "./key-condition.js";
import { olderCondition, olderFilter, olderKeyCondition, olderProjection, olderUpdate } from "./older-parameters.js";
import { parseCondition, parseProjection, parseUpdate } from "./parser.js";
import { Placeholders } from "./placeholders.js";
import type { Condition, KeyCondition, Projection, Update } from "./tree.js";

export interface Expressions {
  readonly condition: Condition | undefined;
  readonly update: Update | undefined;
  readonly projection: Projection | undefined;
  readonly filter: Condition | undefined;
  /** The key condition, which a Query always has. */
  readonly keyCondition: KeyCondition | undefined;
}

type ExpressionName = keyof ExpressionMembers & `${string}Expression`;

/**
 * The fields that each kind of request may have, as expressions and as legacy (`older`) parameters, in the order in
 * which error messages list them.
 */
const KINDS = {
  condition: { expressions: ["ConditionExpression"], older: ["Expected", "ConditionalOperator"] },
  update: {
    expressions: ["UpdateExpression", "ConditionExpression"],
    older: ["AttributeUpdates", "Expected", "ConditionalOperator"],
  },
  projection: { expressions: ["ProjectionExpression"], older: ["AttributesToGet"] },
  scan: {
    expressions: ["ProjectionExpression", "FilterExpression"],
    older: ["AttributesToGet", "ScanFilter", "ConditionalOperator"],
  },
  query: {
    expressions: ["ProjectionExpression", "FilterExpression", "KeyConditionExpression"],
    older: ["AttributesToGet", "QueryFilter", "ConditionalOperator", "KeyConditions"],
  },
} satisfies Record<string, { expressions: ExpressionName[]; older: (keyof ExpressionMembers)[] }>;

/**
 * The kind of a request, which says what expressions it may have. For example, "update" may have an `UpdateExpression`
 * and a `ConditionExpression`. It must match the group of fields from members.ts with which the request was read, such
 * as `UPDATE_MEMBERS`.
 */
export type RequestKind = keyof typeof KINDS;

/**
 * Parses the request's expressions, or its legacy parameters, into trees. Throws a ValidationException for what is
 * wrong whatever the table holds, such as a syntax error, or a placeholder that is undefined or unused.
 */
export function readExpressions(request: ExpressionMembers, kind: RequestKind): Expressions {
  const hasExpressions = checkCombination(request, kind);
  const { KeyConditions, KeyConditionExpression } = request;
  if (kind === "query" && KeyConditions === undefined && KeyConditionExpression === undefined) {
    throw invalid("Either the KeyConditions or KeyConditionExpression parameter must be specified in the request.");
  }
  const olderKeys = KeyConditions && olderKeyCondition(KeyConditions);
  if (hasExpressions) return parseAll(request, olderKeys);
  const isRead = kind === "query" || kind === "scan";
  return {
    update: request.AttributeUpdates && olderUpdate(request.AttributeUpdates),
    condition: isRead ? undefined : olderCondition(request),
    filter: isRead ? olderFilter(request) : undefined,
    projection: request.AttributesToGet && olderProjection(request.AttributesToGet),
    keyCondition: olderKeys,
  };
}

function parseAll(request: ExpressionMembers, olderKeys: KeyCondition | undefined): Expressions {
  const placeholders = new Placeholders(request.ExpressionAttributeNames, request.ExpressionAttributeValues);
  const parsed = <T>(name: ExpressionName, parse: (source: string, placeholders: Placeholders) => T): T | undefined => {
    const source = request[name];
    if (source === undefined) return undefined;
    return rewording(
      (problem) => `Invalid ${name}: ${problem}`,
      () => parse(withinBounds(name, source), placeholders),
    );
  };
  const update = parsed("UpdateExpression", parseUpdate);
  const condition = parsed("ConditionExpression", parseCondition);
  const keys = parsed("KeyConditionExpression", parseCondition);
  const filter = parsed("FilterExpression", parseCondition);
  const projection = parsed("ProjectionExpression", parseProjection);
  placeholders.checkAllUsed();
  return { update, condition, filter, projection, keyCondition: keys === undefined ? olderKeys : keyConditionOf(keys) };
}

function withinBounds(name: ExpressionName, source: string): string {
  if (source === "") throw invalid("The expression can not be empty;");
  const bytes = Buffer.byteLength(source);
  if (bytes <= EXPRESSION_BYTES_MAX) return source;
  const size = name === "ConditionExpression" || name === "FilterExpression" ? ` expression size: ${bytes}` : "";
  throw invalid(`Expression size has exceeded the maximum allowed size;${size}`);
}

/**
 * Throws if the request mixes expressions with the legacy parameters that they replace (such as `Expected`), or has
 * placeholders but no expression that could use them. Returns whether it has an expression.
 */
export function checkCombination(request: ExpressionMembers, kind: RequestKind): boolean {
  const { expressions, older } = KINDS[kind];
  const isGiven = (name: keyof ExpressionMembers): boolean => request[name] !== undefined;
  const given = expressions.filter(isGiven);
  if (given.length > 0) {
    // Unlike the other legacy parameters, `KeyConditions` may be combined with expressions, except with its own
    // replacement, `KeyConditionExpression`.
    const mixed = older.filter(
      (name) => isGiven(name) && (name !== "KeyConditions" || isGiven("KeyConditionExpression")),
    );
    if (mixed.length > 0) {
      throw invalid(
        "Can not use both expression and non-expression parameters in the same request: " +
          `Non-expression parameters: {${mixed.join(", ")}} Expression parameters: {${given.join(", ")}}`,
      );
    }
  } else if (isGiven("ExpressionAttributeNames")) {
    throw invalid("ExpressionAttributeNames can only be specified when using expressions");
  }
  if (isGiven("ExpressionAttributeValues") && !given.some(takesValues)) {
    const absent = expressions.filter(takesValues);
    const reason = `${absent.join(" and ")} ${absent.length > 1 ? "are" : "is"} null`;
    throw invalid(`ExpressionAttributeValues can only be specified when using expressions: ${reason}`);
  }
  return given.length > 0;
}

const takesValues = (name: ExpressionName): boolean => name !== "ProjectionExpression";
