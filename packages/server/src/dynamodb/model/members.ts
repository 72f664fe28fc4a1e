/**
 * The request fields (*members*, in Amazon's term) that several operations share. The values of each enum are in the
 * order in which Amazon's error messages list them.
 */
import { asObject, asString, type JsonObject } from "./json.js";
import { EXPRESSION_OPERATORS_MAX, NAME, OLDER_OPERANDS_MAX, PLACEHOLDERS_MAX } from "./limits.js";
import { atLeast, atMost, boolean, list, map, matching, oneOf, required, structure, text } from "./shapes.js";
import type { Read, Shape, Structure } from "./shapes.js";

const name = text(NAME);
const arn = text({ max: 1024 });
const notEmpty = text({ min: 1 });

export const indexName = name;

/**
 * The validator for a request field that holds a table's name or its ARN. `constraints` has the texts of the rules for
 * a name. They are quoted in the error if a table's name is invalid as the key of a map, such as `RequestItems`.
 */
export const tableName: Shape<string> & { readonly constraints: readonly string[] } = {
  read(json, reading) {
    const value = asString(json);
    if (value === "") return notEmpty.read(value, reading);
    return (value.startsWith("arn:") ? arn : name).read(value, reading);
  },
  constraints: [atMost("length", NAME.max), atLeast("length", NAME.min), matching(NAME.pattern)],
};

/**
 * The validator for the required field `TableName` in operations such as CreateTable and DescribeTable. Amazon has a
 * special error message for when it is missing there.
 */
export const tableCalled = {
  ...required(tableName),
  missing: "The parameter 'TableName' is required but was not present in the request",
};

/**
 * The validator for a request field that maps names to attribute values, such as an item or a key. It only requires a
 * JSON object. The content is checked later, by `readItem` or `readValue`, because Amazon reports errors in attribute
 * values only after those in the lengths and enums of all request fields.
 */
export const attributeMap: Shape<JsonObject> = { read: asObject };
/**
 * The validator for a request field that holds one attribute value. It only requires a JSON object. The content is
 * checked later, by `readValue`, because Amazon first reports the errors in the lengths and enums of all request
 * fields.
 */
export const attributeValue: Shape<JsonObject> = { read: asObject };

export const returnConsumedCapacity = oneOf("INDEXES", "TOTAL", "NONE");
export const returnItemCollectionMetrics = oneOf("SIZE", "NONE");
export const returnValues = oneOf("ALL_NEW", "UPDATED_OLD", "ALL_OLD", "NONE", "UPDATED_NEW");
export const returnValuesOnConditionCheckFailure = oneOf("ALL_OLD", "NONE");
export const select = oneOf("SPECIFIC_ATTRIBUTES", "COUNT", "ALL_ATTRIBUTES", "ALL_PROJECTED_ATTRIBUTES");

// prettier-ignore
const comparisonOperator = oneOf(
  "IN", "NULL", "BETWEEN", "LT", "NOT_CONTAINS", "EQ", "GT", "NOT_NULL", "NE", "LE", "BEGINS_WITH", "GE", "CONTAINS",
);
export type ComparisonOperator = Read<typeof comparisonOperator>;

const AttributeValueList = list(attributeValue, { max: OLDER_OPERANDS_MAX });
const comparisons = map(structure({ ComparisonOperator: required(comparisonOperator), AttributeValueList }), {
  max: EXPRESSION_OPERATORS_MAX,
});
const ConditionalOperator = oneOf("OR", "AND");
const ExpressionAttributeNames = map(text(), { max: PLACEHOLDERS_MAX });

/**
 * The request fields that define an expression's placeholders (`#name`, `:value`). They are exported separately for the
 * actions of transactions, which take expressions, but none of the legacy parameters such as `Expected`.
 */
export const PLACEHOLDER_MEMBERS = { ExpressionAttributeNames, ExpressionAttributeValues: attributeMap };

export const CONDITION_MEMBERS = {
  ConditionalOperator,
  Expected: map(
    structure({ AttributeValueList, ComparisonOperator: comparisonOperator, Exists: boolean, Value: attributeValue }),
    { max: OLDER_OPERANDS_MAX },
  ),
  ConditionExpression: text(),
  ...PLACEHOLDER_MEMBERS,
};

export const UPDATE_MEMBERS = {
  ...CONDITION_MEMBERS,
  AttributeUpdates: map(structure({ Action: oneOf("ADD", "PUT", "DELETE"), Value: attributeValue })),
  UpdateExpression: text(),
};

export const PROJECTION_MEMBERS = {
  AttributesToGet: list(text(), { min: 1, max: OLDER_OPERANDS_MAX }),
  ProjectionExpression: text(),
  ExpressionAttributeNames,
};

const FILTER_MEMBERS = { ConditionalOperator, ...PROJECTION_MEMBERS, FilterExpression: text(), ...PLACEHOLDER_MEMBERS };

export const SCAN_MEMBERS = { ScanFilter: comparisons, ...FILTER_MEMBERS };

export const QUERY_MEMBERS = {
  QueryFilter: comparisons,
  ...FILTER_MEMBERS,
  KeyConditions: comparisons,
  KeyConditionExpression: text(),
};

/**
 * A request with any of the fields that hold expressions or their placeholders, or with the legacy parameters that
 * expressions have replaced, such as `Expected`.
 */
export type ExpressionMembers = Structure<typeof UPDATE_MEMBERS & typeof SCAN_MEMBERS & typeof QUERY_MEMBERS>;
