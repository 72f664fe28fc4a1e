/**
 * The three-way merge of a key's versions (decision 62). This file parses the values and their records, and prints the
 * result. walk.ts does the merging.
 *
 *     ancestor   { "qty": 1, "note": "a" }
 *     Ada        { "qty": 2, "note": "b" }
 *     Bob        { "qty": 3, "note": "a" }   written later
 *
 * The result has these fields:
 *
 *     value      { "note": "b" }             the merged value, without the paths in conflict
 *     draft      { "qty": 3, "note": "b" }   the same, with the newest value filled in at each conflict
 *     open       /qty                        the conflicts: here between 2 and 3, with the ancestor 1
 */
import { assert } from "../../base/assert.js";
import { compareBytes, equalBytes } from "../../base/bytes.js";
import { compareDots } from "../../versions/actor.js";
import { Ancestors } from "./ancestors.js";
import { changedPaths } from "./changed.js";
import { printJson, sameJson, type Json } from "../values/json.js";
import { Cursor } from "../record/cursor.js";
import { Trail } from "../record/trail.js";
import { RulesAt, takesNewest, type MergeRules } from "../values/rules.js";
import { RivalMoves } from "./rival-moves.js";
import { mayBeRewritten } from "./setter.js";
import { siteField } from "./settings.js";
import { MergePath, type Side } from "./merge-path.js";
import { Recreations } from "./recreations.js";
import type { ChangeNode } from "../record/record.js";
import type { Hashing, Merge, MergeOptions, MergeVersion } from "../types.js";
import { bytesOfText, contentOf, isCopyOfFirst, isFirst, recordOf } from "../record/contents.js";
import { Walk, type Outcome } from "./walk.js";

/** A version that has a value, and its place in the caller's list. */
interface Placed {
  readonly version: MergeVersion;
  readonly index: number;
}

/** Versions that are parsed and ready to be merged. They are all JSON, or all text. */
interface Prepared {
  readonly kind: "json" | "text";
  readonly root: MergePath;
  readonly ancestors: Ancestors;
  readonly recreations: Recreations;
  /**
   * The newest version as text. The merged value is printed with the same indentation and line endings as this text.
   */
  readonly like: string;
}

/** Merges the versions of one read, of which at least one has a value. Their order makes no difference. */
export function mergeVersions(versions: readonly MergeVersion[], rules: MergeRules, options: MergeOptions): Merge {
  const placed = oldestFirst(versions);
  return (placed.length === 1 && alone(placed, versions, rules, options)) || merged(placed, versions, rules, options);
}

/**
 * The result for a key with only one version, which is simply that version. Its change record is decoded only if the
 * caller asks for `changed()`. Undefined if the value is neither JSON nor text.
 */
function alone(
  placed: readonly Placed[],
  all: readonly MergeVersion[],
  rules: MergeRules,
  options: MergeOptions,
): Merge | undefined {
  const { version } = placed[0] as Placed;
  const content = contentOf(version, options.text);
  if (content.kind === "bytes") return undefined;
  const { kind, value } = content;
  return {
    kind,
    open: [],
    value,
    draft: value,
    bytes: version.value,
    contentType: version.contentType,
    ancestor: () => undefined,
    changed: () => merged(placed, all, rules, options).changed(),
  };
}

function merged(
  placed: readonly Placed[],
  all: readonly MergeVersion[],
  rules: MergeRules,
  options: MergeOptions,
): Merge {
  const count = all.length;
  const prepared = prepare(placed, all, rules, options);
  if (typeof prepared === "string") return comparedAsBytes(placed, count, prepared, rules, options);

  const { kind, root, ancestors, recreations, like } = prepared;
  const { mergeText, decide } = options;
  const walk = new Walk({
    ancestors,
    recreations,
    rivalMoves: RivalMoves.among(root),
    mergeText,
    decide,
    isText: kind === "text",
    isRecorded: false,
  });
  const { value, draft } = walk.merge(root, root.sides);
  const isComplete = walk.open.length === 0 && value !== undefined;
  // If a version equals the merged value, its bytes are returned as they are, without printing the value anew. Its
  // fields may be in another order than the merge has chosen. So `draft`, the merged value in parsed form, is then
  // taken from that version too, and a caller sees the same order of fields in `draft` and in `bytes`.
  const same = isComplete ? root.sides.findLast(({ at }) => sameJson(at.value, value)) : undefined;
  const print = (result: Json): string =>
    kind === "text" && typeof result === "string" ? result : printJson(result, like);
  return {
    kind,
    open: walk.open,
    value,
    draft: same?.at.value ?? draft,
    bytes: same?.version.value ?? (isComplete ? bytesOfText(print(value), options.text) : undefined),
    contentType: contentTypeOf(placed, kind),
    ancestor: () => ancestors.common(root, root.sides),
    changed: () => changedPaths(root, ancestors, count),
  };
}

