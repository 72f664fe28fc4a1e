/**
 * Translates the write of a client from an earlier release. Clients merge siblings themselves, and an older merge may
 * have shown less than the node's merge has. What the writer never saw must not count as removed by its write (I907).
 * For example, release 0.3 takes two appends for a conflict:
 *
 *     the owner's merge     ["book", "pen", "ink"]
 *     shown by the client   ["book", "ink"]
 *     sent by the client    ["book", "ink", "lamp"]
 *     written               ["book", "pen", "ink", "lamp"]
 *
 * To learn what the client has shown, the node merges the records without the parts that the client's release ignores,
 * and skips the steps that release 0.6 has added.
 */
import type { OlderRelease } from "../../base/document-action.js";
import { asRevision1 } from "../record/provenance.js";
import { mergeForWrite } from "../read/merge.js";
import { carriedBy } from "../record/carried.js";
import { decodeRecord, withFront, withoutAnnex } from "../record/codec.js";
import { encodedWhole } from "../record/fitting.js";
import { withEntries, type Earlier, type PathEntry, type CarriedConflict } from "../record/record.js";
import { Trail } from "../record/trail.js";
import type { Hashing, MergeOptions, MergeVersion } from "../types.js";
import { applyAnswers, valueAt } from "../values/answers.js";
import { printJson, sameJson, type Json } from "../values/json.js";
import { RulesAt, type MergeRules } from "../values/rules.js";
import { afterWrite, intentAt, type Meaning } from "./question-writes.js";
import { rebased } from "./rebasing.js";

/**
 * Rewrites the versions so that merging them with this release's code gives the value that a client of the older
 * `release` gets from the original versions. The two results can differ in one way: if separate writes have inserted
 * equal items, this release's merge keeps them all, whereas the older client shows them once.
 */
export function asReadBy<V extends MergeVersion>(
  release: OlderRelease,
  versions: readonly V[],
  { text }: Hashing,
): V[] {
  return versions.map((stored) => {
    const version = { ...stored, isReadAs05: true };
    const record = release === "0.5" ? undefined : decodeRecord(version, text);
    if (record === undefined) return version;
    const root = withEntries(record, release === "0.3" ? withoutEditsBesideConflict : withoutRevision2);
    const encoding = { newest: version.stamp, valueBytes: version.value.length, text };
    const read = { ...version, changes: withFront(root, encodedWhole(root, encoding), [], encoding) };
    return release === "0.3" ? withoutAnnex(read) : read;
  });
}

function withoutRevision2(entry: PathEntry): PathEntry {
  return { ...entry, provenance: entry.provenance && asRevision1(entry.provenance) };
}

function withoutEditsBesideConflict(entry: PathEntry): PathEntry {
  if (carriedBy(entry) === undefined) return entry;
  const [first, second] = entry.earlier as [Earlier, Earlier];
  return { ...entry, tally: undefined, earlier: [first, { ...second, since: first.since }] };
}

/** The write of an older client, translated into the write that a current client would have made. */
export interface Translated {
  /**
   * The versions with which the written value is compared, to record what the write has changed.
   *
   * A client of an older release may merge siblings to another value than this node does. So normally the node takes
   * the client's edit, and applies it to its own merge of the versions that the client has read. This field then has
   * those versions, unchanged.
   *
   * But if the client has edited a list item whose content differs between the two merges, the result could have that
   * item twice. The client's value is then kept as it was sent, and the versions are rewritten so that they merge as
   * they did in the client (see {@link asReadBy}).
   */
  readonly versions: readonly MergeVersion[];
  readonly value: Json;
  /** The paths at which the writer has resolved a conflict that it was shown. */
  readonly decided: ReadonlySet<string>;
}

export function translated(
  release: OlderRelease,
  versions: readonly MergeVersion[],
  written: Json,
  rules: MergeRules,
  options: Omit<MergeOptions, "decide"> & Meaning,
): Translated {
  const asRead = asReadBy(release, versions, options);
  const then = shownFor(asRead, rules, options);
  const now = shownFor(versions, rules, options);
  const root = Trail.root(RulesAt.root(rules), options);
  const moved = sameJson(then.value, now.value) ? written : rebased(root, [then.value, written], now.value, () => true);
  // A client of an older release has merged the siblings to the value `then`, and edited that into `written`. This node
  // merges the same siblings to `now`. `moved` is `now` with the client's edit applied.
  //
  // That can duplicate a list item. Suppose that the client has changed an item from A to B, but `now` has that item as
  // C. `moved` may then have both C and B. `isDoubling` detects this by applying the reverse edit (B to A) to `moved`.
  // Without a duplicate, that gives `now` again. Here it gives both C and A, which is larger than `now`.
  const sizeOf = (value: Json | undefined): number => printJson(value ?? null).length;
  const isDoubling = (): boolean => sizeOf(rebased(root, [written, then.value], moved, () => true)) > sizeOf(now.value);
  if (release !== "0.3" && moved !== written && isDoubling())
    return { versions: asRead, value: written, decided: new Set() };

  const answers = then.questions.flatMap((question) => {
    if (question.order !== undefined) return [];
    const trail = question.steps.reduce((at, step) => at.below(step), root);
    const value = valueAt(written, question.steps);
    const intent = intentAt(question, options);
    if (!intent.decides && sameJson(value, question.candidates.at(-1)?.value)) return [];
    const { carried } = afterWrite(trail, trail.rules.rule, question, value, intent);
    return carried.length === 0 ? [{ ...question, value }] : [];
  });
  const value = moved === written ? written : (applyAnswers(moved, answers) as Json);
  return { versions, value, decided: new Set(answers.map(({ path }) => path)) };
}

function shownFor(
  versions: readonly MergeVersion[],
  rules: MergeRules,
  options: Omit<MergeOptions, "decide">,
): { readonly value: Json | undefined; readonly questions: readonly CarriedConflict[] } {
  const { draft, questions = [] } = mergeForWrite(versions, "json", rules, options) ?? {};
  const removals = questions.flatMap((question) =>
    question.candidates.at(-1)?.value === undefined ? { ...question, value: undefined } : [],
  );
  return { questions, value: applyAnswers(draft, removals) };
}
