/** Collects the changes of a Y.Doc that did not come from the cluster, and keeps them until they are stored. */
import type * as Y from "yjs";
import type { StoredDoc } from "./stored-doc.js";
import { batchOf, heldBackIn } from "./updates.js";

export class Outbox {
  /** Oldest first. `#sending` stores the first `count` of them. */
  unsent: Uint8Array[];
  sentCount = 0;
  /** Until the first load, which finds what the cluster lacks. y-indexeddb applies the whole document, of which the cluster has nearly all. */
  isWaiting = true;
  #sending: { readonly count: number; readonly write: () => Promise<void> } | undefined;
  #heldBack: Uint8Array[];

  /** `origin`: that of the transactions which apply stored updates. */
  constructor(
    readonly doc: Y.Doc,
    readonly origin: unknown,
    readonly onChange: () => void,
  ) {
    this.#heldBack = heldBackIn(doc);
    this.unsent = [...this.#heldBack];
    doc.on("update", this.#onUpdate);
    doc.on("afterTransaction", this.#onTransaction);
  }

  add(updates: readonly Uint8Array[]): void {
    this.unsent.push(...updates);
    if (!this.isWaiting && this.unsent.length > 0) this.onChange();
  }

  /** Stores the changes as one update. After a failure, the next call continues with the same one. */
  async send(stored: StoredDoc, signal: AbortSignal): Promise<void> {
    this.#sending ??= {
      count: this.unsent.length,
      write: stored.writing(batchOf(this.unsent, this.doc), 0, { signal }),
    };
    await this.#sending.write();
    this.sentCount += this.unsent.splice(0, this.#sending.count).length;
    this.#sending = undefined;
    if (this.unsent.length > 0) this.onChange();
  }

  detach(): void {
    this.doc.off("update", this.#onUpdate);
    this.doc.off("afterTransaction", this.#onTransaction);
  }

  readonly #onUpdate = (update: Uint8Array, origin: unknown): void => {
    if (origin !== this.origin && !this.isWaiting) this.add([update]);
  };

  /** A stored update may later release what Yjs holds back, which would then look as if it were stored too. */
  readonly #onTransaction = ({ origin, local }: Y.Transaction): void => {
    if (local) return;
    const before = this.#heldBack;
    this.#heldBack = heldBackIn(this.doc);
    // Without this test, two providers of one document would send each other the same changes forever.
    const isNew = (now: Uint8Array): boolean =>
      !before.some((old) => old.length === now.length && old.every((byte, at) => byte === now[at]));
    if (origin !== this.origin) this.add(this.#heldBack.filter(isNew));
  };
}