/**
 * Merges the versions that a writer has read, and also builds the merged value's change record, from which the write's
 * record starts. Undefined unless all versions are of this `kind`.
 */
export function mergeForWrite(
  versions: readonly MergeVersion[],
  kind: "json" | "text",
  rules: MergeRules,
  options: MergeOptions,
): (Outcome & Pick<Walk, "questions"> & Pick<Prepared, "recreations">) | undefined {
  const prepared = prepare(oldestFirst(versions), versions, rules, options);
  if (typeof prepared === "string" || prepared.kind !== kind) return undefined;
  const { root, ancestors, recreations } = prepared;
  const { mergeText } = options;
  const walk = new Walk({
    ancestors,
    recreations,
    rivalMoves: RivalMoves.among(root),
    mergeText,
    isText: kind === "text",
    isRecorded: true,
  });
  return { ...walk.merge(root, root.sides), questions: walk.questions, recreations };
}

/**
 * Parses the versions without merging them, for a caller that only wants the ancestors of single paths. Undefined if
 * the versions cannot be merged.
 */
export function rootOf(
  versions: readonly MergeVersion[],
  rules: MergeRules,
  hashing: Hashing,
): Pick<Prepared, "root" | "ancestors"> | undefined {
  const prepared = prepare(oldestFirst(versions), versions, rules, hashing);
  return typeof prepared === "string" ? undefined : prepared;
}

function oldestFirst(versions: readonly MergeVersion[]): Placed[] {
  const placed = versions
    .map((version, index) => ({ version, index }))
    .filter(({ version }) => version.deleted !== true);
  assert(placed.length > 0, "a merge has a version with a value");
  return placed.sort(
    ({ version: a }, { version: b }) =>
      a.stamp - b.stamp || compareDots(a.dot, b.dot) || compareBytes(a.value, b.value),
  );
}

/** Parses the versions and their records, or returns why they cannot be merged. `all` has the tombstones too. */
function prepare(
  placed: readonly Placed[],
  all: readonly MergeVersion[],
  rules: MergeRules,
  hashing: Hashing,
): Prepared | string {
  const { text } = hashing;
  const sides: Side[] = [];
  let newest;
  for (const { version, index } of placed) {
    const content = contentOf(version, text);
    if (content.kind === "bytes") return `a version ${content.reason}`;
    if (content.kind !== (newest ?? content).kind) return "some versions are JSON and others are text";
    newest = content;
    sides.push({ version, index, at: Cursor.root(content.value, recordOf(version, text)) });
  }
  const { kind, source } = newest as NonNullable<typeof newest>;
  const root = new MergePath(Trail.root(RulesAt.root(rules), hashing), sides);
  const recreations = new Recreations(
    all,
    (version) => sides.find((side) => side.version === version)?.at.node as ChangeNode,
  );
  return { kind, root, ancestors: new Ancestors(placed.map(({ version }) => version)), recreations, like: source };
}

/**
 * The result for versions that can only be compared as bytes. Unless they are equal, or the rule `newest` applies to
 * the whole value, they are in conflict.
 */
function comparedAsBytes(
  placed: readonly Placed[],
  count: number,
  reason: string,
  rules: MergeRules,
  { text }: Hashing,
): Merge {
  const { value, contentType } = (placed.at(-1) as Placed).version;
  const isDecided =
    takesNewest(RulesAt.root(rules).rule) || placed.every(({ version }) => equalBytes(version.value, value));
  const isCreated = placed.every(({ version }) => isFirst(version) || isCopyOfFirst(version, text));
  const ancestor = isCreated ? { value: undefined } : undefined;
  const candidates = placed.map(({ version, index }) => ({
    value: undefined,
    versions: [index],
    stamp: version.stamp,
    ...(version.sites && !mayBeRewritten(version, placed) && siteField(version.sites[version.dot.actor.instance])),
  }));
  return {
    kind: "bytes",
    reason,
    open: isDecided ? [] : [{ path: "", steps: [], kind: isCreated ? "conflict" : "unknown", ancestor, candidates }],
    value: undefined,
    draft: undefined,
    bytes: isDecided ? value : undefined,
    contentType,
    ancestor: () => ancestor,
    changed: () => Array.from({ length: count }, () => []),
  };
}

function contentTypeOf(placed: readonly Placed[], kind: "json" | "text"): string {
  const { contentType } = (placed.at(-1) as Placed).version;
  const isShared = placed.every(({ version }) => version.contentType === contentType);
  return isShared || kind === "text" ? contentType : "application/json";
}
