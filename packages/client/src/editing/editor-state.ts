/**
 * The state of an editor, and the events that change it (decision 92). This file is pure: editor-driver.ts runs it.
 *
 * The user sees `value`, which is an edit of a stored state, the *base*. The unsaved changes are the difference between
 * the two. Three parts of the state change independently. `footing` says whether the editor has a base yet, `life` how
 * far it is from being closed, and `write` what it may have sent to the cluster without getting a response:
 *
 *     footing   loading ──→ based          starting ──→ based or loading        (the item of a list)
 *     life      open ──→ closing ──→ last-try ──→ ended              (any of these may be skipped)
 *     write     none ⇄ saving     none ⇄ deleting     in-doubt ──→ none, saving or deleting
 *               any of these ──→ asking ──→ none
 */
import type { KvorumError } from "../base/errors.js";
import type { Age } from "../base/waits/time.js";
import type { Base, Save } from "./editor-bases.js";

/**
 * A save that the cluster may or may not have stored. Each attempt sends the same value with the same idempotency key.
 */
export interface Pending {
  readonly save: Save;
  readonly idempotencyKey: string;
  /**
   * How many of the user's changes (calls of `set` or `remove`, counted from the first) are saved once this save has
   * succeeded.
   */
  readonly changes: number;
  /**
   * The time since the first attempt of this save began. Up to `REPEAT_MAX_MS`, the cluster still remembers the
   * idempotency key, so the save can simply be sent again. After that, the editor first reads the document, and
   * restarts this time if a retry is still safe.
   */
  readonly age: Age;
  /**
   * Set if this save was sent before the previous save had its response, because the page was about to unload. It is
   * the idempotency key of that previous save, whose value this one edits.
   */
  readonly follows?: string;
}

export type Footing =
  | { readonly name: "loading" }
  /**
   * This editor was created by a list editor (the editor of a whole collection) for one of its items, and is still
   * decoding the stored state that it starts from. It already accepts changes, because the list editor has told it
   * which state that is.
   */
  | { readonly name: "starting" }
  | { readonly name: "based"; readonly base: Base };

export type Life =
  | { readonly name: "open" }
  /** The program has closed the editor, which still saves the remaining unsaved changes. */
  | { readonly name: "closing" }
  /** The client is closing. The editor makes one more attempt to save, and does not wait for an outage to end. */
  | { readonly name: "last-try" }
  | { readonly name: "ended"; readonly wasClosed: boolean };

/** The editor's save or delete that may have been sent to the cluster and has had no response yet, if there is one. */
export type Sent =
  | { readonly name: "none" }
  /**
   * `pending` is the oldest save without a response. The saves in `ahead` were sent without waiting for that response,
   * because the page was about to unload. Each of them is an edit of the save before it.
   */
  | { readonly name: "saving"; readonly pending: Pending; readonly ahead: readonly Pending[] }
  /** The document is being deleted. Once that has succeeded, the user's first `changes` changes count as saved. */
  | { readonly name: "deleting"; readonly changes: number };

/**
 * The editor's changes were restored from an entry of the offline store that may be out of date, because a later write
 * to that store had failed. `sent` is the write that the entry mentions. Any of the other changes may have been sent
 * too, with an idempotency key that is lost.
 */
interface InDoubt {
  readonly name: "in-doubt";
  readonly sent: Sent;
}

export type Write =
  | Sent
  | InDoubt
  /**
   * Saving again could apply changes twice, bring a deleted document back, or write changes that were made for another
   * document or cluster, so nothing is saved until the program calls `saveAgain` or `discard`. `question` is the error that
   * asks for this choice, and `interrupted` is what the state of the write was before.
   */
  | { readonly name: "asking"; readonly question: KvorumError; readonly interrupted: Sent | InDoubt };

export interface EditorState<T> {
  readonly footing: Footing;
  readonly life: Life;
  readonly write: Write;
  readonly value: T | undefined;
  /** Whether the user's last unsaved change is a delete of the document. */
  readonly isRemoved: boolean;
  /** The number of an unsaved delete that a new value has followed, while that delete waits for an earlier write. */
  readonly removedBy: number | undefined;
  /**
   * `changes` counts the calls of `set` and `remove` so far, and `saved` how many of them need no saving any more,
   * because the cluster has stored them or they were dropped.
   */
  readonly changes: number;
  readonly saved: number;
  /**
   * Whether the unsaved changes may be moved onto the newest stored state although the document has been deleted since
   * they were made, or although they were made for another cluster. The next save then creates the document again, or
   * writes to this cluster. The program allows that by calling `saveAgain`, and the next write clears the flag.
   */
  readonly mayRevive: boolean;
  /**
   * How many deletes of this document are in progress in the same client. No new attempt to save begins meanwhile,
   * because a save after the delete would bring the document back.
   */
  readonly holds: number;
  /**
   * Counts how often the editor has given up waiting for the outcome of a write, for example because the save was
   * dropped or the user has discarded it. Newer stored states are not merged into the user's value during such a wait,
   * so a change of this number tells the code that merges them (`Rebaser`) to try again.
   */
  readonly releases: number;
}

