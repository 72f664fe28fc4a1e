/** The editors that have not ended, so that they can save when their page is hidden or their client is closed, and do not bring back what it deletes. */
import { nameOf, type Key } from "../base/key.js";
import { onPageEnd } from "../platform/page-end.js";

export interface OpenEditor {
  /** Aborted when the editor's client is closed. */
  readonly client: AbortSignal;
  readonly isUnsaved: () => boolean;
  readonly saveNow: () => void;
  /** Closes the editor. It rejects when one more attempt to save has failed. */
  readonly end: () => Promise<void>;
  /** A Yjs provider has none. `name`: as `nameOf` gives it. */
  readonly document?: { readonly bucket: string; readonly name: string; readonly hold: () => HeldSaves };
}

export interface HeldSaves {
  /** Resolves when the saves that were sent have ended, with the one that was stored meanwhile. */
  readonly stored: Promise<StoredSave | undefined>;
  /** `isGone`: the document was deleted, so the changes from before the delete are dropped. */
  readonly release: (isGone: boolean) => void;
}

export interface StoredSave {
  /** The context that it has edited, and the one of its response. */
  readonly from: string;
  readonly context: Uint8Array;
}

const open = new Set<OpenEditor>();
let stopListening: (() => void) | undefined;

/** The returned function removes the editor again. */
export function noteOpen(editor: OpenEditor): () => void {
  if (open.size === 0) stopListening = onPageEnd(() => open.forEach((each) => each.saveNow()));
  open.add(editor);
  return () => {
    if (open.delete(editor) && open.size === 0) stopListening?.();
  };
}

/** Holds back the saves of a client's editors of one key, or of a whole bucket. */
export function holdSaves(client: AbortSignal, bucket: string, key?: Key): HeldSaves[] {
  const held: HeldSaves[] = [];
  for (const { client: its, document } of open)
    if (its === client && document?.bucket === bucket && (key === undefined || document.name === nameOf(bucket, key)))
      held.push(document.hold());
  return held;
}

/** Closes the editors of a client, and then calls `close`: at once if all is saved. It rejects if changes could not be saved. */
export async function closeWithEditors(client: AbortSignal, close: () => Promise<void>): Promise<void> {
  const own = [...open].filter((each) => each.client === client);
  const mustWait = own.some((each) => each.isUnsaved());
  const ending = Promise.allSettled(own.map((each) => each.end()));
  const ends = mustWait ? await ending : [];
  await close();
  for (const end of ends) if (end.status === "rejected") throw end.reason;
}
