/** Which items of a table have expired, and the hidden index by which they are found. */
import type { Condition } from "../expressions/tree.js";
import { keyText, keyValueOf } from "../values/keys.js";
import { attributeOf, type Item } from "../values/value.js";

/** Amazon ignores an earlier time: it is more likely a mistake, such as a duration, than a wish. */
const IGNORED_AFTER_SECONDS = 5 * 365.25 * 86_400;
/** The first part of every key in the index, so that one range holds all that has expired. */
const ALL = "ttl";

export const expiryIndexId = (attribute: string): string => `ttl ${attribute}`;

export function expiryKeyOf(attribute: string, item: Item): string[] | undefined {
  const value = attributeOf(item, attribute);
  return value?.N === undefined ? undefined : [ALL, keyText(value)];
}

/** The time in a key of the index, in milliseconds since the epoch. */
export function expiryMsOf([, time = ""]: readonly string[]): number {
  return Number(keyValueOf(time, "N").N) * 1000;
}

export interface Expired {
  /** Of the index. */
  readonly range: { readonly equal: readonly string[]; readonly start: string; readonly end: string };
  /** For the delete, since the item may get another time after it was found. */
  readonly condition: Condition;
}

/** The same rule as {@link expiredAt}, for an item at hand. */
export function hasExpired(attribute: string, item: Item, nowMs: number): boolean {
  const age = Math.floor(nowMs / 1000) - Number(attributeOf(item, attribute)?.N);
  return age >= 0 && age <= IGNORED_AFTER_SECONDS;
}

export function expiredAt(attribute: string, nowMs: number): Expired {
  const now = Math.floor(nowMs / 1000);
  const from = { N: String(now - IGNORED_AFTER_SECONDS) };
  const to = { N: String(now) };
  return {
    range: { equal: [ALL], start: keyText(from), end: keyText(to) },
    condition: { op: "BETWEEN", operands: [{ path: [attribute] }, { value: from }, { value: to }] },
  };
}
