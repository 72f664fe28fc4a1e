/**
 * Makes the browser ask for confirmation before the user leaves a page with changes that would be lost. Saving while
 * the page unloads is not enough: that request can fail, and Chromium drops it if it is larger than about 100 kB
 * (I1494).
 */

/**
 * Returns a function that sets whether the browser asks the user for confirmation before leaving the page, which
 * protects unsaved changes. The `beforeunload` listener exists only while that is on, because some browsers keep a page
 * with such a listener out of their back/forward cache.
 */
export function pageGuard(): (isAtRisk: boolean) => void {
  // Do nothing outside a web page. Deno has a `beforeunload` event too, and canceling it would keep the process from
  // exiting.
  if (!("document" in globalThis)) return () => {};
  const page = globalThis as Partial<EventTarget>;
  const ask = (event: Event): void => event.preventDefault();
  return (isAtRisk) => page[isAtRisk ? "addEventListener" : "removeEventListener"]?.("beforeunload", ask);
}
