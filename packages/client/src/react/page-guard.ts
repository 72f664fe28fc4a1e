/**
 * Makes the browser ask for confirmation before the user leaves a page with changes that would be lost. A component
 * could not do that itself, because its editor may still be saving after it has unmounted.
 */

export type Guard = (isAtRisk: boolean) => void;

/**
 * Returns a function that turns the confirmation on or off. The `beforeunload` listener exists only while it is on,
 * because some browsers keep a page with such a listener out of their back/forward cache.
 */
export function pageGuard(): Guard {
  const page = globalThis as Partial<EventTarget>;
  const ask = (event: Event): void => event.preventDefault();
  return (isAtRisk) => page[isAtRisk ? "addEventListener" : "removeEventListener"]?.("beforeunload", ask);
}

/**
 * Closes the editor of a component that has unmounted, and then turns the confirmation off. If changes are lost, it
 * calls `onUnsaved`, or without that causes an unhandled rejection.
 */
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
