/** How the parsers of queries report invalid input. */
import { abridged, fail, ok, type Outcome } from "../base/failure.js";
import { isJsonList, isJsonNumber, isJsonObject, type Json } from "../merging/values/json.js";

export class QueryProblem extends Error {}

/** Runs a parser, and turns its {@link QueryProblem} into the failure `bad-parameter`. */
export function parsing<T>(parse: () => T): Outcome<T> {
  try {
    return ok(parse());
  } catch (error) {
    if (error instanceof QueryProblem) return fail("bad-parameter", abridged(error.message, 1_000));
    throw error;
  }
}

export function kindOf(value: Json | undefined): string {
  if (value === null || value === undefined) return String(value);
  if (isJsonNumber(value)) return "a number";
  return isJsonList(value) ? "a list" : isJsonObject(value) ? "an object" : `a ${typeof value}`;
}
