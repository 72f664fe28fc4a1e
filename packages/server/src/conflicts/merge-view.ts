/** Builds the row-by-row comparison of a key's conflicting versions that the console and the command line show. */
import { parseJson, printJson, type Sibling } from "@kvorum/core";
import { isQuestion, rowsOf, withPlainLineEnds, type Group, type MergeView, type Part } from "@kvorum/core/checks";
import { shownVersion } from "./decision-writes.js";
import { JsonParts } from "./json-parts.js";
import type { Merger } from "./merging.js";
import { textParts } from "./text-parts.js";

/**
 * Builds the comparison of a key's versions that the console and the command line show: a row for each field or run of
 * lines, with each version's value and the merged one. `versions` must have the oldest first. Undefined if there are
 * fewer than two, or if one is a delete or is not UTF-8 text.
 */
export function mergeView(merger: Merger, versions: readonly Sibling[]): MergeView | undefined {
  const shown = versions.map(shownVersion);
  if (shown.length < 2 || shown.some(({ deleted, encoding }) => deleted === true || encoding !== "utf8"))
    return undefined;
  const merge = merger.merge(versions);
  const ancestor = merge.ancestor();
  const view = (kind: MergeView["kind"], root: Part | Group, old: string | undefined, woven: boolean): MergeView => {
    const questions = rowsOf(root).filter(({ part }) => isQuestion(part)).length;
    return { kind, ancestor: old ?? null, root, questions, like: versions.length - 1, ...(woven && { woven }) };
  };
  if (merge.kind === "json") {
    const values = shown.map(({ value }) => parseJson(value)).map((parsed) => (parsed.ok ? parsed.value : null));
    const old = ancestor?.value === undefined ? undefined : printJson(ancestor.value);
    const parts = new JsonParts(merge, merger.rules, ancestor);
    const root = parts.root(values);
    return view("json", root, old, parts.isWoven);
  }
  const texts = shown.map(({ value }) => withPlainLineEnds(value));
  const before = (merge.open[0]?.ancestor ?? ancestor)?.value;
  const old = typeof before === "string" ? withPlainLineEnds(before) : undefined;
  const rule = merger.rules[""];
  const { root, woven } = textParts(merge, texts, old, typeof rule === "string" ? rule : undefined);
  return view("text", root, old, woven);
}
