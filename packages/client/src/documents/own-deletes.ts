/**
 * A delete comes after the changes that the same client's editors have got before it (SPEC, I1492). A later save of those would be
 * concurrent with the delete, and would bring the document back.
 */
import { peekContext } from "@kvorum/core/client";
import type { Key } from "../base/key.js";
import { nodeText } from "../base/primitives.js";
import type { DeleteOptions, WriteResult } from "../connection/request-options.js";
import { unlessPageEnds } from "../platform/page-end.js";
import { contextBytes } from "../results/context-text.js";
import type { Transport } from "../transports/transport.js";
import { Deadline } from "../waits/deadline.js";
import { holdSaves, type HeldSaves, type StoredSave } from "./open-editors.js";

/** Runs a delete of a key or of a bucket. If it fails, or leaves a value, the editors keep their changes. */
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

/** Lets the saves that were sent end first, so that a delete covers them. That may take half of the delete's time. */
export async function afterSaves(held: readonly HeldSaves[], deadline: Deadline): Promise<void> {
  const half = new Deadline(deadline.timeoutMs / 2, deadline.ends);
  await unlessPageEnds(() => half.within("write", Promise.all(held.map(({ stored }) => stored)))).catch(() => {});
}

/** As `transport.delete`. */
export function deleteKey(
  transport: Transport,
  bucket: string,
  key: Key,
  options: DeleteOptions,
): Promise<WriteResult> {
  const held = holdSaves(transport.closed, bucket, key);
  if (held.length === 0) return transport.delete(bucket, key, options);
  const { signal, timeoutMs = transport.defaultTimeoutMs, w, sloppy } = options;
  const deadline = new Deadline(timeoutMs, { signal, closed: transport.closed });
  const saves: StoredSave[] = [];
  let isGone = false;
  // A save has not seen more than the delete if it has edited what that covers. Then it is deleted too.
  const deleteSave = async ({ from, context }: StoredSave): Promise<void> => {
    if (covers(options.context, from))
      isGone = (await transport.delete(bucket, key, { w, sloppy, context })).siblings === 0;
  };
  let isLate = false;
  for (const { stored } of held)
    void stored.then((save) => {
      if (save === undefined) return;
      // If that fails, the document is in conflict with its delete, as after any concurrent write.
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

/** A delete without a context covers everything. */
function covers(context: Uint8Array | undefined, read: string): boolean {
  if (context === undefined) return true;
  const own = peekContext(nodeText, context);
  const other = peekContext(nodeText, contextBytes(read));
  return own !== undefined && (other === undefined || own.vector.dominates(other.vector));
}
