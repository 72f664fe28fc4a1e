/** Counts and sums by group. A node adds up the items of one page, and its client adds up the pages. */
import { addDecimals, type Decimal } from "../merging/values/decimal.js";
import { isJsonNumber, memberOf, parseJson, type Json, type JsonObject } from "../merging/values/json.js";
import { compareTexts, identityOf, partOf } from "./values.js";

interface Group {
  count: number;
  sums: readonly Decimal[];
}

/** One group as clients get it, such as `{ group: { status: "open" }, count: 3, sum: { minutes: 90 } }`. */
export type GroupJson = { readonly group: JsonObject; readonly count: number; readonly sum?: JsonObject };

export class Groups {
  readonly #groups = new Map<string, Group>();
  /** The size of the groups' values. */
  bytes = 0;

  /** The arguments are the paths as the query has written them. */
  constructor(
    readonly groupBy: readonly string[],
    readonly sum: readonly string[] | undefined,
  ) {
    // Without paths there is one group, even if nothing matches.
    if (groupBy.length === 0) this.add("[]", 0, []);
  }

  /** `values` is a JSON list with the `identityOf` each of the group's values. Sums are exact, so their order is irrelevant. */
  add(values: string, count: number, summands: readonly Decimal[]): void {
    let group = this.#groups.get(values);
    if (group === undefined) {
      group = { count: 0, sums: (this.sum ?? []).map(() => 0) };
      this.#groups.set(values, group);
      this.bytes += values.length + 64;
    }
    group.count += count;
    group.sums = group.sums.map((sum, at) => addDecimals(sum, summands[at] ?? 0));
  }

  addPage(groups: readonly GroupJson[]): void {
    for (const { group, count, sum = {} } of groups) {
      const values = this.groupBy.map((path) => identityOf(memberOf(group, path)));
      this.add(`[${values.join()}]`, count, (this.sum ?? []).map((path) => memberOf(sum, path)).filter(isJsonNumber));
    }
  }

  /** The groups in the order that an index would have. */
  toJson(): GroupJson[] {
    const named = (paths: readonly string[], values: readonly Json[]): JsonObject =>
      Object.fromEntries(paths.map((path, at) => [path, values[at] as Json]));
    const rows = [...this.#groups].map(([text, { count, sums }]) => {
      const { value: values } = parseJson(text) as { value: readonly Json[] };
      const json = { group: named(this.groupBy, values), count, ...(this.sum && { sum: named(this.sum, sums) }) };
      return { sortKey: [...values.map(partOf), text], json };
    });
    return rows.sort((a, b) => compareSortKeys(a.sortKey, b.sortKey)).map(({ json }) => json);
  }
}

/** Compares lists of texts by their first difference. `descending` says for each place whether it sorts backward. */
export function compareSortKeys(
  a: readonly string[],
  b: readonly string[],
  descending: readonly boolean[] = [],
): number {
  for (let at = 0; at < a.length; at++) {
    const order = a[at] === b[at] ? 0 : compareTexts(a[at] as string, b[at] ?? "");
    if (order !== 0) return descending[at] === true ? -order : order;
  }
  return 0;
}
