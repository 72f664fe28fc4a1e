/**
 * The contexts of values that were never stored, because later updates shared their write (SPEC, I635). The context of that write
 * would let a put undo the later updates, and that of the read would count the earlier ones twice. So this process remembers such a
 * draft, and moves an edit of it onto what was written.
 */
import { mergeVersions, recordOfWrite, stampAt, VersionVector } from "@kvorum/core/client";
import type { MergeOptions, MergeVersion } from "@kvorum/core/client";
import { randomUUID } from "#platform";
import { JSON_TYPE } from "../codecs/json-codec.js";
import { ConditionFailedError } from "../errors.js";
import { listed, MERGING } from "../merging/conflicted.js";
import { ofEdits, recall, type Facts } from "../merging/memory.js";

type Draft = Facts["draft"];

/** No context of the cluster has this character. */
const MARK = ".";

/** `context`: that of the write. */
export function draftContext(context: string, draft: Draft): string {
  const name = context + MARK + randomUUID();
  ofEdits.remember(name, "draft", draft, Math.max(draft.seen.length, draft.written.length));
  return name;
}

export function isOfDraft(context: unknown): context is string {
  return typeof context === "string" && /\.[\da-f-]{36}$/.test(context);
}

/** The context that the cluster knows. */
export function writtenContext<C>(context: C): C | string {
  return isOfDraft(context) ? context.slice(0, context.lastIndexOf(MARK)) : context;
}

/** Undefined for other contexts. @throws ConditionFailedError if this process does not remember the draft. */
export function draftOf(context: unknown): Draft | undefined {
  return isOfDraft(context) ? (recall(context, "draft") ?? refuseDraft()) : undefined;
}

export function refuseDraft(changed = "the document"): never {
  throw new ConditionFailedError(
    `this context comes from an update whose write also included later changes to ${changed}: get the document ` +
      "again",
  );
}

/** The written value with the changes from the draft to `edited`. @throws ConditionFailedError if they conflict, unless `decide` gives a value. */
export function rebased(
  { seen, written, rules }: Draft,
  edited: Uint8Array,
  decide?: MergeOptions["decide"],
): Uint8Array {
  const versionOf = (value: Uint8Array, instance: number, ...read: MergeVersion[]): MergeVersion => {
    const dot = { actor: { instance, boot: 0, birth: 0, chain: 0 }, n: 1 };
    const clock = VersionVector.of(dot).union(read[0]?.clock ?? VersionVector.EMPTY);
    const version = { dot, clock, stamp: stampAt(instance), value, contentType: JSON_TYPE };
    return { ...version, changes: recordOfWrite(read, version, rules, MERGING) };
  };
  const ancestor = versionOf(seen, 1);
  const versions = [versionOf(written, 2, ancestor), versionOf(edited, 3, ancestor)];
  const merge = mergeVersions(versions, rules, decide ? { ...MERGING, decide } : MERGING);
  return merge.bytes ?? refuseDraft(listed(merge.open));
}
