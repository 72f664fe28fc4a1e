/**
 * The events of a provider, the object that keeps a Yjs document in sync with the cluster. `status`, `sync` and
 * `synced` have the names and arguments of those of y-websocket, Yjs's usual provider, so that code for it keeps
 * working.
 */
import { warn } from "#platform";
import type * as Y from "yjs";

export type ProviderStatus = "connecting" | "connected" | "disconnected";

/** Whether a Yjs document's changes are safe, in the terms that an editor of a JSON document uses. */
export interface ProviderState {
  /**
   * `loading` until the document has come from the cluster or from the device, and `unsaved` while it has changes that
   * the cluster is not known to have.
   */
  readonly status: "loading" | "saved" | "unsaved";
  /** Whether a reload would lose nothing, because all edits are saved or, with the option `offline`, on the device. */
  readonly isKept: boolean;
  /** Why the last attempt to load, save or keep the document has failed, also in an outage. */
  readonly error: Error | undefined;
}

/** The events of a provider, with their listeners. */
export interface ProviderEvents {
  status: (event: { status: ProviderStatus }) => void;
  /**
   * Emitted when the provider's property `synced` has changed, which says whether the document is loaded and the
   * changes of others are arriving.
   */
  sync: (isSynced: boolean) => void;
  /** The same as the event `sync`, under the other name that y-websocket has for it. */
  synced: (isSynced: boolean) => void;
  /**
   * Emitted when the provider's property `saved` has changed, which says whether the cluster has all changes of the
   * document.
   */
  saved: (isSaved: boolean) => void;
  /** Emitted when the provider's property `state` has changed. */
  state: (state: ProviderState) => void;
  /**
   * Emitted when `kv.offline.discard()` has dropped changes that the Y.Doc has, in any tab. Yjs cannot take them out, so
   * the provider has ended. Open the document again with a new Y.Doc.
   */
  discarded: () => void;
  /**
   * Emitted for problems such as a stored item that is not a valid Yjs update, a document that was deleted or restored
   * from a backup, or an error that is not temporary, like a missing permission. The provider keeps trying, unless it
   * is destroyed or its client is closed. Without a listener, it prints a warning.
   */
  error: (error: Error) => void;
}

type Name = keyof ProviderEvents;

export class Events {
  readonly #listeners = new Map<Name, Map<(value: never) => void, { isOnce: boolean }>>();

  add(name: Name, listener: (value: never) => void, isOnce: boolean): void {
    this.#listeners.set(name, (this.#listeners.get(name) ?? new Map()).set(listener, { isOnce }));
  }

  delete(name: Name, listener: (value: never) => void): void {
    this.#listeners.get(name)?.delete(listener);
  }

  emit<N extends Name>(name: N, value: Parameters<ProviderEvents[N]>[0]): void {
    const listeners = this.#listeners.get(name);
    if (value instanceof Error && !listeners?.size) warnOf(value);
    for (const [listener, { isOnce }] of Array.from(listeners ?? [])) {
      if (isOnce) listeners?.delete(listener);
      guarded(name, () => listener(value as never));
    }
  }
}

/**
 * For each document, the providers that have loaded it and are receiving its changes (that are *synced*). There can be
 * several, because one that is being destroyed may overlap with its successor.
 */
const syncedProviders = new WeakMap<Y.Doc, Set<object>>();

/**
 * Emits `sync` on the document, from which Yjs derives its `whenSynced` and `whenLoaded`. The loss of sync is emitted
 * only if no other provider of the same document is still synced.
 */
export function emitSyncOn(doc: Y.Doc, isSynced: boolean, provider: object): void {
  const synced = syncedProviders.get(doc) ?? new Set();
  syncedProviders.set(doc, synced);
  synced[isSynced ? "add" : "delete"](provider);
  if (isSynced || synced.size === 0) guarded("sync", () => doc.emit("sync", [isSynced, doc]));
}

/** Calls a listener, and turns its exception into a warning, so that it cannot stop the provider from saving. */
function guarded(name: Name, call: () => void): void {
  try {
    call();
  } catch (error) {
    warnOf({ message: `a listener of the event ${name} has thrown ${String(error)}` });
  }
}

export function warnOf({ message }: { readonly message: string }): void {
  warn("KVORUM_YJS", message);
}
