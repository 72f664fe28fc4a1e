/**
 * Validates the values of DynamoDB's key attributes, and encodes them as texts that sort like the values. Items and
 * index entries are stored under those texts.
 */
import { invalid, invalidParameter, itemMismatch } from "../errors.js";
import { PARTITION_KEY_BYTES_MAX, SORT_KEY_BYTES_MAX } from "../limits.js";
import { numberOfSortable, sortableNumber } from "./number.js";
import { valueSize } from "./size.js";
import { bytesOf, type KeyType, type KeyValue, scalarOf } from "./value.js";

export interface KeyAttribute {
  readonly name: string;
  readonly type: KeyType;
}

/**
 * The attributes of a partition key (`hash`) and of a sort key (`range`). A table has one of the first kind and at most
 * one of the second. A global index has up to four of each.
 */
export interface KeySchema {
  readonly hash: readonly KeyAttribute[];
  readonly range: readonly KeyAttribute[];
}

/**
 * Encodes a key value as a text whose UTF-8 sorts as the values of that type do, so that items and index entries, which
 * are stored under such texts, lie in DynamoDB's order. For strings and binaries, the text of a prefix is a prefix of
 * the text, so the matches of `begins_with` form one range. The text has at most twice as many bytes as a string or
 * binary value, and at most 43 bytes for a number.
 */
export function keyText(value: KeyValue): string {
  if (value.N !== undefined) return sortableNumber(value.N);
  return value.S ?? bytesOf(scalarOf(value)).toString("hex");
}

export function keyValueOf(text: string, type: KeyType): KeyValue {
  if (type === "S") return { S: text };
  return type === "N" ? { N: numberOfSortable(text) } : { B: Buffer.from(text, "hex").toString("base64") };
}

export const KEY_BYTES_MAX = { hash: PARTITION_KEY_BYTES_MAX, range: SORT_KEY_BYTES_MAX };

/**
 * Whether a string is invalid UTF-16. Such a key is rejected, because UTF-8 encodes all lone surrogates alike, so two
 * different keys would name one item.
 */
const hasLoneSurrogate = ({ S }: KeyValue): boolean => S?.isWellFormed() === false;

/**
 * Whether a value of the right type is allowed in a key: it is not empty, not too long for a partition key or sort key
 * (`role`), and valid Unicode. {@link checkKeyValue} throws instead.
 */
export function isKeyValue(value: KeyValue, role: keyof KeySchema): boolean {
  const bytes = valueSize(value);
  return bytes > 0 && bytes <= KEY_BYTES_MAX[role] && !hasLoneSurrogate(value);
}

/**
 * Throws unless `value` is allowed for the key attribute `name`: it must not be empty, too long for a partition key or
 * sort key (`role`), or invalid Unicode. The caller has already checked its type.
 */
export function checkKeyValue(name: string, value: KeyValue, role: keyof KeySchema): void {
  if (isKeyValue(value, role)) return;
  if (scalarOf(value) === "") {
    throw invalid(`One or more parameter values are not valid. ${emptyKeyText(value)} Key: ${name}`);
  }
  if (hasLoneSurrogate(value))
    throw invalidParameter(`The value of a key attribute is not valid Unicode. Key: ${name}`);
  throw itemMismatch(
    role === "hash"
      ? `Size of hashkey has exceeded the maximum size limit of${KEY_BYTES_MAX.hash} bytes`
      : `Aggregated size of all range keys has exceeded the size limit of ${KEY_BYTES_MAX.range} bytes`,
  );
}

export const emptyKeyText = ({ S }: KeyValue): string =>
  `The AttributeValue for a key attribute cannot contain an empty ${S === undefined ? "binary" : "string"} value.`;
