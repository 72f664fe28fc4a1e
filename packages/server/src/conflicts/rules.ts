/**
 * Resolves a conflict by a rule, without a person. `newest` keeps the newest version, and discards the others. All
 * other rules run the three-way merge, and differ in how they resolve the conflicts that it leaves. A conflict that the
 * rule does not apply to remains, as one between strings does under `higher`, and the reason is reported.
 */
import { abridged, compareDecimals, canonicalJson, isJsonList, isJsonNumber, parseJson, sameJson } from "@kvorum/core";
import type { Held, Json, Merge, MergeVersion, OpenPath, Sibling } from "@kvorum/core";
import { writeBack, type WriteBack } from "@kvorum/core/checks";
import { valueDocument } from "../values/value-document.js";
import { shownVersion } from "./decision-writes.js";
import type { Rule } from "./history.js";
import type { Merger } from "./merging.js";

export type Way = Rule | "prefer-newest";

export interface Undecided {
  readonly why: string;
  /**
   * The paths that still have a conflict, up to a limit. The path "" stands for the whole value. The list is empty if
   * the versions could not be merged at all, as with binary values.
   */
  readonly open: readonly Pick<OpenPath, "path" | "kind">[];
}

/**
 * How a rule for resolving conflicts chooses among the conflicting `values` of one path, which have the oldest first. A
 * result of undefined leaves the conflict unresolved. Two rules are missing here: `merge` leaves every conflict
 * unresolved, and `newest` takes a whole version.
 */
const answers: Readonly<Partial<Record<Way, (values: readonly Json[]) => Json | undefined>>> = {
  union: joinedLists,
  higher: (values) =>
    values.every(isJsonNumber) ? values.reduce((a, b) => (compareDecimals(a, b) > 0 ? a : b)) : undefined,
  "prefer-newest": (values) => values.at(-1),
};

/**
 * Returns what the rule `way` (such as `newest` or `union`) would write to resolve the conflict among `versions`, or
 * why it cannot resolve it. `versions` has the oldest first, and no deletes.
 */
export function decide(merger: Merger, way: Way, versions: readonly Sibling[]): WriteBack | Undecided {
  const shown = versions.map(shownVersion);
  const last = versions.length - 1;
  if (way === "newest") return writeBack(shown, { kind: "take", from: last });
  const parsed = shown.map(({ value, encoding }) => (encoding === "utf8" ? parseJson(value) : NO_TEXT));
  // The first merge applies the rule only below the root, and leaves a conflict about the whole value (the path "")
  // unresolved. The value may be a text, and choosing one version of it would lose the others' changes. Only if all
  // versions parse as JSON does a second merge resolve it.
  let merge = merger.merge(versions, (open) => (open.path === "" ? undefined : answer(way, open)));
  if (merge.open.some(({ path }) => path === "") && parsed.every(({ ok }) => ok)) {
    // Applications may store JSON under another content type, so that it was merged as text. Such versions are merged
    // as JSON here, without their change records, which describe lines of text.
    merge = merger.merge(merge.kind === "json" ? versions : versions.map(asJson), (open) => answer(way, open));
  }
  if (merge.bytes === undefined) return undecided(merge, parsed.find((each) => !each.ok)?.reason);
  const result = valueDocument(merge.bytes);
  if (merge.kind !== "json") return writeBack(shown, { kind: "value", ...result });
  // The rule `higher` takes the larger of conflicting numbers. If its result equals one of the versions, that version
  // is written as it is, with its own formatting, content type and expiry, and not as newly printed JSON.
  const from = way === "higher" ? parsed.findLastIndex((each) => each.ok && sameJson(each.value, merge.value)) : -1;
  return writeBack(shown, from === -1 ? { kind: "merge", from: last, text: result.value } : { kind: "take", from });
}

const NO_TEXT = { ok: false, reason: "is not text" } as const;

function asJson(version: MergeVersion): MergeVersion {
  return { ...version, contentType: "application/json", changes: undefined };
}

function answer(way: Way, { kind, candidates, order }: OpenPath): Held | undefined {
  const choose = answers[way];
  if (choose === undefined) return undefined;
  if (order !== undefined || (way === "prefer-newest" && kind === "conflict")) return candidates.at(-1);
  const values = candidates.flatMap(({ value }) => (value === undefined ? [] : [value]));
  // If a version is known to have removed the field, that conflicts with the others' changes, and neither `union` nor
  // `higher` resolves it. Without change records (the kind `unknown`), the version may never have had the field, so the
  // field is kept.
  if (kind === "conflict" && values.length < candidates.length) return undefined;
  const value = values.length === 1 ? values[0] : choose(values);
  return value === undefined ? undefined : { value };
}

/**
 * The first list, followed by the elements that only the later ones have. This is how the rule `union` resolves a
 * conflict. Undefined unless there are at least two values, and all are lists.
 */
export function joinedLists(values: readonly Json[]): Json | undefined {
  if (values.length < 2 || !values.every(isJsonList)) return undefined;
  const known = new Set<string>();
  return values.flatMap((list) => {
    const keys = list.map(canonicalJson);
    const added = list.filter((_, at) => !known.has(keys[at] as string));
    for (const key of keys) known.add(key);
    return added;
  });
}

const NAMED_MAX = 10;
const LISTED_MAX = 100;
const PATH_CHARS_MAX = 256;

function undecided({ kind, open: all }: Merge, unfit: string | undefined): Undecided {
  if (kind === "bytes") return { why: `a version ${unfit ?? "is not JSON"}`, open: [] };
  const open = all.slice(0, LISTED_MAX).map((each) => ({ path: abridged(each.path, PATH_CHARS_MAX), kind: each.kind }));
  const named = open.slice(0, NAMED_MAX).map(({ path }) => path);
  const more = all.length > NAMED_MAX ? ` and ${all.length - NAMED_MAX} more` : "";
  if (named[0] !== "") return { why: `the versions differ in ${named.join(", ")}${more}`, open };
  if (kind === "json") return { why: "the values differ", open };
  const isDeep = unfit?.includes("nested") === true;
  return { why: isDeep ? `a version ${unfit}` : "the texts differ in the same lines", open };
}
