/**
 * When several updates of a key share one write, only the last one's value is stored. The value that each earlier
 * update returns is a *draft*, and needs a causal context of its own (I635).
 *
 * No context of the cluster would do, because a put counts as an edit of the value that its context stands for. With
 * the write's context, a put of the draft would undo the later updates. With the read's, it would repeat the changes
 * that the draft already contains, such as an increment. So a draft gets the write's context plus a random suffix,
 * under which this process remembers it. A put with that context applies its changes to the value that was really
 * written.
 */
import { mergeVersions, recordOfWrite, stampAt, VersionVector } from "@kvorum/core/client";
import type { MergeOptions, MergeVersion } from "@kvorum/core/client";
import { randomUUID } from "#platform";
import { JSON_TYPE } from "../../values/codecs/json-codec.js";
import { ConditionFailedError } from "../../base/errors.js";
import { listed, MERGING } from "../../values/merging/conflicted.js";
import { ofEdits, recall, type Facts } from "../../values/merging/memory.js";

type Draft = Facts["draft"];

/**
 * If several updates of a document share one write, each but the last returns the write's causal context plus a random
 * suffix, by which this process finds that update's result again (`draftContext`). This character separates the two.
 * The cluster's contexts never contain it.
 */
const MARK = ".";

/**
 * Returns a causal context for a *draft*: the result of an update that shared its write with later updates, and so was
 * never stored. It is `context`, that of the shared write, with a random suffix under which this process remembers the
 * draft. A later put with that context can then tell what the program has changed in the draft, and keep the changes of
 * the later updates.
 */
export function draftContext(context: string, draft: Draft): string {
  const name = context + MARK + randomUUID();
  ofEdits.remember(name, "draft", draft, Math.max(draft.seen.length, draft.written.length));
  return name;
}

export function isOfDraft(context: unknown): context is string {
  return typeof context === "string" && /\.[\da-f-]{36}$/.test(context);
}

/**
 * Returns a causal context in the form that the cluster understands. If several updates of a document have shared one
 * write, each but the last has returned the write's context plus a random suffix, which only this process knows
 * (`draftContext`). This removes that suffix, and returns any other context as it is.
 */
export function writtenContext<C>(context: C): C | string {
  return isOfDraft(context) ? context.slice(0, context.lastIndexOf(MARK)) : context;
}

/**
 * If `context` comes from an update that shared its write with later updates, returns that update's result and the
 * value that was really written. A put with that context needs both, to apply its changes without undoing the later
 * updates. Undefined for an ordinary context.
 * @throws ConditionFailedError if the context is of such an update, but this process does not remember the two values.
 */
export function draftOf(context: unknown): Draft | undefined {
  return isOfDraft(context) ? (recall(context, "draft") ?? refuseDraft()) : undefined;
}

export function refuseDraft(changed = "the document"): never {
  throw new ConditionFailedError(
    `this context comes from an update whose write also included later changes to ${changed}: get the document ` +
      "again",
  );
}

/**
 * Rebases an edit of a value that was never stored. `seen` is that value, such as the result of an update that shared
 * its write with later updates. `written` is what was stored instead, and `edited` is the program's edit of `seen`.
 * Writing `edited` as it is would undo the changes that only `written` has. So this returns the three-way merge of
 * `written` and `edited`, with `seen` as their ancestor. The optional `decide` picks the value for a path on which they
 * conflict.
 * @throws ConditionFailedError if a conflict remains.
 */
export function rebased(
  { seen, written, rules }: Draft,
  edited: Uint8Array,
  decide?: MergeOptions["decide"],
): Uint8Array {
  const versionOf = (value: Uint8Array, instance: number, ...read: MergeVersion[]): MergeVersion => {
    const dot = { actor: { instance, boot: 0, birth: 0, chain: 0 }, n: 1 };
    const clock = VersionVector.of(dot).union(read[0]?.clock ?? VersionVector.EMPTY);
    const version = { dot, clock, stamp: stampAt(instance), value, contentType: JSON_TYPE };
    return { ...version, changes: recordOfWrite(read, version, rules, { ...MERGING, changes: "values" }) };
  };
  const ancestor = versionOf(seen, 1);
  const versions = [versionOf(written, 2, ancestor), versionOf(edited, 3, ancestor)];
  const merge = mergeVersions(versions, rules, decide ? { ...MERGING, decide } : MERGING);
  return merge.bytes ?? refuseDraft(listed(merge.open));
}
