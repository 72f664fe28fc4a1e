/**
 * When several updates of a key share one write, only the last one's value is stored. The value that each earlier
 * update returns is a *draft*, and needs a causal context of its own (I635).
 *
 * No context of the cluster would do. With that of the write, a put of the draft would undo the later updates. With
 * that of the read, it would apply the earlier updates twice. So a draft gets the write's context plus a random suffix,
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

/** Separates a draft's suffix from the cluster's context, which never contains this character. */
const MARK = ".";

/** Remembers a draft, and returns a new context for it. `context` is that of the shared write. */
export function draftContext(context: string, draft: Draft): string {
  const name = context + MARK + randomUUID();
  ofEdits.remember(name, "draft", draft, Math.max(draft.seen.length, draft.written.length));
  return name;
}

export function isOfDraft(context: unknown): context is string {
  return typeof context === "string" && /\.[\da-f-]{36}$/.test(context);
}

/**
 * Removes a draft's suffix, which leaves the context that the cluster knows. Any other context is returned as it is.
 */
export function writtenContext<C>(context: C): C | string {
  return isOfDraft(context) ? context.slice(0, context.lastIndexOf(MARK)) : context;
}

/**
 * The draft that a context stands for, or undefined for an ordinary context.
 * @throws ConditionFailedError if this process does not remember the draft.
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
 * A three-way merge: applies the changes from `seen` to `edited` to the value `written`.
 * @throws ConditionFailedError if they conflict with the changes from `seen` to `written`, unless `decide` resolves
 * that.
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
