/**
 * What this process has read last, by context. A write with such a context can say what it changed, however many other writes have replaced those
 * versions in the cluster since.
 */
import { peekContext, recordChanges, sharedLimits, type MergeRules, type MergeVersion } from "@kvorum/core/client";
import { contextText } from "../context-text.js";
import type { ReadResult } from "../read-result.js";
import { Recent } from "../transports/recent.js";
import { MERGING } from "./conflicted.js";
import { joinedRules, NO_RULES } from "./rules.js";

/** A read, as a write that follows it needs it. */
export interface Basis {
  readonly read: ReadResult;
  /** Those of the resolver that merged it. */
  readonly rules: MergeRules | undefined;
}

/** About what an entry takes beside the bytes of its versions. */
const ENTRY_BYTES = 512;
const recent = new Recent<Basis & { readonly isWider?: boolean }>(sharedLimits.clientRecentReadsBytes);

export function rememberRead({ read, rules }: Basis): void {
  const context = read.contextText;
  if (context === "" || read.merging.changes === "off") return;
  const known = recent.getYoung(context);
  if (known !== undefined && known.rules === rules && known.isWider !== true) return;
  recent.set(context, { read: read.copy(), rules }, read.body.length + ENTRY_BYTES);
}

/** `after`: the whole key after the write that gave `context`. It may have versions of others, which the writer has not seen. */
export function rememberWrite(after: ReadResult, context: Uint8Array): void {
  const seen = peekContext(MERGING.text, context)?.vector;
  const isWider = after.versions.some(({ dot }) => seen?.covers(dot) !== true);
  const name = contextText(context);
  if (recent.get(name) === undefined)
    recent.set(name, { read: after.copy(), rules: undefined, isWider }, after.body.length + ENTRY_BYTES);
}

export function recentRead(context: string | null | undefined): Basis | undefined {
  const known = typeof context === "string" ? recent.get(context) : undefined;
  return known?.isWider === true ? undefined : known;
}

/** A state in which an owner finds the versions that `context` covers. */
export function recentState(context: string | null | undefined): Uint8Array | undefined {
  return recent.get(context ?? "")?.read.body;
}

/** The change record of a write that has exactly the context of `read`. */
export function recordOf(
  { read, rules }: Basis,
  written: Pick<MergeVersion, "value" | "contentType">,
): Uint8Array | undefined {
  const { merge = NO_RULES, changes } = read.merging;
  const { text, keyedHash, mergeText } = MERGING;
  return recordChanges(read.versions, written, joinedRules(merge, rules), { text, keyedHash, mergeText, changes });
}
