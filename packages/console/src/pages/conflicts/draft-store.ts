/** Keeps drafts in the browser for a week, so that they outlast a visit to another page, a reload and a closed tab. */
import { signal } from "@preact/signals";
import type { Draft } from "./draft.js";

const PREFIX = "kvorum-draft ";
const KEPT_MS = 7 * 86_400_000;
/** Storing a large text takes longer than the pause between two keystrokes. */
const PAUSE_MS = 300;

/** By bucket and key. */
export const drafts = signal<ReadonlyMap<string, Draft>>(storedDrafts());

const unstored = new Set<string>();
let timer = 0;

/** An empty draft removes it. */
export function setDraft(id: string, draft: Draft): void {
  const all = new Map(drafts.peek());
  if (Object.values(draft).some((each) => each !== undefined)) all.set(id, draft);
  else all.delete(id);
  drafts.value = all;
  unstored.add(id);
  addEventListener("beforeunload", askIfUnstored);
  clearTimeout(timer);
  timer = setTimeout(store, PAUSE_MS);
}

function store(): void {
  for (const id of unstored) {
    const draft = drafts.peek().get(id);
    try {
      if (draft === undefined) localStorage.removeItem(PREFIX + id);
      else localStorage.setItem(PREFIX + id, JSON.stringify({ atMs: Date.now(), draft }));
      unstored.delete(id);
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

function storedDrafts(): Map<string, Draft> {
  const found = new Map<string, Draft>();
  for (const name of Object.keys(localStorage).filter((each) => each.startsWith(PREFIX))) {
    const { atMs, draft } = JSON.parse(localStorage.getItem(name) ?? "") as { atMs: number; draft: Draft };
    if (Date.now() - atMs < KEPT_MS) found.set(name.slice(PREFIX.length), draft);
    else localStorage.removeItem(name);
  }
  return found;
}
