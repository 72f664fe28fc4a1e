/** Makes the browser ask before it leaves changes behind that a reload would lose. A component could not do that for the save that outlasts it. */

export type Guard = (isAtRisk: boolean) => void;

/** The listener exists only while it is needed, because some browsers keep a page that has one out of their back/forward cache. */
export function pageGuard(): Guard {
  const page = globalThis as Partial<EventTarget>;
  const ask = (event: Event): void => event.preventDefault();
  return (isAtRisk) => page[isAtRisk ? "addEventListener" : "removeEventListener"]?.("beforeunload", ask);
}

/** Closes the editor of a component that has unmounted. Without `onUnsaved`, changes that are lost give an unhandled rejection. */
export function closeGuarded(
  editor: { close(): Promise<void>; readonly isKept: boolean },
  guard: Guard,
  onUnsaved: ((error: Error) => void) | undefined,
): void {
  void editor
    .close()
    .finally(() => guard(false))
    .catch((error: Error) => {
      if (editor.isKept) return;
      if (onUnsaved === undefined) throw error;
      onUnsaved(error);
    });
}
