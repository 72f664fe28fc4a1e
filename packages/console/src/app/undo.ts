/**
 * The last action that can be undone. The foot of the page offers this until it is used or a newer action replaces it.
 */
import { signal } from "@preact/signals";

export interface Undoable {
  /** What was done, as a sentence: "Saved carts/alice." */
  readonly done: string;
  /**
   * Undoes the action. Rejects with an error that says why this is impossible. Undefined if the action cannot be
   * undone. If only a part could be undone, it returns a sentence that says so.
   */
  readonly undo?: (() => Promise<string | void>) | undefined;
}

export interface Notice extends Undoable {
  readonly atMs: number;
  readonly state: "done" | "undoing" | "undone" | "failed";
  readonly why?: string;
}

export const notice = signal<Notice | undefined>(undefined);

/** Shows at the foot of the page what was done, with a button that undoes it. */
export function tell(undoable: Undoable): void {
  notice.value = { ...undoable, atMs: Date.now(), state: "done" };
}

export async function undoLast(): Promise<void> {
  const last = notice.value;
  if (last?.undo === undefined || last.state === "undoing" || last.state === "undone") return;
  notice.value = { ...last, state: "undoing" };
  try {
    const done = (await last.undo()) ?? last.done;
    notice.value = { ...last, done, state: "undone" };
  } catch (error) {
    notice.value = { ...last, state: "failed", why: (error as Error).message.replace(/^Can't undo: /, "") };
  }
}
