/**
 * Decides a conflict without a person. All rules but `newest` are the three-way merge, and differ in how they answer its
 * questions. A conflict that a rule cannot resolve without losing data remains, and the reason is reported.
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
  /** The first of them. Empty if the versions cannot be compared by their parts. */
  readonly open: readonly Pick<OpenPath, "path" | "kind">[];
}

/** `values`: those that the versions have at an open path, the oldest first. */
const answers: Readonly<Partial<Record<Way, (values: readonly Json[]) => Json | undefined>>> = {
  union: joinedLists,
  higher: (values) =>
    values.every(isJsonNumber) ? values.reduce((a, b) => (compareDecimals(a, b) > 0 ? a : b)) : undefined,
  "prefer-newest": (values) => values.at(-1),
};

/** `versions`: values, the oldest first. */
export function decide(merger: Merger, way: Way, versions: readonly Sibling[]): WriteBack | Undecided {
  const shown = versions.map(shownVersion);
  const last = versions.length - 1;
  if (way === "newest") return writeBack(shown, { kind: "take", from: last });
  const parsed = shown.map(({ value, encoding }) => (encoding === "utf8" ? parseJson(value) : NO_TEXT));
  // The whole value is answered in a second merge, because it may be a text, of which an answer would lose changes.
  let merge = merger.merge(versions, (open) => (open.path === "" ? undefined : answer(way, open)));
  if (merge.open.some(({ path }) => path === "") && parsed.every(({ ok }) => ok)) {
    // Scripts store JSON under other content types too. The records of such versions are about lines.
    merge = merger.merge(merge.kind === "json" ? versions : versions.map(asJson), (open) => answer(way, open));
  }
  if (merge.bytes === undefined) return undecided(merge, parsed.find((each) => !each.ok)?.reason);
  const result = valueDocument(merge.bytes);
  if (merge.kind !== "json") return writeBack(shown, { kind: "value", ...result });
  // If one version has all the higher numbers, the rule has chosen it.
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
  // Without records, a version that lacks a field may never have had it. So the field stays. A known removal is a change.
  if (kind === "conflict" && values.length < candidates.length) return undefined;
  const value = values.length === 1 ? values[0] : choose(values);
  return value === undefined ? undefined : { value };
}

/** The first list, followed by the elements that only the later ones have. Undefined unless all are lists. */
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
