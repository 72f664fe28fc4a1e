/** What a browser knows of the network, and of when the user comes back. Other runtimes count as always online. */

type Target = Partial<Pick<EventTarget, "addEventListener" | "removeEventListener">>;

const scope = globalThis as Target & {
  readonly navigator?: { readonly onLine?: boolean };
  readonly document?: Target & { readonly visibilityState?: string };
};

/** Only a hint: a node on the same machine can be reached all the same. */
export function isOffline(): boolean {
  return scope.navigator?.onLine === false;
}

/** Calls `listener` when the network returns or the tab is shown, until the returned function is called. */
export function onReturn(listener: (what: "network" | "tab") => void): () => void {
  const { document, navigator } = scope;
  // Edge workers have the global functions too, for their requests.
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
