/** The sizes by which Amazon limits items and pages, and counts capacity. */
import { numberSize } from "./number.js";
import type { AttributeValue, Item } from "./value.js";

const stringSize = (text: string): number => Buffer.byteLength(text);
const binarySize = (base64: string): number => Buffer.byteLength(base64, "base64");

function total<T>(parts: readonly T[], sizeOf: (part: T) => number): number {
  let bytes = 0;
  for (const part of parts) bytes += sizeOf(part);
  return bytes;
}

/** A value's size in bytes by Amazon's rules, without the attribute's name. */
export function valueSize(value: AttributeValue): number {
  if (value.S !== undefined) return stringSize(value.S);
  if (value.N !== undefined) return numberSize(value.N);
  if (value.B !== undefined) return binarySize(value.B);
  if (value.M !== undefined) return 3 + Object.keys(value.M).length + itemSize(value.M);
  if (value.L !== undefined) return 3 + value.L.length + total(value.L, valueSize);
  if (value.SS !== undefined) return total(value.SS, stringSize);
  if (value.NS !== undefined) return total(value.NS, numberSize);
  if (value.BS !== undefined) return total(value.BS, binarySize);
  return 1;
}

/** An item's size in bytes by Amazon's rules: its attribute names and their values. */
export function itemSize(item: Item): number {
  let bytes = 0;
  for (const name in item) bytes += stringSize(name) + valueSize(item[name] as AttributeValue);
  return bytes;
}
