/**
 * The last action that can be undone. The foot of the page offers this until it is used or a newer action replaces it.
 * The node keeps decisions about keys, so the offer to undo one outlasts a reload of the page.
 */
import { computed, effect, signal } from "@preact/signals";
import { undoDecision, type DecisionName } from "../data/decisions.js";
import { count } from "../parts/text.js";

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
  readonly decision?: DecisionName;
}

const STORED = "kvorum-last-decision";
/** The only reason for which a decision that was just made can't be undone. */
const CONCURRENT = "It can't be undone, because it was concurrent with another write, which was kept.";

export const notice = signal<Notice | undefined>(storedNotice());

const unanswered = signal(0);
/** Nothing can be undone while an action or an undo waits for the node: the person would mean that one. */
export const isUndoPaused = computed(() => unanswered.value > 0 || notice.value?.state === "undoing");

effect(() => {
  const last = notice.value;
  if (last?.decision === undefined || last.state !== "done") sessionStorage.removeItem(STORED);
  else sessionStorage.setItem(STORED, JSON.stringify(last));
});

function storedNotice(): Notice | undefined {
  const last = JSON.parse(sessionStorage.getItem(STORED) ?? "null") as Required<Notice> | null;
  return last === null ? undefined : noticeOf(last.done, last.decision, last.atMs);
}

function noticeOf(done: string, { id, bucket, key, sort }: DecisionName, atMs: number): Notice {
  const decision = { id, bucket, key, sort };
  const undo = async (): Promise<string | undefined> => {
    const left = await undoDecision(decision);
    return left === 0 ? undefined : `the rule, except for ${count(left, "key")} that changed since.`;
  };
  return { done, decision, undo, atMs, state: "done" };
}

/** Runs an action that ends with {@link tell} or {@link tellDecided}. If it fails, the action before can be undone again. */
export async function pausingUndo<T>(action: () => Promise<T>): Promise<T> {
  unanswered.value++;
  try {
    return await action();
  } finally {
    unanswered.value--;
  }
}

/** Shows at the foot of the page what was done, with a button that undoes it. */
export function tell(undoable: Undoable): void {
  notice.value = { ...undoable, atMs: Date.now(), state: "done" };
}

/** As {@link tell}, for a decision that the node has recorded. */
export function tellDecided(done: string, decision: DecisionName & { readonly undoable?: boolean }): void {
  if (decision.undoable === false) tell({ done: `${done} ${CONCURRENT}` });
  else notice.value = noticeOf(done, decision, Date.now());
}

export async function undoLast(): Promise<void> {
  const last = notice.value;
  if (last?.undo === undefined || isUndoPaused.value || last.state === "undone") return;
  notice.value = { ...last, state: "undoing" };
  try {
    const done = (await last.undo()) ?? last.done;
    notice.value = { ...last, done, state: "undone" };
  } catch (error) {
    notice.value = { ...last, state: "failed", why: (error as Error).message.replace(/^Can't undo: /, "") };
  }
}
