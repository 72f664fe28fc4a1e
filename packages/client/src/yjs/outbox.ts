/** Collects the changes of a Y.Doc that did not come from the cluster, and keeps them until the cluster has shown them to a reader. */
import type * as Y from "yjs";
import type { StoredDoc, Writing } from "./stored-doc.js";
import { isTidying, type Change } from "./tidying.js";
import { batchOf, heldBackIn } from "./updates.js";

export interface Pending extends Change {
  /** Counts the changes in their order, from 1. */
  readonly number: number;
}

/** Changes that are stored as one update. */
export interface Batch extends Writing {
  readonly changes: readonly Pending[];
  /** Whether the watch can be expected to report its items. Otherwise only a read confirms it. */
  isWatched: boolean;
}

export class Outbox {
  /** Oldest first, with those that `#sending` stores. */
  unsent: Pending[] = [];
  /** Acknowledged, and not yet confirmed. */
  written: Batch[] = [];
  lastNumber = 0;
  /** Changes with a higher number are not sent. */
  dueNumber = Infinity;
  /** Until the first load, which finds what the cluster lacks. y-indexeddb applies the whole document, of which the cluster has nearly all. */
  isWaiting = true;
  /** While the provider applies stored updates. What Yjs or an observer changes in response is no edit of the user. */
  isApplying = false;
  #sending: Batch | undefined;
  /** The last change that `sendRest` has sent. */
  #rushedNumber = 0;
  /** Of the transaction whose event `update` comes next. */
  #isEdit = true;
  #heldBack: Uint8Array[];

  /** `origin`: that of the transactions which apply stored updates. */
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

  /** The batches whose puts have begun. */
  get batches(): Batch[] {
    return this.#sending === undefined ? this.written : [...this.written, this.#sending];
  }

  /** The oldest such change that is not confirmed. */
  find(fits: (change: Pending) => boolean): Pending | undefined {
    return this.written.find(({ changes }) => changes.some(fits))?.changes.find(fits) ?? this.unsent.find(fits);
  }

  add(changes: readonly Change[]): void {
    for (const { update, isEdit } of changes) this.unsent.push({ update, isEdit, number: ++this.lastNumber });
    if (!this.isWaiting && changes.length > 0) this.onChange();
  }

  /** Stores the due changes as one update. After a failure, the next call continues with the same one. */
  async send(stored: StoredDoc, signal: AbortSignal, isWatched: boolean): Promise<void> {
    const batch = (this.#sending ??= this.#batchOf(this.#due, stored, signal, isWatched));
    await batch.write();
    const sent = new Set(batch.changes);
    this.unsent = this.unsent.filter((change) => !sent.has(change));
    this.written.push(batch);
    this.#sending = undefined;
  }

  /** The next `send` begins a new update, with the same changes and all later ones. */
  giveUpBatch(): void {
    this.#sending = undefined;
  }

  /** Sends the changes that wait behind a running put, whose response an ending page never gets. `send` stores them again, which does no harm. */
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
    // A stored update may later release what Yjs holds back, which would then look as if it were stored too.
    const before = this.#heldBack;
    this.#heldBack = heldBackIn(this.doc);
    // Without this test, two providers of one document would send each other the same changes forever.
    const isNew = (now: Uint8Array): boolean =>
      !before.some((old) => old.length === now.length && old.every((byte, at) => byte === now[at]));
    if (origin !== this.origin) this.add(this.#heldBack.filter(isNew).map(editOf));
  };
}

function editOf(update: Uint8Array): Change {
  return { update, isEdit: true };
}
