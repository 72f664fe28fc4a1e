/** Which items of a table have expired, and the hidden index by which they are found. */
import type { Condition } from "../expressions/tree.js";
import { keyText, keyValueOf } from "../values/keys.js";
import { attributeOf, type Item } from "../values/value.js";

/**
 * An expiry time that is more than five years in the past is ignored, as at Amazon. It is more likely a mistake, such
 * as a duration, than a real time.
 */
const IGNORED_AFTER_SECONDS = 5 * 365.25 * 86_400;
/**
 * A table with a TTL attribute has a hidden index, which sorts its items by their expiry time. This is the constant
 * first part of every key in that index, so that all expired items lie in one range.
 */
const ALL = "ttl";

export const expiryIndexId = (attribute: string): string => `ttl ${attribute}`;

export function expiryKeyOf(attribute: string, item: Item): string[] | undefined {
  const value = attributeOf(item, attribute);
  return value?.N === undefined ? undefined : [ALL, keyText(value)];
}

/**
 * Reads the expiry time, in milliseconds since the epoch, from a key of the hidden index that sorts a table's items by
 * their TTL attribute. That attribute is in seconds.
 */
export function expiryMsOf([, time = ""]: readonly string[]): number {
  return Number(keyValueOf(time, "N").N) * 1000;
}

export interface Expired {
  /**
   * Where the expired items are in the hidden index that sorts a table's items by their TTL attribute. `equal` is the
   * constant first part of its keys, and `start` and `end` bound the expiry time, `end` exclusively.
   */
  readonly range: { readonly equal: readonly string[]; readonly start: string; readonly end: string };
  /**
   * The condition under which an item that was found as expired is deleted: its TTL attribute must still be in the
   * expired range. A client may have changed that attribute in between.
   */
  readonly condition: Condition;
}

/**
 * Whether the item has expired: its TTL `attribute` is a number of seconds since the epoch that is not after `nowMs`.
 * As at Amazon, a time more than five years ago does not count. The `condition` of {@link expiredAt} makes the same
 * test.
 */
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
