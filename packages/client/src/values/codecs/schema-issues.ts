/** Turns the issues of a schema's validation into an error message. */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { withValues } from "./edits/defaults.js";
import { waited, type Steps } from "./edits/steps.js";
import { isList, member, same, valueAt, type Path } from "./edits/trees.js";

type Issues = readonly StandardSchemaV1.Issue[];

export const DATE_REMEDY =
  "let the schema convert that text, as z.coerce.date() does, or keep the time as a text or a number";

const LARGE_INTEGER =
  "is an integer that a number would round: accept it with z.bigint() and the option bigint: true, or as a string with z.coerce.string()";

/** An error whose message lists the issues that a schema has found in a value. */
export class SchemaIssues extends Error {
  override readonly name = "SchemaIssues";

  /**
   * `dates` are the paths at which the schema expects a `Date`, but got the string that JSON has made of one. `stored`
   * is the rejected value, if it was decoded from bytes. If an issue is about a bigint in that value, the message
   * explains how to let the schema accept such a large integer.
   */
  constructor(
    readonly issues: Issues,
    readonly dates: readonly Path[] = [],
    stored?: unknown,
  ) {
    const places = dates.map((path) => path.join(".") || "the value").join(", ");
    const cause = dates.length === 0 ? "" : `; JSON has no dates, so ${places} is stored as text: ${DATE_REMEDY}`;
    const large = issues.map(pathOf).find((path) => typeof valueAt(stored, path) === "bigint");
    const ofLarge = large && `; ${large.join(".") || "the value"} ${LARGE_INTEGER}`;
    super(issues.map(issueText).join("; ") + cause + (ofLarge ?? ""));
  }

  isAbout(path: Path): boolean {
    return this.issues.some((issue) => same(pathOf(issue), path));
  }
}

/**
 * Returns the paths of `stored` at which the schema rejects the string that JSON makes of a date, but would accept that
 * `Date` itself. They let the error message explain that JSON has no dates.
 */
export function* refusedDates(schema: StandardSchemaV1, stored: unknown, issues: Issues): Steps<Path[]> {
  const isOfDate = (text: unknown): boolean => typeof text === "string" && new Date(text).toJSON() === text;
  const paths = issues.map(pathOf).filter((path) => isOfDate(valueAt(stored, path)));
  if (paths.length === 0) return [];
  const dates = paths.map((path) => [withIndexes(stored, path), new Date(valueAt(stored, path) as string)] as const);
  const { issues: left = [] } = yield* waited(schema["~standard"].validate(withValues(stored, dates)));
  return paths.filter((path) => !left.some((issue) => same(pathOf(issue), path)));
}

function withIndexes(whole: unknown, [step, ...rest]: Path): Path {
  return step === undefined ? [] : [isList(whole) ? Number(step) : step, ...withIndexes(member(whole, step), rest)];
}

export function pathOf({ path = [] }: StandardSchemaV1.Issue): Path {
  return Array.from(path, (step) => String(typeof step === "object" ? step.key : step));
}

function issueText(issue: StandardSchemaV1.Issue): string {
  const { message } = issue;
  const place = pathOf(issue).join(".");
  return place === "" ? message : `${place}: ${message}`;
}
