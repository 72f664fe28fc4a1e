/**
 * Overwritten values of last-write-wins buckets (decision 56): lists them, and writes one of them again. Restoring is a decision,
 * and can be undone as any other.
 */
import { formatDot, live, type Sibling } from "@kvorum/core";
import { writeBack } from "@kvorum/core/checks";
import { shownVersion } from "./decision-writes.js";
import type { Name, NodeKeys } from "./node-keys.js";
import { resolve, type Resolved } from "./resolve.js";

/** The version is not kept any more, or never was. */
export class UnknownVersion extends Error {
  override readonly name = "UnknownVersion";
}

/** The newest first. The value that stands now is not among them. */
export async function listOverwritten(keys: NodeKeys, name: Name): Promise<readonly Sibling[]> {
  const { id } = keys.keyOf(name);
  const [versions, { state }] = await Promise.all([
    keys.ask<readonly Sibling[]>((reply) => keys.node.valueHistory.read(id, keys.leftMs(), reply)),
    keys.read(name),
  ]);
  const standing = new Set(live(state, keys.nowMs()).map(({ dot }) => formatDot(dot)));
  return versions.filter(({ dot }) => !standing.has(formatDot(dot)));
}

/** Writes the version with this dot in the place of what `context` covers, or else of what stands now. */
export async function restoreVersion(
  keys: NodeKeys,
  name: Name,
  {
    dot,
    context,
    by,
  }: { readonly dot: string; readonly context: Uint8Array | undefined; readonly by: string | undefined },
): Promise<Resolved> {
  const version = (await listOverwritten(keys, name)).find((each) => formatDot(each.dot) === dot);
  if (version === undefined) throw new UnknownVersion();
  return resolve(keys, name, {
    context: context ?? (await keys.read(name)).context,
    result: writeBack([shownVersion(version)], { kind: "take", from: 0 }),
    how: "restored an overwritten value",
    by,
  });
}
