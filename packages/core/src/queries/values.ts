/** How queries compare JSON values: strings by their UTF-8 bytes, and numbers with all their digits. */
import { isLost } from "../base/json-text.js";
import { JsonNumber, type Decimal } from "../merging/values/decimal.js";
import { canonicalJson, type Json } from "../merging/values/json.js";
import { partOfValue } from "../ordering/index-values.js";

const LONE_SURROGATES = /\p{Cs}/gu;

/**
 * Returns a JSON number as a plain double if that loses nothing, and otherwise keeps all its digits. Nothing is lost if
 * the text is just the nearest double printed with more digits: some languages write the double 0.1 as
 * 0.10000000000000001. See `isLost`.
 */
export function meaningOf(number: Decimal): Decimal {
  return typeof number === "number" || isLost(number.text) ? number : Number(number.text);
}

/** JSON text that is the same for equal values. A missing value equals null. */
export function identityOf(value: Json | undefined): string {
  return canonicalJson(value instanceof JsonNumber ? meaningOf(value) : (value ?? null));
}

/** The text by which an index sorts the value. */
export function partOf(value: Json | undefined): string {
  return partOfValue(value instanceof JsonNumber ? Number(value.text) : value);
}

/** Compares strings as their UTF-8 bytes would compare. */
export function compareTexts(first: string, second: string): number {
  const a = first.replace(LONE_SURROGATES, "\ufffd");
  const b = second.replace(LONE_SURROGATES, "\ufffd");
  let at = 0;
  while (at < a.length && a.charCodeAt(at) === b.charCodeAt(at)) at++;
  return (a.codePointAt(at) ?? -1) - (b.codePointAt(at) ?? -1);
}
