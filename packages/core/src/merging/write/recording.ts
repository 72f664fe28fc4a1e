/**
 * Makes the change record of a write. It starts from the record of the version that the writer has read, or from the
 * merged record if there were several. recorder.ts adds an entry for each path that differs, and record/fitting.ts
 * encodes the result within its limit.
 *
 * For example, the write with the dot A1 has created `{ "status": "new", "total": 30 }`, so its record has one entry,
 * which says that A1 has set the whole value. The next write changes the status to "paid". Its record keeps that entry,
 * and adds one for `/status`: changed by this write, and before that set by A1.
 */
import { equalBytes } from "../../base/bytes.js";
import { EXPIRES_ALONE, FOUND_ABSENT } from "../../versions/creation-stamp.js";
import { mergeForWrite } from "../read/merge.js";
import { disclosureOf, receiptsIn, withFront } from "../record/codec.js";
import { narrowed } from "./narrowing.js";
import { Cursor } from "../record/cursor.js";
import { fitted } from "../record/fitting.js";
import { forgetValues } from "../record/earlier-values.js";
import { addIdleCounters } from "../record/idle-counters.js";
import { joinedInserters } from "../record/inserters.js";
import { OWN, OWN_PAST, OWN_STAMP, unionOf } from "../record/marks.js";
import { withoutNameless } from "../record/nameless.js";
import { boundOf, creationOf, leafOf } from "../record/record.js";
import type { ChangeNode, Lineage } from "../record/record.js";
import { CREATED, joinedLineage, lineageIn, stateLineage } from "../record/lineage.js";
import { thinReceipts } from "../record/receipts.js";
import { Skimmer } from "../record/skimming.js";
import { Trail } from "../record/trail.js";
import { withCounters, withLists } from "./creations.js";
import { recordedFromStart } from "./derived.js";
import { noteChanges } from "./noting.js";
import { Recorder } from "./recorder.js";
import { sameJson, type Json } from "../values/json.js";
import { RulesAt, type MergeRules } from "../values/rules.js";
import type { MergeVersion, RecordOptions } from "../types.js";
import { contentOf, recordOf } from "../record/contents.js";
import { writerSpans } from "../record/writers.js";

type Written = Pick<MergeVersion, "value" | "contentType">;

/** A change record before its encoding, and the lineage of its version if that is known. */
interface Recorded {
  readonly root: ChangeNode;
  readonly lineage: Lineage | undefined;
}

/**
 * Makes the encoded change record for a write of `written`. `read` must have all versions that the writer's read
 * returned, with or without the tombstones, and the record is valid only with that read's context. Returns undefined if
 * the write gets no record, for example because its value is neither JSON nor text.
 */
export function recordChanges(
  read: readonly MergeVersion[],
  written: Written,
  rules: MergeRules,
  options: RecordOptions,
): Uint8Array | undefined {
  return recordOfWrite(read, written, rules, options, Skimmer);
}

/**
 * Like {@link recordChanges}, but the lazy decoder `skimmer` is optional. The client library seldom makes a record, so
 * it passes none, which keeps that code out of its bundle.
 */
export function recordOfWrite(
  read: readonly MergeVersion[],
  written: Written,
  rules: MergeRules,
  options: RecordOptions,
  skimmer?: typeof Skimmer,
): Uint8Array | undefined {
  // The bucket has turned change records off, but a write that creates the key in a bucket with counters still gets
  // one. A first version without a record is taken for a put that has overwritten its counters, so concurrent first
  // increments would not add up.
  if (options.changes === "off" && (read.length > 0 || !RulesAt.root(rules).has("sum"))) return undefined;
  const versions = read.filter(({ deleted }) => deleted !== true);
  const { root, lineage } = changedRecord(read, versions, written, rules, options, skimmer) ?? {};
  return root && encodedRecord({ root, lineage: options.lineage ?? lineage }, versions, written, rules, options);
}

/**
 * Encodes the change record `root` within its size limit, together with the receipts of its increments, its writers'
 * names and its provenances. Modifies `root`.
 */
export function encodedRecord(
  { root, lineage }: Recorded,
  versions: readonly MergeVersion[],
  written: Written,
  rules: MergeRules,
  options: RecordOptions,
): Uint8Array | undefined {
  const { text, changes } = options;
  const inherited = new Set(versions.map((each) => disclosureOf(each.changes)));
  if (inherited.has("values")) {
    Object.assign(root, withoutNameless(root));
    if (changes !== "values") forgetValues(root);
  }
  const newest = versions.reduce(
    (stamp, version) => Math.max(stamp, version.stamp),
    options.expiresAlone ? EXPIRES_ALONE : options.isBlind && !options.hasNoContext ? FOUND_ABSENT : 0,
  );
  const hasReceipts = options.receipt !== undefined || versions.some((each) => receiptsIn(each.changes).length > 0);
  if (hasReceipts) thinReceipts(root, options.isSettled);
  const rulesAt = RulesAt.root(rules);
  // A tally without totals at the record's root only says that a put has overwritten the counters in the value. It is
  // not needed if the bucket has no rule `sum`, and so no counters.
  if (root.entry?.tally?.totals.length === 0 && !rulesAt.has("sum")) root.entry = { ...root.entry, tally: undefined };
  const keepCounters = (): boolean => {
    const content = contentOf(written, text);
    return content.kind === "json" && addIdleCounters(Trail.root(rulesAt, options), Cursor.root(content.value, root));
  };
  const record = fitted(root, {
    read: unionOf(versions.map(({ dot }) => [dot])),
    newest,
    valueBytes: written.value.length,
    text,
    beforeCut: rulesAt.has("sum") ? keepCounters : undefined,
  });
  stateLineage(root, lineage);
  root.inserters = joinedInserters(versions, root.inserters, text);
  const undecoded = versions.length === 1 && inherited.has("names") ? "names" : "nothing";
  return withFront(
    root,
    record,
    writerSpans(root, versions, text),
    { valueBytes: written.value.length, text },
    undecoded,
  );
}

