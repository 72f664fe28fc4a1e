/**
 * The moment at which a page is hidden or unloaded. An unloading page runs microtasks, but no further task, so it gets no timer and no
 * response. A phone may end a hidden page without another event. So nothing that is to be sent may wait then (SPEC, I1490).
 */
import { nextTurn } from "#platform";

type Target = Partial<Pick<EventTarget, "addEventListener" | "removeEventListener">>;

const page = globalThis as Target & { readonly document?: Target & { readonly visibilityState?: string } };

let mayEnd = false;

/** True from the event until the next task. It is known only while {@link onPageEnd} has a listener, as that of a connected client. */
export function isPageEnding(): boolean {
  return mayEnd;
}

/** Calls `listener` each time the page is hidden or unloaded, until the returned function is called. */
export function onPageEnd(listener: () => void): () => void {
  const { document } = page;
  if (document === undefined) return () => {};
  const hidden = ({ type }: { readonly type: string }): void => {
    if (type !== "pagehide" && document.visibilityState !== "hidden") return;
    if (!mayEnd) nextTurn(() => (mayEnd = false));
    mayEnd = true;
    listener();
  };
  document.addEventListener?.("visibilitychange", hidden);
  page.addEventListener?.("pagehide", hidden);
  return () => {
    document.removeEventListener?.("visibilitychange", hidden);
    page.removeEventListener?.("pagehide", hidden);
  };
}

/** For a request that a write can do without. Gives undefined if the page may end before the response. */
export function unlessPageEnds<T>(ask: () => Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    if (mayEnd) return resolve(undefined);
    const asked = ask();
    void asked.then(resolve, reject).finally(onPageEnd(() => resolve(undefined)));
  });
}
