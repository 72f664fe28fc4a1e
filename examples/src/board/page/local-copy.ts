/**
 * The copy of a Yjs document in this browser. y-indexeddb writes each change in the background, and does not report the outcome. A reload aborts
 * the writes that still wait, so the page must know when they are done.
 */
import { IndexeddbPersistence } from "y-indexeddb";
import type * as Y from "yjs";

export class LocalCopy {
  /** Why a write has failed, such as a full disk. Yjs cannot use the changes after a gap, so the copy stays incomplete. */
  error: Error | undefined;
  readonly #persistence: IndexeddbPersistence;
  readonly #listeners = new Set<() => void>();
  #unwritten = 0;

  constructor(name: string, doc: Y.Doc) {
    this.#persistence = new IndexeddbPersistence(name, doc);
    void this.#persistence.whenSynced.then(({ db }) =>
      db?.addEventListener("abort", ({ target }) => this.#fail((target as IDBTransaction).error)),
    );
    doc.on("update", (_update, _origin, _doc, { local }) => {
      if (local) this.#awaitWrite().catch((error: Error) => this.#fail(error));
    });
  }

  /** Whether all that the user has typed would survive a reload. */
  get isComplete(): boolean {
    return this.#unwritten === 0 && this.error === undefined;
  }

  /** For `useSyncExternalStore`. */
  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  async #awaitWrite(): Promise<void> {
    this.#unwritten++;
    this.#notify();
    const db = (await this.#persistence.whenSynced).db as IDBDatabase;
    // IndexedDB runs this read only after the earlier writes to its store have ended.
    const read = db.transaction("updates").objectStore("updates").getKey(0);
    await new Promise((resolve) => read.addEventListener("success", resolve));
    this.#unwritten--;
    this.#notify();
  }

  #fail(error: Error | null): void {
    this.error ??= error ?? new Error("IndexedDB aborted a write");
    this.#notify();
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
