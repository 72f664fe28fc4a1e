/** The events of a provider. They have the names and arguments of y-websocket's, so that code for that provider keeps working. */
import { warn } from "#platform";

export type ProviderStatus = "connecting" | "connected" | "disconnected";

/** The events of a provider, with their listeners. */
export interface ProviderEvents {
  status: (event: { status: ProviderStatus }) => void;
  /** `synced` has changed. */
  sync: (isSynced: boolean) => void;
  /** The same as `sync`. */
  synced: (isSynced: boolean) => void;
  /** `saved` has changed. */
  saved: (isSaved: boolean) => void;
  /** An invalid item, or a failure that waiting does not fix, such as a missing permission. The provider keeps trying. Without a listener, it prints a warning. */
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
      try {
        listener(value as never);
      } catch (error) {
        // A listener's mistake must not stop the saving.
        warnOf({ message: `a listener of the event ${name} has thrown ${String(error)}` });
      }
    }
  }
}

export function warnOf({ message }: { readonly message: string }): void {
  warn("KVORUM_YJS", message);
}
