/**
 * Exact comparison of large numbers in finds. An index sorts numbers as doubles, so two 19-digit IDs that are close
 * together have the same position in it. A query for such a number therefore compares all digits when it verifies a
 * match (I1240).
 */
import type { TextCodec } from "../../base/bytes.js";
import { compareDecimals, JsonNumber, type Decimal } from "../../merging/values/decimal.js";
import { isJsonList, isJsonNumber, parseJson, type Json } from "../../merging/values/json.js";
import type { IndexShape } from "../../queries/index-keys.js";
import { valuesAt } from "../../queries/paths.js";
import { meaningOf } from "../../queries/values.js";
import type { FindQuery } from "../api/bucket-indexes.js";
import type { IndexedValue } from "../api/ranges.js";

export interface ExactBound {
  readonly kind: "equal" | "start" | "end";
  /** The path, as a list of field names, of the document's field that the query compares with `number`. */
  readonly names: readonly string[];
  readonly number: Decimal;
}

/**
 * Returns those numbers in a valid query that a double cannot distinguish from their neighbors, and that must be
 * compared digit by digit. Most queries have none.
 */
export function exactBoundsOf({ equal = [], start, end, digits }: FindQuery, { paths }: IndexShape): ExactBound[] {
  const parsed = digits === undefined ? undefined : parseJson(digits);
  const written = parsed?.ok === true && isJsonList(parsed.value) ? parsed.value.flat() : [];
  return [...equal, start, end].flatMap((double, at): ExactBound[] => {
    if (typeof double !== "number") return [];
    const given = written[at] as Json | undefined;
    const number = isJsonNumber(given) ? meaningOf(given) : double;
    if (typeof number === "number" && Math.abs(number) <= Number.MAX_SAFE_INTEGER) return [];
    const kind = at < equal.length ? "equal" : at === equal.length ? "start" : "end";
    return [{ kind, names: paths[Math.min(at, equal.length)] as string[], number }];
  });
}

/**
 * Whether a document meets all `bounds` when its numbers are compared exactly. `onRounded` is called for each stored
 * number that a double cannot represent, and that rounds to the same double as a bound.
 */
export function meetsExactly(
  bounds: readonly ExactBound[],
  { value }: IndexedValue,
  text: TextCodec,
  onRounded: (stored: JsonNumber) => void,
): boolean {
  const parsed = parseJson(text.decode(value, 0, value.length));
  const meets = ({ kind, number }: ExactBound, stored: Decimal): boolean => {
    const double = Number(String(stored));
    const wanted = Number(String(number));
    if (double === wanted && stored instanceof JsonNumber) onRounded(stored);
    const order = double === wanted ? compareDecimals(stored, number) : double - wanted;
    return kind === "equal" ? order === 0 : kind === "start" ? order >= 0 : order < 0;
  };
  const numbersAt = ({ names }: ExactBound): Decimal[] =>
    parsed.ok ? valuesAt(parsed.value, names).filter(isJsonNumber).map(meaningOf) : [];
  return bounds.every((bound) => numbersAt(bound).some((stored) => meets(bound, stored)));
}
