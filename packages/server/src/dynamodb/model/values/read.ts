/**
 * Validates the attribute values of a request, and returns them in canonical form, so that equal values have equal
 * contents: numbers have no exponent and no needless zeros, and sets are sorted.
 */
import { type DynamoError, echo, invalid, invalidParameter } from "../errors.js";
import { asArray, asBoolean, asObject, asString, unreadable } from "../json.js";
import { ATTRIBUTE_NAME_BYTES_MAX, ITEM_BYTES_MAX, NESTING_LEVELS_MAX, SUBSTITUTIONS_BYTES_MAX } from "../limits.js";
import { sortMembers } from "./compare.js";
import { readNumber } from "./number.js";
import { valueSize } from "./size.js";
import { bytesOf, setAttribute, VALUE_TYPES } from "./value.js";
import type { AttributeValue, Item, SetType, ValueType } from "./value.js";

const TYPES: ReadonlySet<string> = new Set(VALUE_TYPES);
const ONE_TYPE = "must contain exactly one of the supported datatypes";

const EMPTY_SET = {
  SS: "An string set  may not be empty",
  NS: "An number set  may not be empty",
  BS: "Binary sets should not be empty",
};

export const itemTooLarge = (): DynamoError => invalid("Item size has exceeded the maximum allowed size");

export const nestedTooDeeply = (): DynamoError =>
  invalid(
    "Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported limit",
  );

/**
 * A budget of bytes that is used up while a request's attribute values are validated, so that a value which is
 * megabytes too large is rejected without reading all of it. Only attribute names, sets, and the overhead of lists and
 * maps are charged, so this does not replace the exact check of an item's size. The default is the limit for all values
 * in one request's expressions.
 */
export class Allowance {
  constructor(private bytes = SUBSTITUTIONS_BYTES_MAX) {}

  take(bytes: number): void {
    if ((this.bytes -= bytes) < 0) throw itemTooLarge();
  }
}

/**
 * Validates an item or a key from a request, and returns it with its values in canonical form, such as sorted sets. It
 * does not check the item's exact size, or the key against a schema.
 */
export function readItem(json: unknown, allowance = new Allowance(ITEM_BYTES_MAX), level = 1): Item {
  const given = asObject(json) as Record<string, AttributeValue>;
  let item = given;
  for (const name of Object.keys(given)) {
    checkAttributeName(name);
    allowance.take(name.length);
    const member = given[name];
    const value = readValue(member, allowance, level);
    if (value === member) continue;
    if (item === given) item = { ...given };
    setAttribute(item, name, value);
  }
  return item;
}

export function checkAttributeName(name: string): void {
  if (name === "") throw invalid("Empty attribute name");
  // A UTF-16 unit takes at most three bytes in UTF-8, so short names need not be measured.
  if (name.length * 3 > ATTRIBUTE_NAME_BYTES_MAX && Buffer.byteLength(name) > ATTRIBUTE_NAME_BYTES_MAX) {
    throw invalid(`Attribute name is too large, must be less than ${ATTRIBUTE_NAME_BYTES_MAX + 1} bytes`);
  }
}

export function readValue(json: unknown, allowance = new Allowance(), level = 1): AttributeValue {
  if (level > NESTING_LEVELS_MAX) throw nestedTooDeeply();
  const members = asObject(json ?? {});
  let value: AttributeValue | undefined;
  let count = 0;
  let isSame = false;
  for (const type in members) {
    count++;
    if (members[type] === null || !TYPES.has(type)) continue;
    const another = readContent(type as ValueType, members[type], allowance, level);
    if (value !== undefined) throw invalid(`Supplied AttributeValue has more than one datatypes set, ${ONE_TYPE}`);
    value = another;
    isSame = another[type as ValueType] === members[type];
  }
  if (value === undefined) throw invalid(`Supplied AttributeValue is empty, ${ONE_TYPE}`);
  return count === 1 && isSame ? members : value;
}

function readContent(type: ValueType, json: unknown, allowance: Allowance, level: number): AttributeValue {
  switch (type) {
    case "S":
      return { S: asString(json) };
    case "N":
      return { N: readNumber(asString(json)) };
    case "B":
      return { B: readBinary(asString(json)) };
    case "BOOL":
      return { BOOL: asBoolean(json) };
    case "NULL":
      if (!asBoolean(json)) throw invalidParameter("Null attribute value types must have the value of true");
      return { NULL: true };
    case "SS":
      return { SS: sortedSet(type, textsOf(json, "string"), allowance) };
    case "NS":
      return { NS: sortedSet(type, textsOf(json, "number").map(readNumber), allowance) };
    case "BS":
      return { BS: sortedSet(type, textsOf(json, "binary").map(readBinary), allowance) };
    case "L":
      allowance.take(3 + elementsOf(json).length);
      return { L: elementsOf(json).map((element) => readValue(element, allowance, level + 1)) };
    case "M":
      allowance.take(3);
      return { M: readItem(json, allowance, level + 1) };
  }
}

/**
 * The elements of a list or a set. Each takes at least a byte of its item, so a list with more elements than an item
 * has bytes is rejected before any is read.
 */
function elementsOf(json: unknown): readonly unknown[] {
  const elements = asArray(json);
  if (elements.length > ITEM_BYTES_MAX) throw itemTooLarge();
  return elements;
}

function textsOf(set: unknown, kind: "string" | "number" | "binary"): string[] {
  return elementsOf(set).map((member) => {
    if (member === null) throw invalidParameter(`An ${kind} set may not have a null ${kind} as a member`);
    return asString(member);
  });
}

function readBinary(text: string): string {
  if (text.length % 4 !== 0) {
    throw unreadable(`Base64 encoded length is expected a multiple of 4 bytes but found: ${text.length}`);
  }
  // Node.js silently skips characters that are not base64, so the text is valid only if encoding the bytes again gives
  // the same text.
  if (bytesOf(text).toString("base64") !== text) throw unreadable("Invalid Base64 character or padding");
  return text;
}

function sortedSet(type: SetType, members: string[], allowance: Allowance): string[] {
  allowance.take(valueSize({ [type]: members }));
  if (members.length === 0) throw invalidParameter(EMPTY_SET[type]);
  if (new Set(members).size === members.length) return sortMembers(type, members);
  if (type === "NS") throw invalid("Input collection contains duplicates");
  const collection = `[${echo(members.join(", "))}]${type === "BS" ? "of type BS" : ""}`;
  throw invalidParameter(`Input collection ${collection} contains duplicates.`);
}
