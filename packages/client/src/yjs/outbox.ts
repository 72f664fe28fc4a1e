/**
 * Collects the changes of a Y.Doc that did not come from the cluster, and writes them. It keeps each change until it is
 * known to be stored, that is, until the provider's watch of the document or a read has shown it.
 */
import * as Y from "yjs";
import type { CreationMarks } from "./creation-marks.js";
import type { StoredDoc, Writing } from "./stored-doc.js";
import { isTidying, type Change } from "./tidying.js";
import { batchOf, heldBackIn, merged } from "./updates.js";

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
   * shown yet. They do not count as saved before that, because a delete may have removed earlier updates that they
   * depend on. The watch or the read reveals such a delete too.
   */
  written: Batch[] = [];
  lastNumber = 0;
  /**
   * Only the changes up to this sequence number may be sent. While the provider is disconnected (`disconnect`, or the
   * option `connect: false`), it holds back the changes made since. Otherwise it is Infinity.
   */
  dueNumber = Infinity;
  /**
   * True until the provider has loaded the stored document for the first time. The Y.Doc's updates are not queued for
   * saving before that, because the load finds out what the cluster lacks, and queues only that. Otherwise a copy of
   * the document on the device, which is applied at the start, would be sent in full.
   */
  isWaiting = true;
  /**
   * True while the provider applies updates from the cluster. What Yjs or an observer changes in reaction to them does
   * not count as an edit by the user. That matters if the document was deleted in the cluster, because only an edit
   * makes the provider write it back.
   */
  isApplying = false;
  /**
   * Set if the Y.Doc has got a local copy that was once stored, and the cluster is not known to have that document still.
   * The copy's changes are queued only once it is (I2702).
   */
  hasCopyInDoubt = false;
  /** The mark that the next write adds to the document. */
  #mark: Pending | undefined;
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
   * Starts to collect the changes of `doc` for saving. `origin` marks the Yjs transactions in which the provider
   * applies updates from the cluster. Their changes are stored already, and so are not collected.
   */
  constructor(
    readonly doc: Y.Doc,
    readonly origin: unknown,
    readonly marks: CreationMarks,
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
   * The batches of changes that are not yet known to be stored: the one that is being written, and those that are
   * acknowledged but that neither the document's watch nor a read has shown yet.
   */
  get batches(): Batch[] {
    return this.#sending === undefined ? this.written : [...this.written, this.#sending];
  }

  /**
   * The oldest change for which `fits` is true, among those that are not yet known to be stored. These are the unsent
   * changes, and the written ones that neither the document's watch nor a read has shown yet.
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
    if (this.#sending === undefined && this.#mark === undefined && this.marks.of(this.doc).length === 0) {
      this.#mark = { update: this.marks.create(), isEdit: false, number: this.#due[0]?.number ?? 0 };
      this.unsent.unshift(this.#mark);
    }
    const batch = (this.#sending ??= this.#batchOf(this.#due, stored, signal, isWatched));
    await batch.write();
    // The document gets its mark only now, because a copy with a mark that was never stored would count as deleted.
    if (this.#mark !== undefined && batch.changes.includes(this.#mark))
      Y.applyUpdate(this.doc, this.#mark.update, this.origin);
    const sent = new Set(batch.changes);
    this.unsent = this.unsent.filter((change) => !sent.has(change));
    this.written.push(batch);
    this.#sending = undefined;
  }

  /**
   * Drops the batch of changes whose write has failed, so that it is not retried. The saver calls this if the user may
   * not write, and the only unsaved changes are ones that Yjs or the text editor has made by itself. They stay in
   * `unsent`, so a later `send` writes them together with all newer ones.
   */
  giveUpBatch(): void {
    this.#sending = undefined;
  }

  /**
   * Sends the changes that are queued behind a put in flight, without waiting for that put. This is for a web page that
   * is being closed, which would never get the put's response. If the page stays open after all, `send` stores these
   * changes again, which is harmless, because Yjs ignores a change that it already has.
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
    const updates = changes.flatMap((change) => (change === this.#mark ? [] : change.update));
    const mark = changes.find((change) => change === this.#mark)?.update;
    const update = mark === undefined ? batchOf(updates, this.doc) : merged([batchOf(updates, this.doc), mark]);
    return { ...stored.writing(update, 0, { signal }), changes, isWatched };
  }

  readonly #onUpdate = (update: Uint8Array, origin: unknown, _: Y.Doc, { local }: Y.Transaction): void => {
    if (origin === this.origin) return;
    if (this.isWaiting) return this.onChange();
    if (local || this.marks.in([update]).length === 0) return this.add([{ update, isEdit: this.#isEdit }]);
    this.hasCopyInDoubt = true;
    this.onChange();
  };

  readonly #onTransaction = (transaction: Y.Transaction): void => {
    const { origin, local } = transaction;
    this.#isEdit = !this.isWaiting && !this.isApplying && !isTidying(transaction, !local);
    if (local) return;
    // Yjs holds back a received change until the changes that it depends on have arrived. Queue such changes for saving
    // now, if they came from another source, such as another provider. An update from the cluster may later supply what
    // they depend on. Yjs then applies them in the same transaction as that update, and the changes of such a
    // transaction are not saved.
    const before = this.#heldBack;
    this.#heldBack = heldBackIn(this.doc);
    // Of the changes that Yjs is holding back, queue only those that are new in this transaction. Otherwise two
    // providers of one Y.Doc would each save them again whenever the other applies an update, and never stop.
    const isNew = (now: Uint8Array): boolean =>
      !before.some((old) => old.length === now.length && old.every((byte, at) => byte === now[at]));
    if (origin !== this.origin) this.add(this.#heldBack.filter(isNew).map(editOf));
  };
}

function editOf(update: Uint8Array): Change {
  return { update, isEdit: true };
}
