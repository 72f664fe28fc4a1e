/**
 * Erases what is stored about the conflicts of keys that were purged (erased on request, with their past values) or
 * deleted with their bucket: who resolved those conflicts, people's notes on them, and the old versions that are kept
 * for undo.
 */
import { limits, type Purged } from "@kvorum/core";
import { forgetDecisions } from "./history.js";
import { dropRecord, namesWithRecords } from "./key-record.js";
import { nameOf, type Name, type NodeKeys } from "./node-keys.js";
import { isEmptyNote, namedBy, readNotes, setNote } from "./notes.js";

/**
 * Removes a deleted bucket's keys from the cluster's history of conflict resolutions, and from people's notes on
 * conflicts. The old versions that are kept to undo those resolutions are not touched here, because the replicas that
 * store them remove them.
 */
export function forgetBucket(keys: NodeKeys, bucket: string): Promise<void> {
  return forget(keys, (name) => name.bucket === bucket);
}

/**
 * Erases the resolutions, people's notes and undo data that are stored about the conflicts of purged keys. To purge a
 * key is to erase it on request, with its past values. Purges that arrive while an erasure is running are handled
 * together in the next one, because all of them change the same two documents: the history of resolutions, and the
 * notes.
 */
export class PurgedKeys {
  #waiting: Purged[] = [];
  #isBusy = false;

  constructor(
    private readonly keys: NodeKeys,
    private readonly onError: (error: unknown) => void,
  ) {}

  add(purged: Purged): void {
    this.#waiting.push(purged);
    if (this.#isBusy) return;
    this.#isBusy = true;
    // The node calls `add` from within its own handling of a purge. The erasure reads and writes through that node, so
    // it starts in a later turn of the event loop.
    setImmediate(() => void this.#work());
  }

  async #work(): Promise<void> {
    while (this.#waiting.length > 0) await erase(this.keys, this.#waiting.splice(0)).catch(this.onError);
    this.#isBusy = false;
  }
}

async function erase(keys: NodeKeys, purges: readonly Purged[]): Promise<void> {
  const ofKeys = new Map(purges.filter(({ isPrefix }) => !isPrefix).map((each) => [nameOf(each), each]));
  const ofPrefixes = purges.filter(({ isPrefix }) => isPrefix);
  // A purge erases a key with its past values. Only the resolutions and notes from before the purge are erased here,
  // with a margin for clock skew. A node that was down learns of a purge late, and the key may have been written and
  // resolved again by then.
  const isErased = (name: Name, atMs: number): boolean =>
    [ofKeys.get(nameOf(name)), ...ofPrefixes.filter((each) => hasPrefix(name, each))].some(
      (each) => each !== undefined && atMs <= each.atMs + limits.clockSkewMaxMs,
    );
  const names = ofPrefixes.length > 0 ? namesWithRecords(keys) : ofKeys.values();
  for await (const name of names) if (isErased(name, 0)) await dropRecord(keys.renewed(), name, isErased);
  await forget(keys.renewed(), isErased);
}

function hasPrefix({ bucket, key }: Name, prefix: Purged): boolean {
  return bucket === prefix.bucket && key.startsWith(prefix.key);
}

/**
 * Removes the entries for which `isErased` holds from two documents that all buckets share: the history of conflict
 * resolutions, and people's notes on conflicts. `isErased` gets an entry's key and the time at which the entry was
 * made.
 */
async function forget(keys: NodeKeys, isErased: (name: Name, atMs: number) => boolean): Promise<void> {
  await forgetDecisions(
    keys,
    ({ bucket, key, sort, at }) => bucket !== null && isErased({ bucket, key: key ?? "", sort }, at),
  );
  for (const [text, note] of Object.entries(await readNotes(keys))) {
    const name = namedBy(text);
    if (name === undefined || isEmptyNote(note) || !isErased(name, note.at)) continue;
    await setNote(keys, name, { postponed: null, assigned: null, by: null, at: keys.nowMs() });
  }
}
