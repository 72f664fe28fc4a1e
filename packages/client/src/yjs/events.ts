/**
 * The events of a provider. They have the names and arguments of y-websocket's, so that code for that provider keeps
 * working.
 */
import { warn } from "#platform";
import type * as Y from "yjs";

export type ProviderStatus = "connecting" | "connected" | "disconnected";

/** The events of a provider, with their listeners. */
export interface ProviderEvents {
  status: (event: { status: ProviderStatus }) => void;
  /** Emitted when the provider's property `synced` has changed. */
  sync: (isSynced: boolean) => void;
  /** The same as `sync`. */
  synced: (isSynced: boolean) => void;
  /** Emitted when the provider's property `saved` has changed. */
  saved: (isSaved: boolean) => void;
  /**
   * Emitted for an invalid item, for a document that was deleted or restored from a backup, and for an error that is
   * not temporary, such as a missing permission. The provider keeps trying. Without a listener, it prints a warning.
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
 * For each document, its providers that are synced. There can be several, because one that is being destroyed may
 * overlap with its successor.
 */
const syncedProviders = new WeakMap<Y.Doc, Set<object>>();

/** Emits `sync` on the document, from which Yjs derives its `whenSynced` and `whenLoaded`. */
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
