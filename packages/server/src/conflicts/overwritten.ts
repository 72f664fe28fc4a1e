/**
 * Overwritten values and discarded candidates (decision 56): lists them, and writes one of them again. Restoring is a decision,
 * and can be undone as any other.
 */
import { formatDot, isHiddenByDelete, live, RESTORE_DISCARD, versionsOf, type PastVersion } from "@kvorum/core";
import { writeBack } from "@kvorum/core/checks";
import { NodeFailure } from "../base/node-failure.js";
import { valueDocument } from "../values/value-document.js";
import { shownVersion } from "./decision-writes.js";
import type { Name, NodeKeys } from "./node-keys.js";
import { resolve, type Resolved } from "./resolve.js";

/** The version is not kept any more, or never was. */
export class UnknownVersion extends Error {
  override readonly name = "UnknownVersion";
}

/** The newest first. The value that stands now is not among them. */
export async function listOverwritten(keys: NodeKeys, name: Name): Promise<readonly PastVersion[]> {
  const { id } = keys.keyOf(name);
  const [versions, { state }] = await Promise.all([
    keys.ask<readonly PastVersion[]>((reply) => keys.node.valueHistory.read(id, keys.leftMs(), reply)),
    keys.read(name),
  ]);
  const standing = new Set(live(state, keys.nowMs()).map(({ dot }) => formatDot(dot)));
  return versions.filter((version) => !standing.has(version.name));
}

/** `dot`: its name in the history. An overwritten version takes the place of what `context` covers, or else of what stands now. */
export async function restoreVersion(
  keys: NodeKeys,
  name: Name,
  {
    dot,
    context,
    by,
  }: { readonly dot: string; readonly context: Uint8Array | undefined; readonly by: string | undefined },
): Promise<Resolved> {
  const version = (await listOverwritten(keys, name)).find((each) => each.name === dot);
  if (version === undefined) throw new UnknownVersion();
  if (version.discard !== undefined) return restoreCandidate(keys, name, version, version.discard, by);
  return resolve(keys, name, {
    context: context ?? (await keys.read(name)).context,
    result: writeBack([shownVersion(version)], { kind: "take", from: 0 }),
    how: "restored an overwritten value",
    by,
  });
}

/** An edit of the document of now, which changes only the candidate's path (I925). */
async function restoreCandidate(
  keys: NodeKeys,
  name: Name,
  { expiresAtMs }: PastVersion,
  discard: NonNullable<PastVersion["discard"]>,
  by: string | undefined,
): Promise<Resolved> {
  const { state, context } = await keys.read(name);
  const isGone = isHiddenByDelete(name.bucket, state) || live(state, keys.nowMs()).length === 0;
  const versions = isGone ? [] : versionsOf(state);
  const restored = await keys.compute(RESTORE_DISCARD, { versions, rules: keys.rulesOf(name.bucket), discard });
  const isDocument = keys.tableOf(name.bucket) === undefined;
  // A decision writes a table's item as a whole, and would close its other questions too.
  const [open] = restored.otherQuestions;
  if (!isDocument && open !== undefined) {
    const detail = `the item has an unresolved conflict at ${JSON.stringify(open)}: resolve that first`;
    throw new NodeFailure({ code: "siblings", detail, effect: "none" });
  }
  const expires = isGone ? (expiresAtMs ?? null) : undefined;
  const result = { ...valueDocument(restored.bytes), contentType: restored.contentType, expires };
  return resolve(keys, name, { context, isDocument, result, how: "restored a discarded value", by });
}
