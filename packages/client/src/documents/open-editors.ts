/**
 * The registry of all editors in this process that have not ended. Through it, they save when the page is hidden or
 * their client is closed, and pause while their client deletes their document.
 */
import { nameOf, type Key } from "../base/key.js";
import { onPageEnd } from "../platform/page-end.js";

export interface OpenEditor {
  /** Aborted when the editor's client is closed. */
  readonly client: AbortSignal;
  readonly isUnsaved: () => boolean;
  readonly saveNow: () => void;
  /** Closes the editor after one last attempt to save, and rejects if changes are lost. */
  readonly end: () => Promise<void>;
  /**
   * The document that the editor edits, with `name` as `nameOf` returns it. `hold` pauses the editor's saves. A Yjs
   * provider, which also registers here, has no `document`.
   */
  readonly document?: { readonly bucket: string; readonly name: string; readonly hold: () => HeldSaves };
}

/** An editor whose saves are paused while its client deletes the document. */
export interface HeldSaves {
  /**
   * Resolves when the editor's saves that were in flight have finished. The result is the save that was stored
   * meanwhile, if any.
   */
  readonly stored: Promise<StoredSave | undefined>;
  /**
   * Lets the editor save again. If `isGone`, the document was deleted, and the editor drops its unsaved changes, unless
   * the user has made more since the delete began.
   */
  readonly release: (isGone: boolean) => void;
}

export interface StoredSave {
  /** The causal context that the save started from. `context` is the one that its response returned. */
  readonly from: string;
  readonly context: Uint8Array;
}

const open = new Set<OpenEditor>();
let stopListening: (() => void) | undefined;

/** Registers an editor, and returns a function that removes it again. */
export function noteOpen(editor: OpenEditor): () => void {
  if (open.size === 0) stopListening = onPageEnd(() => open.forEach((each) => each.saveNow()));
  open.add(editor);
  return () => {
    if (open.delete(editor) && open.size === 0) stopListening?.();
  };
}

/** Pauses the saves of a client's editors of one key, or without `key` of a whole bucket. */
export function holdSaves(client: AbortSignal, bucket: string, key?: Key): HeldSaves[] {
  const held: HeldSaves[] = [];
  for (const { client: its, document } of open)
    if (its === client && document?.bucket === bucket && (key === undefined || document.name === nameOf(bucket, key)))
      held.push(document.hold());
  return held;
}

/**
 * Closes the editors of a client, and then calls `close`. It waits for the editors only if they have unsaved changes,
 * and rejects if those could not be saved.
 */
export async function closeWithEditors(client: AbortSignal, close: () => Promise<void>): Promise<void> {
  const own = [...open].filter((each) => each.client === client);
  const mustWait = own.some((each) => each.isUnsaved());
  const ending = Promise.allSettled(own.map((each) => each.end()));
  const ends = mustWait ? await ending : [];
  await close();
  for (const end of ends) if (end.status === "rejected") throw end.reason;
}
