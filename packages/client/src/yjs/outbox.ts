/**
 * Collects the changes of a Y.Doc that did not come from the cluster, and keeps each until it is confirmed, that is,
 * until the watch or a read has returned it.
 */
import type * as Y from "yjs";
import type { StoredDoc, Writing } from "./stored-doc.js";
import { isTidying, type Change } from "./tidying.js";
import { batchOf, heldBackIn } from "./updates.js";

export interface Pending extends Change {
  /** The change's sequence number among the changes that this provider has queued for saving, from 1. */
  readonly number: number;
}

/** Changes of the Y.Doc that are combined, and written to the cluster as one Yjs update. */
export interface Batch extends Writing {
  readonly changes: readonly Pending[];
  /**
   * Whether the document's watch can be expected to report this batch's items, which shows that they are stored. If
   * not, as after the watch was interrupted, the document must be read to check that.
   */
  isWatched: boolean;
}

export class Outbox {
  /**
   * The changes whose write has not been acknowledged, oldest first. That includes the ones that are being sent now.
   */
  unsent: Pending[] = [];
  /**
   * The batches of changes that the cluster has acknowledged, but that neither the document's watch nor a read has
   * returned yet. They do not count as saved before that, because a delete may have removed earlier updates that they
   * depend on.
   */
  written: Batch[] = [];
  lastNumber = 0;
  /**
   * Changes whose sequence number is higher than this are not sent yet. It is Infinity, except while the program has
   * disconnected the provider.
   */
  dueNumber = Infinity;
  /**
   * True until the provider has loaded the stored document for the first time. Updates are not collected before that,
   * since the load finds out what the cluster lacks. Otherwise y-indexeddb, a library that keeps a copy of the document
   * in the browser and applies all of it at the start, would cause all of that copy to be sent.
   */
  isWaiting = true;
  /**
   * True while the provider applies stored updates. What Yjs or an observer changes in reaction to them does not count
   * as an edit by the user. The difference matters because only an edit stores a deleted document again.
   */
  isApplying = false;
  #sending: Batch | undefined;
  /**
   * The sequence number of the last change that `sendRest` has sent early for an unloading page. Another call sends
   * nothing unless there are newer changes.
   */
  #rushedNumber = 0;
  /**
   * Whether the current Yjs transaction is an edit by the user, and not a change that Yjs or the text editor has made
   * automatically. It is set in `afterTransaction`, for the `update` event that follows.
   */
  #isEdit = true;
  #heldBack: Uint8Array[];

  /**
   * `origin` is the origin of the Yjs transactions in which the provider applies stored updates. Their changes are not
   * collected.
   */
  constructor(
    readonly doc: Y.Doc,
    readonly origin: unknown,
    readonly onChange: () => void,
  ) {
    this.#heldBack = heldBackIn(doc);
    this.add(this.#heldBack.map(editOf));
    doc.on("update", this.#onUpdate);
    doc.on("afterTransaction", this.#onTransaction);
  }

  get #due(): Pending[] {
    return this.unsent.filter(({ number }) => number <= this.dueNumber);
  }

  /**
   * The batches of changes that are being written, or that are written but have not been returned by the watch or a
   * read yet.
   */
  get batches(): Batch[] {
    return this.#sending === undefined ? this.written : [...this.written, this.#sending];
  }

  /**
   * The oldest change for which `fits` is true, among those that the watch or a read has not returned from the cluster
   * yet.
   */
  find(fits: (change: Pending) => boolean): Pending | undefined {
    return this.written.find(({ changes }) => changes.some(fits))?.changes.find(fits) ?? this.unsent.find(fits);
  }

  add(changes: readonly Change[]): void {
    for (const { update, isEdit } of changes) this.unsent.push({ update, isEdit, number: ++this.lastNumber });
    if (!this.isWaiting && changes.length > 0) this.onChange();
  }

  /**
   * Stores the unsent changes as one Yjs update, except those that are held back while the provider is disconnected
   * (`dueNumber`). After a failure, the next call continues to write the same update.
   */
  async send(stored: StoredDoc, signal: AbortSignal, isWatched: boolean): Promise<void> {
    const batch = (this.#sending ??= this.#batchOf(this.#due, stored, signal, isWatched));
    await batch.write();
    const sent = new Set(batch.changes);
    this.unsent = this.unsent.filter((change) => !sent.has(change));
    this.written.push(batch);
    this.#sending = undefined;
  }

  /**
   * Stops retrying the combined update whose write has failed, because it has only automatic changes, and the user may
   * not write. The next `send` builds a new one, from the same changes and all later ones.
   */
  giveUpBatch(): void {
    this.#sending = undefined;
  }

  /**
   * Sends the changes that are queued behind a put in flight, because a page that is unloading never gets that put's
   * response. If the page survives, `send` stores them again, which is harmless in Yjs.
   */
  sendRest(stored: StoredDoc, signal: AbortSignal): void {
    if (this.#sending === undefined) return;
    const rest = this.#due.slice(this.#sending.changes.length);
    if (!rest.some(({ number }) => number > this.#rushedNumber)) return;
    this.#rushedNumber = Math.min(this.lastNumber, this.dueNumber);
    this.#batchOf(rest, stored, signal, false)
      .write()
      .catch(() => (this.#rushedNumber = 0));
  }

  detach(): void {
    this.doc.off("update", this.#onUpdate);
    this.doc.off("afterTransaction", this.#onTransaction);
  }

  #batchOf(changes: Pending[], stored: StoredDoc, signal: AbortSignal, isWatched: boolean): Batch {
    const updates = changes.map(({ update }) => update);
    return { ...stored.writing(batchOf(updates, this.doc), 0, { signal }), changes, isWatched };
  }

  readonly #onUpdate = (update: Uint8Array, origin: unknown): void => {
    if (origin !== this.origin && !this.isWaiting) this.add([{ update, isEdit: this.#isEdit }]);
  };

  readonly #onTransaction = (transaction: Y.Transaction): void => {
    const { origin, local } = transaction;
    this.#isEdit = !this.isWaiting && !this.isApplying && !isTidying(transaction, !local);
    if (local) return;
    // Also collect changes from other sources, such as another provider, that Yjs has not applied yet because changes
    // that they depend on are missing. If a stored update later supplies those, Yjs applies the waiting changes in this
    // provider's transaction, and they would look as if they were stored already.
    const before = this.#heldBack;
    this.#heldBack = heldBackIn(this.doc);
    // Collect only those waiting changes that Yjs did not have before this transaction. Otherwise two providers of one
    // document would send each other the same changes forever.
    const isNew = (now: Uint8Array): boolean =>
      !before.some((old) => old.length === now.length && old.every((byte, at) => byte === now[at]));
    if (origin !== this.origin) this.add(this.#heldBack.filter(isNew).map(editOf));
  };
}

function editOf(update: Uint8Array): Change {
  return { update, isEdit: true };
}
