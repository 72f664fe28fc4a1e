/**
 * The copy of a Yjs document in this browser. y-indexeddb writes each change in the background, and does not report the outcome. A reload aborts
 * the writes that still wait, so the page must know when they are done.
 */
import { fetchUpdates, IndexeddbPersistence } from "y-indexeddb";
import * as Y from "yjs";

const SENT = "sent";
/** A database does not open while the browser is still clearing it. */
const CLEARING_MS = 1_000;

export class LocalCopy {
  /** Why a write has failed, such as a full disk. Yjs cannot use the changes after a gap, so the copy stays incomplete. */
  error: Error | undefined;
  /** The document when Kvorum last had all of it. Undefined if this browser has never loaded it. */
  sent: Y.Snapshot | undefined;
  #persistence: IndexeddbPersistence;
  #unwritten = 0;

  constructor(
    private readonly name: string,
    private readonly doc: Y.Doc,
    private readonly onChange: () => void,
  ) {
    this.#persistence = this.#open();
    doc.on("update", (_update, _origin, _doc, { local }) => local && this.#awaitWrite());
  }

  /** Whether all that the user has typed would survive a reload. */
  get isComplete(): boolean {
    return this.#unwritten === 0 && this.error === undefined;
  }

  noteSent(snapshot: Y.Snapshot): void {
    this.sent = snapshot;
    // Without this note, the page would only warn of changes that are sent already.
    this.#persistence.set(SENT, Y.encodeSnapshot(snapshot).slice().buffer).catch(() => {});
  }

  /** Adds what the user's other tabs have written. */
  async refresh(): Promise<void> {
    if (this.#persistence.synced && this.error === undefined) await fetchUpdates(this.#persistence);
  }

  #open(): IndexeddbPersistence {
    const persistence = new IndexeddbPersistence(this.name, this.doc);
    const watch = async (): Promise<void> => {
      const db = (await persistence.whenSynced).db as IDBDatabase;
      db.addEventListener("abort", ({ target }) => this.#fail((target as IDBTransaction).error));
      db.addEventListener("close", () => this.#writeAgain());
      db.addEventListener("versionchange", () => {
        void persistence.destroy();
        this.#fail(new Error("the copy was erased"));
      });
      const sent = (await persistence.get(SENT)) as ArrayBuffer | undefined;
      this.sent ??= sent && Y.decodeSnapshot(new Uint8Array(sent));
      this.onChange();
    };
    watch().catch((error: Error) => this.#fail(error));
    return persistence;
  }

  /** The browser has cleared its storage. y-indexeddb writes the whole document when it opens. */
  #writeAgain(): void {
    void this.#persistence.destroy();
    this.#fail(new Error("the browser has cleared its storage"));
    setTimeout(() => {
      this.#persistence = this.#open();
      this.error = undefined;
      if (this.sent) this.noteSent(this.sent);
      this.#awaitWrite();
    }, CLEARING_MS);
  }

  #awaitWrite(): void {
    this.#unwritten++;
    this.onChange();
    // IndexedDB runs this read only after the earlier writes to its store have ended.
    const read = ({ db }: IndexeddbPersistence) =>
      new Promise((resolve, reject) => {
        const request = (db as IDBDatabase).transaction("updates").objectStore("updates").getKey(0);
        request.addEventListener("success", resolve);
        request.addEventListener("error", () => reject(request.error));
      });
    void this.#persistence.whenSynced
      .then(read)
      .catch((error: Error) => this.#fail(error))
      .finally(() => {
        this.#unwritten--;
        this.onChange();
      });
  }

  #fail(error: Error | null): void {
    this.error ??= error ?? new Error("IndexedDB aborted a write");
    this.onChange();
  }
}
