/**
 * Detects the moment at which a web page is hidden or unloaded. An unloading page still runs microtasks, but no further
 * task, so it gets no timer and no response. A phone may also end a hidden page without another event. So at that
 * moment, pending writes must be sent without waiting for anything (I1490).
 */
import { nextTurn } from "#platform";

type Target = Partial<Pick<EventTarget, "addEventListener" | "removeEventListener">>;

const page = globalThis as Target & { readonly document?: Target & { readonly visibilityState?: string } };

let mayEnd = false;

/**
 * Whether the web page has just been hidden or is being unloaded, so that writes must be sent without waiting for a
 * timer or a response. It is true from that event until the event loop's next task. It only works while some listener
 * is registered with {@link onPageEnd}, which every client that connects to URLs does.
 */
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

/**
 * Runs `ask`, an optional step before a write, such as a fresh read. A web page that is being hidden or unloaded may
 * never get to finish that step, so this then resolves with undefined at once, and the write can still be sent. If the
 * page is already in that state, `ask` is not called at all.
 */
export function unlessPageEnds<T>(ask: () => Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    if (mayEnd) return resolve(undefined);
    const asked = ask();
    void asked.then(resolve, reject).finally(onPageEnd(() => resolve(undefined)));
  });
}
