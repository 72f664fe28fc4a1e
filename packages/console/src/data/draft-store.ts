/** Keeps drafts in the browser for a week, so that they outlast a visit to another page, a reload and a closed tab. */
import { signal, type ReadonlySignal } from "@preact/signals";
import { storagePrefixOf, tokenName } from "./token.js";

const KEPT_MS = 7 * 86_400_000;
/** Storing a large text takes longer than the pause between two keystrokes. */
const PAUSE_MS = 300;

export interface DraftStore<Draft> {
  /** By bucket and key. */
  readonly all: ReadonlySignal<ReadonlyMap<string, Draft>>;
  /** Undefined removes the draft. */
  readonly set: (id: string, draft: Draft | undefined) => void;
}

/** The changes that are not in the browser's storage yet, by their names there. Undefined is a removal. */
const unstored = new Map<string, unknown>();
let timer = 0;

/** `kind` begins the names under which these drafts are stored. Each token has its own. */
export function draftStore<Draft>(kind: string): DraftStore<Draft> {
  const prefix = storagePrefixOf(tokenName) + kind;
  const all = signal<ReadonlyMap<string, Draft>>(storedDrafts(prefix));
  const set = (id: string, draft: Draft | undefined): void => {
    const changed = new Map(all.peek());
    if (draft !== undefined) changed.set(id, draft);
    else if (!changed.delete(id)) return;
    all.value = changed;
    unstored.set(prefix + id, draft);
    addEventListener("beforeunload", askIfUnstored);
    clearTimeout(timer);
    timer = setTimeout(store, PAUSE_MS);
  };
  return { all, set };
}

function store(): void {
  for (const [name, draft] of unstored) {
    try {
      if (draft === undefined) localStorage.removeItem(name);
      else localStorage.setItem(name, JSON.stringify({ atMs: Date.now(), draft }));
      unstored.delete(name);
    } catch {
      // The browser has no room. The draft lasts as long as the page, which asks before it is closed.
    }
  }
  if (unstored.size === 0) removeEventListener("beforeunload", askIfUnstored);
}

addEventListener("pagehide", store);

/** It listens only while a draft is not stored, because some browsers keep a page with this listener out of their back/forward cache. */
function askIfUnstored(event: Event): void {
  store();
  if (unstored.size > 0) event.preventDefault();
}

function storedDrafts<Draft>(prefix: string): Map<string, Draft> {
  const found = new Map<string, Draft>();
  for (const name of Object.keys(localStorage).filter((each) => each.startsWith(prefix))) {
    const { atMs, draft } = JSON.parse(localStorage.getItem(name) ?? "") as { atMs: number; draft: Draft };
    if (Date.now() - atMs < KEPT_MS) found.set(name.slice(prefix.length), draft);
    else localStorage.removeItem(name);
  }
  return found;
}
