/**
 * A text that is equal for equal values, even if their fields have another order. Resolvers use it to compare and sort
 * values.
 */
import { sharedLimits } from "@kvorum/core/checks";
import { hex } from "#platform";
import { isBytes } from "../../base/is-bytes.js";

/**
 * Returns JSON with sorted fields, so that equal values have the same text, by which they can be compared and sorted.
 * Values that JSON cannot represent (dates, bytes, bigints, maps, sets) have a form of their own.
 * @throws RangeError if the value is nested too deeply
 */
export function canonical(value: unknown, depth = 0): string {
  checkDepth(value, depth);
  const inner = (part: unknown): string => canonical(part, depth + 1);
  if (Array.isArray(value)) return `[${value.map(inner).join()}]`;
  if (value instanceof Date) return `date:${value.getTime()}`;
  if (isBytes(value)) return `bytes:${hex(value)}`;
  if (value instanceof Map) return `map:${canonical([...value].map(inner).toSorted())}`;
  if (value instanceof Set) return `set:${canonical([...value].map(inner).toSorted())}`;
  if (typeof value === "object" && value !== null) {
    const fields = Object.entries(value).filter(([, each]) => each !== undefined);
    return `{${fields
      .map(([name, each]) => `${JSON.stringify(name)}:${inner(each)}`)
      .toSorted()
      .join()}}`;
  }
  if (typeof value === "bigint") return `${value}n`;
  // Treat -0 as 0, as JSON does. But unlike JSON, keep NaN distinct from null.
  if (typeof value === "number") return Object.is(value, -0) ? "0" : String(value);
  return JSON.stringify(value) ?? "undefined";
}

export function checkDepth(value: unknown, depth: number): void {
  if (depth < sharedLimits.jsonDepthMax || typeof value !== "object" || value === null) return;
  throw new RangeError(
    `a value is nested more than ${sharedLimits.jsonDepthMax} levels deep, which is the limit for a merge`,
  );
}

export function same(a: unknown, b: unknown): boolean {
  return Object.is(a, b) || canonical(a) === canonical(b);
}

/** Orders texts by code units, so the order is the same on all machines. */
export function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
