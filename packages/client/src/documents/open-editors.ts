/** The editors that have not ended, so that they can save when their page is hidden or their client is closed. */

export interface OpenEditor {
  /** Aborted when the editor's client is closed. */
  readonly client: AbortSignal;
  readonly isUnsaved: () => boolean;
  readonly saveNow: () => void;
  /** Closes the editor. It rejects when one more attempt to save has failed. */
  readonly end: () => Promise<void>;
}

interface Page {
  readonly document?: Partial<EventTarget> & { readonly visibilityState?: string };
}

const open = new Set<OpenEditor>();

/** A phone may end a hidden page without a further event. */
function saveIfHidden({ type }: { readonly type: string }): void {
  if (type !== "pagehide" && (globalThis as Page).document?.visibilityState !== "hidden") return;
  for (const editor of open) editor.saveNow();
}

function listen(how: "addEventListener" | "removeEventListener"): void {
  const page = globalThis as Page & Partial<EventTarget>;
  if (page.document === undefined) return;
  page.document[how]?.("visibilitychange", saveIfHidden);
  page[how]?.("pagehide", saveIfHidden);
}

/** The returned function removes the editor again. */
export function noteOpen(editor: OpenEditor): () => void {
  if (open.size === 0) listen("addEventListener");
  open.add(editor);
  return () => {
    if (open.delete(editor) && open.size === 0) listen("removeEventListener");
  };
}

/** Closes the editors of a client, and then calls `close`: at once if all is saved. It rejects if changes could not be saved. */
export async function closeWithEditors(client: AbortSignal, close: () => Promise<void>): Promise<void> {
  const own = [...open].filter((each) => each.client === client);
  const mustWait = own.some((each) => each.isUnsaved());
  const ending = Promise.allSettled(own.map((each) => each.end()));
  const ends = mustWait ? await ending : [];
  await close();
  for (const end of ends) if (end.status === "rejected") throw end.reason;
}
