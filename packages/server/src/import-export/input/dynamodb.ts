/**
 * Turns DynamoDB's items into plain JSON. Numbers keep their digits, sets become lists, and binary values stay base64.
 */
import { isObject } from "./json-parts.js";

type Fields = Readonly<Record<string, unknown>>;

const TYPES = new Set(["S", "N", "B", "SS", "NS", "BS", "M", "L", "BOOL", "NULL"]);

/**
 * The typed attributes of a DynamoDB item: either a line of an export, `{"Item":{…}}`, or a bare item from a scan.
 * Undefined for other records.
 */
export function attributesOf(record: Fields): Fields | undefined {
  const { Item: item } = record;
  if (isObject(item) && Object.keys(record).length === 1 && areTyped(item)) return item;
  return areTyped(record) ? record : undefined;
}

function areTyped(fields: Fields): boolean {
  const values = Object.values(fields);
  return values.length > 0 && values.every((value) => typeOf(value) !== undefined);
}

function typeOf(value: unknown): string | undefined {
  const [type = "", other] = isObject(value) ? Object.keys(value) : [];
  return other === undefined && TYPES.has(type) ? type : undefined;
}

/**
 * Converts an item's attributes to plain JSON text. DynamoDB returns them in any order, so they are sorted by name, and
 * equal items get the same order of fields.
 * @throws TypeError for an attribute without a known type tag, or whose content does not fit that type
 */
export function plainJson(attributes: Fields): string {
  const names = Object.keys(attributes).toSorted();
  return `{${names.map((name) => `${JSON.stringify(name)}:${attributeJson(attributes[name])}`).join()}}`;
}

function attributeJson(attribute: unknown): string {
  const type = typeOf(attribute);
  const value = type === undefined ? undefined : (attribute as Fields)[type];
  if ((type === "S" || type === "B") && typeof value === "string") return JSON.stringify(value);
  if (type === "N" && typeof value === "string") return numberJson(value);
  if (type === "BOOL" && typeof value === "boolean") return String(value);
  if (type === "NULL") return "null";
  if (type === "M" && isObject(value)) return plainJson(value);
  if (type === "L" && Array.isArray(value)) return `[${value.map(attributeJson).join()}]`;
  if (type?.length === 2 && Array.isArray(value)) {
    return `[${value.map((element: unknown) => attributeJson({ [type.charAt(0)]: element })).join()}]`;
  }
  throw new TypeError(`has ${JSON.stringify(attribute).slice(0, 60)}, which is not a DynamoDB attribute`);
}

/** Converts a DynamoDB number to a JSON number. DynamoDB also accepts `+1`, `.5` and `007`, which JSON does not. */
function numberJson(text: string): string {
  const [, sign, whole, fraction, exponent = ""] =
    /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?([eE][+-]?\d+)?$/.exec(text) ?? [];
  if (whole === undefined) throw new TypeError(`has ${JSON.stringify(text.slice(0, 60))}, which is not a valid number`);
  return `${sign === "-" ? "-" : ""}${whole.replace(/^0+/, "") || "0"}${fraction ? `.${fraction}` : ""}${exponent}`;
}
