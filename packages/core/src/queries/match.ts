/** Decides whether a document matches a filter. Every plan of a query ends here, so none can change a result (I2910). */
import { compareDecimals, numberOf } from "../merging/values/decimal.js";
import { isJsonList, isJsonNumber, isJsonObject, type Json } from "../merging/values/json.js";
import type { Bound, Filter } from "./filter.js";
import { valueAtNames } from "./paths.js";
import { compareTexts, identityOf, meaningOf } from "./values.js";
import { wordsAt } from "./words.js";

/**
 * `unsure` has the paths at which a model may show a value although the document stores none. With it, the result is
 * whether the document might match through that model: a condition on such a missing value counts as `favor`.
 */
export function matches(filter: Filter, json: Json, unsure?: ReadonlySet<string>, favor = true): boolean {
  switch (filter.op) {
    case "and":
      return filter.of.every((each) => matches(each, json, unsure, favor));
    case "or":
      return filter.of.some((each) => matches(each, json, unsure, favor));
    case "not":
      return !matches(filter.of, json, unsure, !favor);
    case "words": {
      const words = [...wordsAt(json, filter.paths)];
      return filter.terms.every((term) => words.some((word) => word.startsWith(term)));
    }
    default:
  }
  const value = valueAtNames(json, filter.names);
  if (value === undefined && unsure?.has(filter.pointer) === true) return favor;
  switch (filter.op) {
    case "in":
      return (
        (filter.hasContainers || !(isJsonList(value) || isJsonObject(value))) && filter.values.has(identityOf(value))
      );
    case "begins":
      return typeof value === "string" && value.startsWith(filter.prefix);
    case "exists":
      return value !== undefined;
    case "size":
      return isJsonList(value) && value.length === filter.size;
    case "element":
      return isJsonList(value) && value.some((element) => matches(filter.of, element, unsure, favor));
    case "$gt":
      return orderOf(value, filter) > 0;
    case "$gte":
      return orderOf(value, filter) >= 0;
    case "$lt":
      return orderOf(value, filter) < 0;
    default:
      return orderOf(value, filter) <= 0;
  }
}

/** Negative if the value is below the bound. NaN if it has another type, so that it passes no comparison. */
function orderOf(value: Json | undefined, { bound, digits }: Bound): number {
  if (bound === null) return (value ?? null) === null ? 0 : NaN;
  if (typeof bound === "string") return typeof value === "string" ? compareTexts(value, bound) : NaN;
  if (typeof bound === "boolean") return typeof value === "boolean" ? Number(value) - Number(bound) : NaN;
  if (!isJsonNumber(value)) return NaN;
  const double = typeof value === "number" ? value : Number(value.text);
  return double !== bound || digits === undefined
    ? double - bound
    : compareDecimals(meaningOf(value), numberOf(digits));
}
