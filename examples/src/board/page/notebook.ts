/**
 * The notes of each project. Yjs merges the text, IndexedDB keeps it in this browser, and Kvorum shares it. They stay open while
 * the page does, so that text which was typed offline is sent whichever project is shown.
 */
import { KvorumProvider } from "@kvorum/client/yjs";
import { clearDocument } from "y-indexeddb";
import { Awareness } from "y-protocols/awareness";
import * as Y from "yjs";
import { LocalCopy } from "./local-copy.js";
import { kv, user } from "./session.js";

export interface NotesState {
  readonly isConnected: boolean;
  /** Whether this browser has ever had the text from Kvorum. */
  readonly isLoaded: boolean;
  readonly isUnsent: boolean;
  readonly isKept: boolean;
  readonly error?: Error | undefined;
  readonly copyError?: Error | undefined;
}

/** The name of a copy has the user in it, so that the next user of this browser neither sees nor uploads it. */
const PREFIX = `${user}/notes/`;
const notebooks = new Map<string, Notebook>();

export class Notebook {
  readonly doc = new Y.Doc();
  readonly awareness = new Awareness(this.doc);
  state: NotesState = { isConnected: false, isLoaded: false, isUnsent: false, isKept: true };
  readonly #copy: LocalCopy;
  readonly #provider: KvorumProvider;
  readonly #listeners = new Set<() => void>();
  #error: Error | undefined;

  static of(project: string): Notebook {
    if (!notebooks.has(project)) notebooks.set(project, new Notebook(project));
    return notebooks.get(project) as Notebook;
  }

  private constructor(readonly project: string) {
    const { doc, awareness } = this;
    const update = (): void => this.#update();
    // Others see the user's cursor only while the notes are shown.
    awareness.setLocalState(null);
    this.#copy = new LocalCopy(PREFIX + project, doc, update);
    this.#provider = new KvorumProvider(kv, "notes", project, doc, { awareness, askBeforeLeaving: false });
    this.#provider.on("sync", update);
    this.#provider.on("saved", update);
    this.#provider.on("error", (error) => {
      this.#error = error;
      update();
    });
    doc.on("update", update);
  }

  /** For `useSyncExternalStore`. */
  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  refresh(): Promise<void> {
    return this.#copy.refresh();
  }

  /** Closes the notes, and erases this browser's copy with its unsent text. */
  async erase(): Promise<void> {
    this.doc.destroy();
    await clearDocument(PREFIX + this.project);
  }

  /** Like {@link erase}, but the notes can be opened again. */
  async discard(): Promise<void> {
    await this.erase();
    notebooks.delete(this.project);
  }

  #update(): void {
    const { saved, synced } = this.#provider;
    const copy = this.#copy;
    const now = Y.snapshot(this.doc);
    const isAsSent = Y.equalSnapshots(now, copy.sent ?? Y.emptySnapshot);
    if (saved && !(isAsSent && copy.sent)) copy.noteSent(now);
    if (saved && synced) this.#error = undefined;
    this.state = {
      isConnected: synced,
      isLoaded: synced || copy.sent !== undefined,
      isUnsent: !saved && !isAsSent,
      isKept: copy.isComplete,
      error: this.#error,
      copyError: copy.error,
    };
    for (const listener of this.#listeners) listener();
  }
}

/** Includes the copies of projects that the user has left. */
export async function allNotebooks(): Promise<Notebook[]> {
  for (const { name = "" } of await indexedDB.databases().catch(() => []))
    if (name.startsWith(PREFIX)) Notebook.of(name.slice(PREFIX.length));
  return [...notebooks.values()];
}

addEventListener("beforeunload", (event) => {
  if ([...notebooks.values()].some(({ state }) => state.isUnsent && !state.isKept)) event.preventDefault();
});
