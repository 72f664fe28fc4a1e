/**
 * An editor holds a document for a user interface, and saves its changes in the background. This file tracks the open
 * editors of one client, so that they save when the web page is hidden or the client is closed, and pause while the
 * client deletes their document.
 */
import { nameOf, type Key } from "../base/key.js";
import { onPageEnd } from "../base/platform/page-end.js";

export interface OpenEditor {
  readonly isUnsaved: () => boolean;
  readonly saveNow: () => void;
  /** Closes the editor after one last attempt to save its document. Rejects if unsaved changes are lost by that. */
  readonly end: () => Promise<void>;
  /**
   * The document that the editor edits. `name` identifies its key, as `nameOf(bucket, key)` returns it. `hold` pauses
   * the editor's saves while the client deletes that key. The field is missing for a provider, the object that syncs a
   * document of the CRDT library Yjs. That registers here only to be saved and closed like an editor.
   */
  readonly document?: { readonly bucket: string; readonly name: string; readonly hold: () => HeldSaves };
}

/**
 * A handle on a document's editor, whose background saves are paused while its client deletes that document. A save
 * that is concurrent with the delete would bring the document back.
 */
export interface HeldSaves {
  /**
   * Resolves when the saves that the editor had in flight when it was paused have finished. The result is the save that
   * the cluster has stored since the pause, if there is one. The delete may have to remove that version too, or it
   * would keep the document alive.
   */
  readonly stored: Promise<StoredSave | undefined>;
  /**
   * Lets the editor save again. If `isGone`, the document was deleted, and the editor drops its unsaved changes, unless
   * the user has made more since the delete began.
   */
  readonly release: (isGone: boolean) => void;
}

export interface StoredSave {
  /**
   * The causal context on which an editor has based this save of a document. `context` is the one that the save has
   * returned. If the same client has meanwhile deleted the document without a context, or with one that covers `from`,
   * it deletes the saved version too, by using `context`. Otherwise that version would keep the document alive.
   */
  readonly from: string;
  readonly context: Uint8Array;
}

export class OpenEditors {
  readonly #open = new Set<OpenEditor>();
  #stopListening: (() => void) | undefined;

  /**
   * Registers an editor, which saves changes of a document in the background, so that it also saves when the web page
   * is hidden or the client is closed. Returns a function that removes it again.
   */
  add(editor: OpenEditor): () => void {
    const open = this.#open;
    if (open.size === 0) this.#stopListening = onPageEnd(() => open.forEach((each) => each.saveNow()));
    open.add(editor);
    return () => {
      if (open.delete(editor) && open.size === 0) this.#stopListening?.();
    };
  }

  /**
   * Pauses the background saves of this client's document editors for one key, or without `key` for a whole bucket.
   * Call this before deleting that key or bucket, because a concurrent save would bring a document back.
   */
  holdSaves(bucket: string, key?: Key): HeldSaves[] {
    const held: HeldSaves[] = [];
    for (const { document } of this.#open)
      if (document?.bucket === bucket && (key === undefined || document.name === nameOf(bucket, key)))
        held.push(document.hold());
    return held;
  }

  /**
   * Closes the client's open document editors, and then calls `close`, which closes the client. It waits for the
   * editors only if any has unsaved changes, and rejects after `close` if those could be neither saved nor kept on the
   * device (option `offline`).
   */
  async closeBefore(close: () => Promise<void>): Promise<void> {
    const own = [...this.#open];
    const mustWait = own.some((each) => each.isUnsaved());
    const ending = Promise.allSettled(own.map((each) => each.end()));
    const ends = mustWait ? await ending : [];
    await close();
    for (const end of ends) if (end.status === "rejected") throw end.reason;
  }
}
