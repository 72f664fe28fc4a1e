/** Which items of a table have expired, and the hidden index by which they are found. */
import type { Condition } from "../expressions/tree.js";
import { keyText, keyValueOf } from "../values/keys.js";
import { attributeOf, type Item } from "../values/value.js";

/**
 * An expiry time that is more than five years in the past is ignored, as at Amazon. It is more likely a mistake, such
 * as a duration, than a real time.
 */
const IGNORED_AFTER_SECONDS = 5 * 365.25 * 86_400;
/** The constant first part of every key in the expiry index, so that all expired items lie in one range. */
const ALL = "ttl";

export const expiryIndexId = (attribute: string): string => `ttl ${attribute}`;

export function expiryKeyOf(attribute: string, item: Item): string[] | undefined {
  const value = attributeOf(item, attribute);
  return value?.N === undefined ? undefined : [ALL, keyText(value)];
}

/** The expiry time in a key of the expiry index, in milliseconds since the epoch. */
export function expiryMsOf([, time = ""]: readonly string[]): number {
  return Number(keyValueOf(time, "N").N) * 1000;
}

export interface Expired {
  /** The range of the expiry index that holds the expired items. */
  readonly range: { readonly equal: readonly string[]; readonly start: string; readonly end: string };
  /** The condition for deleting an expired item, because its expiry time may be changed after it was found. */
  readonly condition: Condition;
}

/** Whether this item has expired, by the same rule that {@link expiredAt} uses for the index. */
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
