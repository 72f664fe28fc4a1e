/**
 * Lists a key's lost values, and restores one of them (decision 56): those that were overwritten under last-write-wins,
 * and conflicting values that a write has discarded without its writer having seen them. Restoring counts as a
 * conflict's resolution, and can be undone like any other.
 */
import { formatDot, isHiddenByDelete, live, RESTORE_DISCARD, versionsOf, type PastVersion } from "@kvorum/core";
import { writeBack } from "@kvorum/core/checks";
import { NodeFailure } from "../base/node-failure.js";
import { valueDocument } from "../values/value-document.js";
import { shownVersion } from "./decision-writes.js";
import type { Name, NodeKeys } from "./node-keys.js";
import { resolve, type Resolved } from "./resolve.js";

/** Thrown if the version to restore is not in the key's history, because it is no longer kept or never was. */
export class UnknownVersion extends Error {
  override readonly name = "UnknownVersion";
}

/**
 * The values in the key's history that it no longer has, newest first: those that were overwritten under
 * last-write-wins, and conflicting values that a write has discarded without its writer having seen them.
 */
export async function listOverwritten(keys: NodeKeys, name: Name): Promise<readonly PastVersion[]> {
  const { id } = keys.keyOf(name);
  const [versions, { state }] = await Promise.all([
    keys.ask<readonly PastVersion[]>((reply) => keys.node.valueHistory.read(id, keys.leftMs(), reply)),
    keys.read(name),
  ]);
  const standing = new Set(live(state, keys.nowMs()).map(({ dot }) => formatDot(dot)));
  return versions.filter((version) => !standing.has(version.name));
}

/**
 * Restores the past value that the key's history lists under `dot`. If that was a whole value, which a write has
 * overwritten, it is written again with `context`, or without one with the key's current context. If it was a
 * conflicting value that was discarded at one path of a document, only that path is set, and `context` is not used. An
 * item of a DynamoDB table can get such a value back only if it has no other conflict.
 */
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

/**
 * Brings back a conflicting value at one path of a document, which a write has discarded without its writer having seen
 * it. It is written as an edit of the current document, which changes only that path, and recreates the objects around
 * it if they were removed (I925). An item of a DynamoDB table is written as a whole instead, and only if it has no
 * other conflict.
 */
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
  // An item of a DynamoDB table can only be written as a whole, which would silently resolve its other conflicts too.
  const [open] = restored.otherQuestions;
  if (!isDocument && open !== undefined) {
    const detail = `the item has an unresolved conflict at ${JSON.stringify(open)}: resolve that first`;
    throw new NodeFailure({ code: "siblings", detail, effect: "none" });
  }
  const expires = isGone ? (expiresAtMs ?? null) : undefined;
  const result = { ...valueDocument(restored.bytes), contentType: restored.contentType, expires };
  return resolve(keys, name, { context, isDocument, result, how: "restored a discarded value", by });
}
