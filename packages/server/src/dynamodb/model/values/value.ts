/**
 * The types of DynamoDB's attribute values, in the JSON form of its protocol. All code may assume that such a value is
 * canonical, as `read.ts` makes it: numbers have no exponent and no needless zeros, binaries are padded base64, and
 * sets are sorted. The attributes of an item or a map are not sorted.
 */
import { own, setOwn } from "../json.js";

interface Contents {
  S: string;
  N: string;
  B: string;
  BOOL: boolean;
  NULL: true;
  SS: readonly string[];
  NS: readonly string[];
  BS: readonly string[];
  L: readonly AttributeValue[];
  M: Item;
}

export type ValueType = keyof Contents;
/** The types that have an order. Keys and the members of sets have one of them. */
export type KeyType = "S" | "N" | "B";
export type SetType = "SS" | "NS" | "BS";

/** A typed value, such as `{"S":"a"}`. It has exactly one of the fields. */
export interface AttributeValue extends Readonly<Partial<Contents>> {}

/** A value of the type `S`, `N` or `B`, as keys have them. */
export type KeyValue = AttributeValue;

export interface Item {
  readonly [name: string]: AttributeValue;
}

export const VALUE_TYPES: readonly ValueType[] = ["B", "NULL", "SS", "BOOL", "L", "BS", "N", "NS", "S", "M"];

export const MEMBER_TYPE = { SS: "S", NS: "N", BS: "B" } as const;

export function typeOf(value: AttributeValue): ValueType {
  for (const type in value) return type as ValueType;
  throw new TypeError("an attribute value has no type");
}

export const isKeyType = (type: ValueType): type is KeyType => type === "S" || type === "N" || type === "B";

export const isSetType = (type: ValueType): type is SetType => type === "SS" || type === "NS" || type === "BS";

/** The text of a string (`S`), of a number (`N`), or of a binary value in base64 (`B`). */
export const scalarOf = (value: KeyValue): string => value.S ?? value.N ?? value.B ?? "";

/** The members of a set of any type. Undefined if the value is not a set. */
export const membersOf = (value: AttributeValue): readonly string[] | undefined => value.SS ?? value.NS ?? value.BS;

export const bytesOf = (base64: string): Buffer => Buffer.from(base64, "base64");

/**
 * Reads an attribute. Use this instead of `item[name]`, which for the legal name `constructor` would find an inherited
 * property.
 */
export const attributeOf: (item: Item, name: string) => AttributeValue | undefined = own;

/**
 * Sets an attribute. Use this instead of an assignment, which for the legal name `__proto__` would replace the
 * prototype.
 */
export const setAttribute: (item: Record<string, AttributeValue>, name: string, value: AttributeValue) => void = setOwn;