export type EditorEvent<T> =
  | { readonly kind: "starting" }
  /**
   * An editor that was created for one item of a collection has decoded the stored state that it starts from. `base` is
   * undefined if that failed.
   */
  | { readonly kind: "started"; readonly base: Base | undefined }
  /**
   * Unsent changes were found in the offline store. A later event `moved` brings their value, and the stored state that
   * they start from.
   */
  | {
      readonly kind: "restored";
      readonly isRemoved: boolean;
      readonly removedBy?: number | undefined;
      readonly sent: Sent;
      readonly isInDoubt: boolean;
    }
  | { readonly kind: "changed"; readonly value: T | undefined; readonly isRemoved: boolean }
  | { readonly kind: "moved"; readonly base: Base; readonly value: T | undefined }
  | { readonly kind: "save-begun" | "sent-ahead"; readonly pending: Pending }
  | { readonly kind: "save-renewed"; readonly age: Age }
  /** The pending save has certainly had no effect, or is no longer wanted. */
  | { readonly kind: "save-dropped" }
  | { readonly kind: "delete-begun" }
  /** The cluster has stored the pending save or delete. The user's further changes start from `base`. */
  | { readonly kind: "stored"; readonly base: Base }
  /**
   * The user has created and deleted the document before anything was sent. Both changes then count as saved, without
   * any write.
   */
  | { readonly kind: "creation-dropped" }
  | { readonly kind: "doubt-cleared" }
  | { readonly kind: "asked"; readonly question: KvorumError }
  | { readonly kind: "save-again" }
  | { readonly kind: "discarded"; readonly base: Base | undefined; readonly value: T | undefined }
  | { readonly kind: "held" | "released" }
  | { readonly kind: "closed" | "client-closing" | "ended" };

/**
 * The change numbers that an editor gives to unsent changes which it restores from the offline store. An editor tracks
 * what is saved by counting its calls of `set` and `remove`, but the store does not keep that count. So the restored
 * changes count as three: `sent` is a write that may have been sent already, `removal` a delete that waits for that
 * write, and `all` the rest. Once `all` changes are saved, nothing restored is left to save.
 */
export const RESTORED = { sent: 1, removal: 2, all: 3 };

export const NONE: Sent = { name: "none" };
const LOADING: Footing = { name: "loading" };

export const FIRST_STATE: EditorState<never> = {
  footing: LOADING,
  life: { name: "open" },
  write: NONE,
  value: undefined,
  isRemoved: false,
  removedBy: undefined,
  changes: 0,
  saved: 0,
  mayRevive: false,
  holds: 0,
  releases: 0,
};

type State = EditorState<unknown>;

export function baseOf({ footing }: State): Base | undefined {
  return footing.name === "based" ? footing.base : undefined;
}

export function isUnsaved({ saved, changes }: State): boolean {
  return saved < changes;
}

export function isClosed({ life }: State): boolean {
  return life.name === "ended" ? life.wasClosed : life.name !== "open";
}

export function hasEnded({ life }: State): boolean {
  return life.name === "ended";
}

export function questionOf({ write }: State): KvorumError | undefined {
  return write.name === "asking" ? write.question : undefined;
}

/**
 * Returns which write the editor may have sent without getting a response. While the editor waits for `saveAgain` or
 * `discard` (the state `asking`), that is the write from before the wait, because it can still take effect.
 */
export function unasked({ write }: State): Sent | InDoubt {
  return write.name === "asking" ? write.interrupted : write;
}

export function sentOf(state: State): Sent {
  const write = unasked(state);
  return write.name === "in-doubt" ? write.sent : write;
}

export function pendingOf(state: State): Pending | undefined {
  const sent = sentOf(state);
  return sent.name === "saving" ? sent.pending : undefined;
}

/**
 * The newest save that may have been sent and has had no response. There can be several such saves, because a page that
 * is about to unload sends its latest changes without waiting for earlier responses. Those changes are sent as an edit
 * of this save.
 */
export function lastPendingOf(state: State): Pending | undefined {
  const sent = sentOf(state);
  return sent.name === "saving" ? (sent.ahead.at(-1) ?? sent.pending) : undefined;
}

export function transition<T>(state: EditorState<T>, event: EditorEvent<T>): EditorState<T> {
  const next = withDueDelete({ ...state, ...changeOf(state, event) });
  check(state.saved <= next.saved && next.saved <= next.changes, "saved changes stay saved, and were made");
  check(next.write.name === "none" || isUnsaved(next), "a write has unsaved changes");
  check(next.holds >= 0, "a hold is released once");
  return next;
}

