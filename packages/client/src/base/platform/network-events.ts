/**
 * The browser's events and flags for being online, and for the tab being shown again. Other runtimes count as always
 * online.
 */

type Target = Partial<Pick<EventTarget, "addEventListener" | "removeEventListener">>;

const scope = globalThis as Target & {
  readonly navigator?: { readonly onLine?: boolean };
  readonly document?: Target & { readonly visibilityState?: string };
};

/**
 * Whether the browser reports that it is offline. This is only a hint, because a node on the same machine is still
 * reachable.
 */
export function isOffline(): boolean {
  return scope.navigator?.onLine === false;
}

/** Calls `listener` when the network returns or the tab is shown, until the returned function is called. */
export function onReturn(listener: (what: "network" | "tab") => void): () => void {
  const { document, navigator } = scope;
  // Listen for `online` only where `navigator.onLine` exists. Edge workers have a global `addEventListener` too, but it
  // is for their incoming requests.
  const window = navigator?.onLine === undefined ? undefined : scope;
  const online = (): void => listener("network");
  const shown = (): void => {
    if (document?.visibilityState !== "hidden") listener("tab");
  };
  window?.addEventListener?.("online", online);
  document?.addEventListener?.("visibilitychange", shown);
  return () => {
    window?.removeEventListener?.("online", online);
    document?.removeEventListener?.("visibilitychange", shown);
  };
}
