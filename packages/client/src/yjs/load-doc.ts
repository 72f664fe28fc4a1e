/** Reads a Yjs document once, without watching it for changes. */
import type { Kvorum } from "@kvorum/client";
import { refuseUnknown } from "@kvorum/client/internal";
import type * as Y from "yjs";
import { warnOf } from "./events.js";
import { startOf } from "./items.js";
import { checkDoc, checkYjs, StoredDoc } from "./stored-doc.js";
import { applyAll } from "./updates.js";

export interface LoadDocOptions {
  /** Aborting ends the call, which rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called for problems that do not fail the load: a stored item is skipped because it is not a valid Yjs update, the
   * installed Yjs is too old, or Yjs or an observer throws while the updates are applied. Default: a warning is
   * printed.
   */
  readonly onError?: ((error: Error) => void) | undefined;
}

/**
 * Applies the stored updates to `doc`, and resolves with `doc`. A key without items leaves it unchanged. It needs only
 * the `read` permission. A bucket that is not ordered is made ordered, if it is empty and the token may configure it.
 * @throws ValidationError if the bucket is strongly consistent, or is not ordered and cannot be made so; also the
 * errors of a range query.
 */
export async function loadDoc(
  kv: Kvorum<boolean>,
  bucket: string,
  key: string,
  doc: Y.Doc,
  options: LoadDocOptions = {},
): Promise<Y.Doc> {
  refuseUnknown("loadDoc()", options, ["signal", "onError"]);
  const { signal, onError = warnOf } = options;
  checkDoc(doc);
  checkYjs(onError);
  const stored = new StoredDoc(kv, bucket, key, onError);
  await stored.check({ mayCreate: true, mayExpire: true, signal });
  const entries = await stored.read(signal);
  // A compaction merges the stored updates into one, and deletes the old ones. If two run concurrently, the later one's
  // result may get a sort key that the read above had already passed, while the updates that it replaces were deleted
  // before the read reached them. So read the results of compactions (generation 1 and higher) again. A
  // `KvorumProvider` does not need this, because its watch reports that result.
  await stored.readFrom(startOf(1), entries, signal);
  const failure = applyAll(doc, entries.updates);
  if (failure !== undefined) onError(failure);
  return doc;
}