/** Begins the delete that a new value has followed, once no other write is open. */
function withDueDelete<T>(state: EditorState<T>): EditorState<T> {
  const { removedBy, write, saved } = state;
  if (removedBy === undefined || (write.name !== "none" && removedBy > saved)) return state;
  const isDue = removedBy > saved && baseOf(state)?.branch.bytes !== undefined;
  return { ...state, removedBy: undefined, write: isDue ? { name: "deleting", changes: removedBy } : write };
}

function changeOf<T>(state: EditorState<T>, event: EditorEvent<T>): Partial<EditorState<T>> {
  const { footing, life, write, changes, holds } = state;
  const released = { write: NONE, releases: state.releases + 1 };
  switch (event.kind) {
    case "starting":
      return { footing: { name: "starting" } };
    case "started":
      return { footing: event.base === undefined ? LOADING : { name: "based", base: event.base } };
    case "restored": {
      const { isRemoved, removedBy, sent, isInDoubt } = event;
      check(changes === 0, "changes are restored before the user makes any");
      return { changes: RESTORED.all, isRemoved, removedBy, write: isInDoubt ? { name: "in-doubt", sent } : sent };
    }
    case "changed": {
      check(life.name === "open" && footing.name !== "loading", "only an open editor that has loaded is changed");
      // A value that follows an unsaved delete is a new document, so the delete must be stored first (I2700).
      const removedBy = state.removedBy ?? (state.isRemoved && !event.isRemoved ? changes : undefined);
      return { value: event.value, isRemoved: event.isRemoved, changes: changes + 1, removedBy };
    }
    case "moved":
      // A write without a response may or may not be part of a newer stored state. Merging the user's changes into that
      // state could therefore apply them twice. So the state that the changes start from (the base) must not move
      // during such a write.
      check(footing.name !== "based" || unasked(state).name === "none", "the base stays while a write is open");
      return { footing: { name: "based", base: event.base }, value: event.value };
    case "save-begun":
      check(write.name === "none", "one write is open at a time");
      return { write: { name: "saving", pending: event.pending, ahead: [] }, mayRevive: false };
    case "sent-ahead":
      check(write.name === "saving", "an early save follows another");
      return { write: { ...write, ahead: [...write.ahead, event.pending] } };
    case "save-renewed":
      check(write.name === "saving", "a save is renewed while it is open");
      return { write: { ...write, pending: { ...write.pending, age: event.age } } };
    case "save-dropped":
      check(write.name === "saving" || write.name === "none", "only a save is dropped");
      return released;
    case "delete-begun":
      check(write.name === "none" || write.name === "deleting", "one write is open at a time");
      return { write: write.name === "none" ? { name: "deleting", changes } : write, mayRevive: false };
    case "stored": {
      check(write.name === "saving" || write.name === "deleting", "a write is stored while it is open");
      const [pending, ...ahead] = write.name === "saving" ? write.ahead : [];
      const saved = savedUpTo(state, write.name === "saving" ? write.pending.changes : write.changes);
      return {
        ...saved,
        footing: { name: "based", base: event.base },
        write: pending ? { name: "saving", pending, ahead } : NONE,
      };
    }
    case "creation-dropped":
      check(write.name === "none", "nothing of a dropped creation was sent");
      return { ...released, ...savedUpTo(state, changes) };
    case "doubt-cleared":
      check(write.name === "in-doubt", "a doubt is cleared once");
      return { ...released, write: write.sent };
    case "asked":
      return { write: { name: "asking", question: event.question, interrupted: unasked(state) } };
    case "save-again":
      check(write.name === "asking", "only a question is answered");
      return { ...released, mayRevive: true };
    case "discarded": {
      const { base, value } = event;
      const without = footing.name === "starting" ? footing : LOADING;
      return { ...released, ...savedUpTo(state, changes), value, footing: base ? { name: "based", base } : without };
    }
    case "held":
      return { holds: holds + 1 };
    case "released":
      return { holds: holds - 1 };
    case "closed":
      return {
        life: life.name === "open" ? { name: "closing" } : life.name === "ended" ? { ...life, wasClosed: true } : life,
      };
    case "client-closing":
      return { life: life.name === "ended" ? life : { name: "last-try" } };
    case "ended":
      return { life: { name: "ended", wasClosed: isClosed(state) } };
  }
}

function savedUpTo({ changes, isRemoved }: State, saved: number): Pick<State, "saved" | "isRemoved"> {
  return { saved, isRemoved: isRemoved && saved < changes };
}

/**
 * Throws an ordinary error if `condition` is false. Core's `assert` is not used, because it would also end a node that
 * runs in the same process.
 */
function check(condition: boolean, invariant: string): asserts condition {
  if (!condition) throw new Error(`a bug in Kvorum's editor has broken this rule: ${invariant}`);
}
