/** Turns the issues of a schema's validation into an error message. */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { same, valueAt, type Path } from "./edits/trees.js";

type Issues = readonly StandardSchemaV1.Issue[];

const LARGE_INTEGER =
  "is an integer that a number would round: accept it with z.bigint(), or as a string with z.coerce.string()";

/** An error whose message lists the issues that a schema has found in a value. */
export class SchemaIssues extends Error {
  override readonly name = "SchemaIssues";

  readonly issues: Issues;

  /**
   * `stored` is the rejected value, if it was decoded from bytes. If an issue is about a bigint in that value, the
   * message explains how to let the schema accept such a large integer.
   */
  constructor(issues: Issues, stored?: unknown) {
    // ArkType's list of issues is a subclass of Array, whose `map` would make another one.
    const all = Array.from(issues);
    const large = all.map(pathOf).find((path) => typeof valueAt(stored, path) === "bigint");
    const ofLarge = large && `; ${large.join(".") || "the value"} ${LARGE_INTEGER}`;
    super(all.map(issueText).join("; ") + (ofLarge ?? ""));
    this.issues = all;
  }

  /** The error for a write that the schema accepts, but which a read through it would not show. */
  static at(path: Path, message: string): SchemaIssues {
    return new SchemaIssues([{ path, message }]);
  }

  get paths(): Path[] {
    return this.issues.map(pathOf);
  }

  isAbout(path: Path): boolean {
    return this.paths.some((each) => same(each, path));
  }
}

export function pathOf({ path = [] }: StandardSchemaV1.Issue): Path {
  return Array.from(path, (step) => String(typeof step === "object" ? step.key : step));
}

function issueText(issue: StandardSchemaV1.Issue): string {
  const { message } = issue;
  const place = pathOf(issue).join(".");
  return place === "" ? message : `${place}: ${message}`;
}
