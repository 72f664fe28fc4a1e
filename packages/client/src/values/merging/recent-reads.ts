/**
 * Remembers this process's recent reads by their causal contexts, unless the bucket has change records turned off. A
 * write with such a context can then compute its own change record, even if other writes have since replaced those
 * versions in the cluster.
 */
import { randomUUID, sha256, utf8 } from "#platform";
import {
  contentOf,
  equalBytes,
  peekContext,
  recordOfWrite,
  changesOfWrite,
  startIn,
  type MergeVersion,
  type RecordOptions,
} from "@kvorum/core/client";
import { startOf } from "../codecs/edits/start.js";
import { contextBytes } from "../../base/results/context-text.js";
import type { ReadResult } from "../../base/results/read-result.js";
import { MERGING } from "./conflicted.js";
import { ofReads, ofWrites, recall, type Basis } from "./memory.js";
import { joinedRules, NO_RULES } from "./rules.js";

export type { Basis };

export function rememberRead({ read, rules }: Basis): void {
  const context = read.contextText;
  if (context === "") return;
  const known = recall(context, "state", true);
  if (known !== undefined && known.rules === rules && known.isWider !== true) return;
  if (read.merging.changes !== "off")
    ofReads.remember(context, "state", { read: read.copy(), rules }, read.body.length);
}

/**
 * Caches `after`, the key's whole state after the write that returned `context`, because a later put with that context
 * needs those versions to tell what it has changed. The state may include versions of other writers, which this writer
 * has not seen.
 */
export function rememberState(context: string, after: ReadResult): void {
  const isCovered = ({ dot }: MergeVersion): boolean =>
    peekContext(MERGING.text, contextBytes(context))?.vector.covers(dot) === true;
  const isWider = context !== after.contextText && !after.versions.every(isCovered);
  // A retry of a write returns the same context, but with the key's current state, in which other writers may have
  // replaced the written version. A later put with this context needs the versions from the first response. So do not
  // replace a remembered state with one that has versions which the context does not cover.
  if (isWider && recall(context, "state") !== undefined) return;
  ofWrites.remember(context, "state", { read: after.copy(), rules: undefined, isWider }, after.body.length);
}

/**
 * Remembers the value of a write, because a later edit with the write's context starts from that value. `after` is the
 * key's state from the write's response, which is remembered separately. If `after` has the same context, and this
 * value as its only version, the value is not remembered a second time.
 */
export function rememberWritten(context: string, bytes: Uint8Array, after?: ReadResult): void {
  const only = after?.contextText === context && after.versions.length === 1 ? after.versions[0] : undefined;
  if (only === undefined || !equalBytes(only.value, bytes))
    ofWrites.remember(context, "written", new Uint8Array(bytes), bytes.length);
}

export function recentRead(context: string | null | undefined): Basis | undefined {
  const known = recall(context, "state");
  return known?.isWider === true ? undefined : known;
}

/**
 * Computes the change record of a put whose writer found the key missing (I1131). Only the bucket's settings are taken
 * from `read`, because it may be a later read than the writer's, and may show a value that the writer has not seen.
 * `name` is the put's idempotency key. If a retry stores the put a second time, a merge recognizes that by `name`, and
 * counts the put's increments and inserted list elements only once.
 *
 * With `initial`, the value that stands in for a missing document, the put is recorded as an edit of that value, so the
 * counters of concurrent creations add up (I1684).
 */
export function recordOfCreation(
  read: ReadResult,
  written: Pick<MergeVersion, "value" | "contentType">,
  name: string = randomUUID(),
  initial?: Uint8Array,
): Uint8Array | undefined {
  const { merge = NO_RULES, changes } = read.merging;
  const receipt = sha256(utf8(name), 8);
  const from = initial && contentOf({ value: initial, contentType: written.contentType }, MERGING.text);
  const how =
    from?.kind === "json"
      ? {
          initial: from.value,
          changes: changesOfWrite(changes, true),
          start: startIn(startOf(written.value)?.bytes, MERGING.text),
        }
      : { isBlind: true, expiresAlone: true };
  return recordOfWrite([], written, merge, { ...MERGING, changes, receipt, ...how });
}

/**
 * Computes the change record of a write whose causal context is exactly that of `read`. `name` is the write's
 * idempotency key. A retry must either send the same change record again, or compute it with the same `name`, by which
 * a merge recognizes the insertions of both attempts as the same.
 */
export function recordOf(
  { read, rules }: Basis,
  written: Pick<MergeVersion, "value" | "contentType">,
  purpose: RecordOptions["purpose"],
  name: string = randomUUID(),
): Uint8Array | undefined {
  const { merge = NO_RULES, changes } = read.merging;
  const { text, keyedHash, mergeText } = MERGING;
  const writeId = sha256(utf8(name), 8);
  const start = startIn(startOf(written.value)?.bytes, text);
  // The client cannot know whether its write will be concurrent with another. So it assumes that it will (`true`), and
  // unless the bucket has change records turned off, the record includes the old values, which a merge needs as the
  // common ancestor.
  const options = { text, keyedHash, mergeText, changes: changesOfWrite(changes, true), start, purpose, writeId };
  return recordOfWrite(read.versions, written, joinedRules(merge, rules), options);
}
