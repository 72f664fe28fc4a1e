/**
 * Gives a schema the dates and bigints that it asks for. JSON stores a date as a string, and does not say whether 5 was
 * a bigint. So where a schema rejects such a string or an integer, it is tried again with a `Date` or a bigint.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { tried, type Steps } from "./edits/steps.js";
import { isList, member, partsIn, valueAt, withValues, type Path } from "./edits/trees.js";
import { pathOf } from "./schema-issues.js";

type Issue = StandardSchemaV1.Issue;

/** A time with its offset, as in RFC 3339. Without an offset, it would mean another moment on each machine. */
const TIME = /^([+-]\d\d)?\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/;

/**
 * Validates `value` again, which the schema has rejected with the issues `first`. `given` is the value that the program
 * writes. Its own strings and numbers are not converted, because there the schema's verdict is right.
 */
export function* revived<T>(
  schema: StandardSchemaV1<unknown, T>,
  value: unknown,
  first: readonly Issue[],
  given?: unknown,
): Steps<StandardSchemaV1.Result<T>> {
  /** For each converted path, the issue that has led to it. If the conversion does not help, that one is reported. */
  const causes = new Map<string, Issue>();
  const dates: Path[] = [];
  let issues = Array.from(first);
  for (;;) {
    const revivalsFor = (pathsOf: (issue: Issue) => Path[]): [Path, unknown][] => {
      const paths = new Map(issues.flatMap((issue) => pathsOf(issue).map((at) => [at.join(), { at, issue }] as const)));
      return [...paths.values()].flatMap(({ at: path, issue }) => {
        const own = revivalsAt(value, withIndexes(value, path)).filter(
          ([at]) => valueAt(given, at) !== valueAt(value, at),
        );
        for (const [at] of own) causes.set(at.join(), issue);
        return own;
      });
    };
    let values = revivalsFor((issue) => {
      const inOptions = askedInOptions(issue, pathOf(issue));
      return inOptions.length > 0 ? inOptions : [pathOf(issue)];
    });
    // A union may have chosen the wrong option because a date is a string, and then complains of that date's neighbors.
    if (values.length === 0) values = revivalsFor((issue) => [pathOf(issue).slice(0, -1)]);
    if (values.length === 0) break;
    for (const [at, each] of values) if (each instanceof Date) dates.push(at);
    value = withValues(value, values);
    const result = yield* tried(() => schema["~standard"].validate(value));
    if (result === undefined) break;
    if (result.issues === undefined) {
      // A schema that coerces to a number takes any `Date`, but has not asked for one.
      return dates.some((at) => typeof valueAt(result.value, at) === "number") ? { issues: first } : result;
    }
    issues = Array.from(result.issues);
  }
  const reported = issues.map((issue) => causes.get(pathOf(issue).join()) ?? issue);
  return {
    issues: [...new Map(reported.map((issue) => [`${pathOf(issue).join()} ${issue.message}`, issue])).values()],
  };
}

/**
 * A union has one issue for its whole value, at the path `at`. Zod, Valibot and ArkType attach the issues of its options
 * to that. This returns the paths at which those expect a date or a bigint. ArkType, whose issues have
 * `propString`, gives them from the root, and the others from the union.
 */
function askedInOptions(issue: Issue, at: Path): Path[] {
  const { errors, issues = errors } = issue as { errors?: unknown; issues?: unknown };
  return (isList(issues) ? (Array.from(issues).flat() as Issue[]) : []).flatMap((each) => {
    const path = "propString" in each ? pathOf(each) : [...at, ...pathOf(each)];
    const isAsked = /date|bigint/i.test(String((each as { expected?: unknown }).expected));
    return [...(isAsked ? [path] : []), ...askedInOptions(each, path)];
  });
}

/** If `at` is the path of a whole object, all times inside it are converted. */
function revivalsAt(whole: unknown, at: Path): [Path, unknown][] {
  const value = valueAt(whole, at);
  if (typeof value === "number") return /^-?\d+$/.test(String(value)) ? [[at, BigInt(String(value))]] : [];
  const times = partsIn(
    value,
    (part) => typeof part === "string" && TIME.test(part) && !Number.isNaN(Date.parse(part)),
    at,
  );
  return times.map(([path, text]) => [path, new Date(text as string)]);
}

function withIndexes(whole: unknown, [step, ...rest]: Path): Path {
  return step === undefined ? [] : [isList(whole) ? Number(step) : step, ...withIndexes(member(whole, step), rest)];
}
