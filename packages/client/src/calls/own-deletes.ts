/**
 * Coordinates a client's delete of a document with its editors, the objects that save a user's changes in the
 * background. If an editor saved older changes during or after the delete, the save would be concurrent with the
 * delete, and would bring the document back (I1492).
 */
import { peekContext } from "@kvorum/core/client";
import type { Key } from "../base/key.js";
import { nodeText } from "../base/primitives.js";
import type { DeleteOptions, WriteResult } from "../port/request-options.js";
import { unlessPageEnds } from "../base/platform/page-end.js";
import { contextBytes } from "../base/results/context-text.js";
import type { Transport } from "../port/transport.js";
import { Deadline } from "../base/waits/deadline.js";
import { type HeldSaves, type StoredSave } from "../port/open-editors.js";

/**
 * Runs a delete of a key or of a bucket, and then resumes the editors in `held`. An editor saves a document in the
 * background, and was paused because a concurrent save would bring the deleted document back. The editors drop their
 * unsaved changes from before the delete only if it has succeeded and left no value (`isGone`).
 */
export async function deleting<R>(
  held: readonly HeldSaves[],
  send: () => Promise<R>,
  isGone: (result: R) => boolean,
): Promise<R> {
  let hasDeleted = false;
  try {
    const result = await send();
    hasDeleted = isGone(result);
    return result;
  } finally {
    for (const { release } of held) release(hasDeleted);
  }
}

/**
 * Waits for the background saves of a document that this client has in flight (`held`), so that the delete which
 * follows can remove their versions too. It stops waiting, without an error, after half of the delete's timeout, or if
 * the web page is just being hidden or unloaded, the call is aborted or the client is closed.
 */
export async function afterSaves(held: readonly HeldSaves[], deadline: Deadline): Promise<void> {
  const half = new Deadline(deadline.timeoutMs / 2, deadline.ends);
  await unlessPageEnds(() => half.within("write", Promise.all(held.map(({ stored }) => stored)))).catch(() => {});
}

/**
 * Like `transport.delete`, but it first pauses this client's editors of the key. An editor is an object that saves a
 * user's changes to a document in the background, and a save that is concurrent with the delete would bring the
 * document back.
 */
export function deleteKey(
  transport: Transport,
  bucket: string,
  key: Key,
  options: DeleteOptions,
): Promise<WriteResult> {
  const held = transport.state.editors.holdSaves(bucket, key);
  if (held.length === 0) return transport.delete(bucket, key, options);
  const { signal, timeoutMs = transport.defaultTimeoutMs, w, sloppy } = options;
  const deadline = new Deadline(timeoutMs, { signal, closed: transport.closed });
  const saves: StoredSave[] = [];
  let isGone = false;
  // Deletes the version that a background save of this client has created during the caller's delete. It
  // does so only if that delete covers the versions that the save was based on (`from`). Otherwise the save could
  // contain changes of other writers that the caller has not seen.
  const deleteSave = async ({ from, context }: StoredSave): Promise<void> => {
    if (covers(options.context, from))
      isGone = (await transport.delete(bucket, key, { w, sloppy, context })).siblings === 0;
  };
  let isLate = false;
  for (const { stored } of held)
    void stored.then((save) => {
      if (save === undefined) return;
      // If this background save was stored only after the delete had finished (`isLate`), delete it separately. If that
      // second delete fails, the save stays in conflict with the first delete, like any concurrent write.
      if (isLate) deleteSave(save).catch(() => {});
      else saves.push(save);
    });
  const send = async (): Promise<WriteResult> => {
    await afterSaves(held, deadline);
    const result = await transport.delete(bucket, key, { ...options, timeoutMs: deadline.left("write") });
    isGone = result.siblings === 0;
    isLate = true;
    for (const save of saves) if (!isGone) await deleteSave(save);
    return result;
  };
  return deleting(held, send, () => isGone);
}

/**
 * Whether a delete with `context` covers all versions that the context `read` covers. A delete without a context covers
 * everything. A `context` that cannot be decoded covers nothing, and such a `read` counts as having no versions.
 */
function covers(context: Uint8Array | undefined, read: string): boolean {
  if (context === undefined) return true;
  const own = peekContext(nodeText, context);
  const other = peekContext(nodeText, contextBytes(read));
  return own !== undefined && (other === undefined || own.vector.dominates(other.vector));
}