function changedRecord(
  read: readonly MergeVersion[],
  versions: readonly MergeVersion[],
  written: Written,
  rules: MergeRules,
  options: RecordOptions,
  skimmer: typeof Skimmer | undefined,
): Recorded | undefined {
  const { text } = options;
  const only = versions.length === 1 ? versions[0] : undefined;
  const record = only && recordOf(only, text, skimmer);
  let lineage = record === undefined ? CREATED : lineageIn(record);
  const parsed = options.parsed?.bytes === written.value ? options.parsed.value : undefined;
  const trail = Trail.root(RulesAt.root(rules), options);
  const mayNarrow =
    only?.contentType === "application/json" &&
    written.contentType === only.contentType &&
    typeof options.start !== "object";
  const few = mayNarrow ? (options.narrowed ?? narrowed(only.value, written.value, trail, record, parsed)) : undefined;
  if (few === undefined && only?.contentType === written.contentType && equalBytes(only.value, written.value))
    return record && { root: record, lineage };
  const known = few === undefined ? parsed : few[1];
  const next = known === undefined ? contentOf(written, text) : ({ kind: "json", value: known } as const);
  if (next.kind === "bytes") return undefined;
  if (versions.length === 0 && options.initial === undefined) {
    const creation = withCounters(trail, creationOf(OWN, OWN_STAMP, OWN_PAST), next.value, options);
    const root = withLists(trail, creation, next.value, OWN_PAST, options);
    noteChanges(root, [{ trail, old: Cursor.root(undefined, root), next: next.value }], options);
    return { root, lineage };
  }

  let base: Cursor | undefined;
  if (versions.length === 0) {
    // The writer has read no value, and has started from a default (`initial`), so the write is recorded as an edit of
    // that. No write has stored the default, so its marks are empty. Every clock covers empty marks, so every
    // concurrent version counts as having seen the default. If the writer has read tombstones, the default only applies
    // since those deletes, and gets their dots as its marks.
    const since = unionOf(read.map(({ dot }) => [dot]));
    base = Cursor.root(options.initial, leafOf(boundOf(since, since, OWN_STAMP)));
  } else if (only === undefined) {
    const merged = mergeForWrite(read, next.kind, rules, options);
    lineage = merged && lineageOfValue(merged, read, next.value);
    base = merged?.node && Cursor.root(merged.draft, merged.node);
  } else {
    const content = few === undefined ? contentOf(only, text) : ({ kind: "json", value: few[0] } as const);
    base = content.kind === next.kind ? Cursor.root(content.value, record as ChangeNode) : undefined;
  }
  const root = base && recordedWith(new Recorder(options, next.kind === "text"), trail, base, next.value, options);
  return root && { root, lineage };
}

/**
 * The lineage of a version with this value, which is written after a `merge` of the versions `read`. If a document is in
 * conflict with its predecessor, the version continues the predecessor only if it has exactly that value.
 */
export function lineageOfValue(
  { questions, recreations }: NonNullable<ReturnType<typeof mergeForWrite>>,
  read: readonly MergeVersion[],
  value: Json,
): Lineage | undefined {
  const candidates = questions.find(({ steps, order }) => steps.length === 0 && order === undefined)?.candidates;
  const chosen = candidates?.findLast((each) => sameJson(each.value, value));
  const continued =
    chosen?.isOutlived === true
      ? recreations.all.filter(({ version }) => chosen.versions.includes(read.indexOf(version)))
      : recreations.current;
  return joinedLineage(continued.map(({ lineage }) => lineage));
}

/**
 * Records the changes from `old` to `next`. If the writer's schema has added defaults to `old` or has migrated it (the
 * option `start`), those differences are recorded as the schema's, and not as the writer's.
 */
export function recordedWith(
  recorder: Recorder,
  trail: Trail,
  old: Cursor,
  next: Json,
  { start }: Pick<RecordOptions, "start">,
): ChangeNode | undefined {
  const known = typeof start === "function" ? start(old.value as Json, next) : start;
  const record = (from: Cursor): ChangeNode | undefined => recorder.recorded(trail, from, next, known);
  return known === undefined ? record(old) : recordedFromStart(trail, old, known, record);
}
