/**
 * The editor of one document, which saves a user's changes in the background (docs/guide/editors.md, decision 92). This
 * is its public face. editor-state.ts has its states, and editor-driver.ts runs them. The editor of a whole collection
 * (`ListEditor`) has an `Editor` for each item that the user changes.
 */
import { msOf, type Duration } from "../base/durations.js";
import type { KvorumError } from "../base/errors.js";
import { itemKeyOf, type Key } from "../base/key.js";
import { markRaw } from "../base/reactivity.js";
import type { DocumentSteps } from "../kinds/documents/steps.js";
import type { Document } from "../options/documents.js";
import { EditorDriver, type Attachment } from "./editor-driver.js";
import { Following } from "./following.js";
import { Copies } from "./offline/copies.js";
import { LocalData } from "./offline/local-data.js";
import type { Adopted, Owned } from "./offline/outbox.js";

export interface EditorOptions {
  /**
   * Called when a property of the editor may have changed. Render a new `value` before the user's next input. Otherwise
   * that input is based on the old value, and undoes what others have changed in the new one.
   */
  readonly onChange?: (() => void) | undefined;
  /** How long changes are collected before they are saved (default 300 ms). */
  readonly delay?: Duration | undefined;
}

const DELAY_MS = 300;

/**
 * Saves a user's changes to a document in the background, and merges in the changes of others. Create it with
 * `documents.edit(key)`, and close it when the user leaves.
 */
export class Editor<T> {
  static {
    markRaw(this);
  }

  readonly #driver: EditorDriver<T>;

  /** @internal */
  constructor(steps: DocumentSteps<T>, key: Key, { delay, onChange }: EditorOptions, attachment?: Attachment<T>) {
    this.#driver = new EditorDriver(steps, key, msOf(delay ?? DELAY_MS, "delay"), () => tell(onChange), attachment);
  }

  /**
   * @internal Sends unsent changes from the offline store (`owned`) that no open editor has taken over. It creates an
   * editor for them and closes that editor at once, so that the editor ends as soon as they are saved.
   */
  static deliver<T>(steps: DocumentSteps<T>, owned: Owned): void {
    const { key } = owned.waiting as Adopted;
    const { device } = LocalData.of(steps.transport) as LocalData;
    const { key: name, sort = "" } = itemKeyOf(key);
    const copies = new Copies(device, steps.name, name, () => {});
    copies.close();
    const following = new Following(steps as DocumentSteps<unknown>, key, (read) => copies.keep(sort, read));
    new Editor(steps, key, {}, { following, copies, from: owned }).close().catch(() => {});
  }

  /**
   * @internal Resolves when the editor has loaded its starting state, from the offline store on the device or from the
   * editor of its whole collection. It does not wait for the cluster.
   */
  get opened(): Promise<void> {
    return this.#driver.opened;
  }

  /**
   * The value to show: the document with this editor's changes. For a missing document it is the bucket's option
   * `initial`. Undefined while loading, and for a missing document without that option.
   */
  get value(): T | undefined {
    const { state, device } = this.#driver.draft;
    return device?.closure ? undefined : state.value;
  }

  /**
   * The newest stored state of the document that could be decoded, without this editor's unsaved changes. To resolve
   * its conflicts (`questions`), call the bucket's `decide` with this document's `context`.
   */
  get stored(): Document<T> | undefined {
    const { latest, device } = this.#driver.draft;
    return device?.closure ? undefined : latest?.stored;
  }

  get status(): "loading" | "unsaved" | "saved" {
    const { state, isUnsaved } = this.#driver.draft;
    return state.footing.name === "loading" ? "loading" : isUnsaved ? "unsaved" : "saved";
  }

  /**
   * Whether every change is stored in the cluster, or with the option `offline` on this device, so that a reload loses
   * nothing.
   */
  get isKept(): boolean {
    return this.#driver.draft.isKept;
  }

  /** @internal Whether the document is missing as this user sees it, that is, with their unsaved changes applied. */
  get isMissing(): boolean {
    const { state, base, isUnsaved } = this.#driver.draft;
    return isUnsaved ? state.isRemoved : base?.branch.bytes === undefined;
  }

  /**
   * Why saving or reading fails. The editor retries by itself, except that an invalid value is retried only when you
   * ask for another save, as by `set` or `flush`. Two codes need a decision by your program, and saving then stops
   * until you call `saveAgain` or `discard`: `outcome-unknown`, and `condition-failed`, which says that the document was
   * deleted or has expired, and that another one has its key.
   */
  get error(): (Error & { readonly code?: KvorumError["code"] }) | undefined {
    return this.#driver.error;
  }

  /**
   * Replaces `value` at once, and saves it in the background, after collecting changes for the time in the option
   * `delay`.
   * @throws ValidationError while the editor is loading, or if it is closed.
   */
  set(value: T): void {
    this.#driver.change(value, false);
  }

  /**
   * @internal Deletes the document in the background, as `set` saves a value. Only the versions that the user has seen
   * are deleted, so a concurrent change by someone else stays. A list editor calls it to delete an item.
   */
  remove(): void {
    this.#driver.change(undefined, true);
  }

  /**
   * Saves at once, and resolves when all changes so far are stored in the cluster, or were discarded. After a temporary
   * error, such as an outage, it keeps waiting, unless the client is closed. If a save fails with any other error, it
   * rejects with that error.
   */
  flush(): Promise<void> {
    return this.#driver.flush();
  }

  /**
   * Call it after the error `outcome-unknown`, to save all unsaved changes as a new write. If the earlier save was
   * stored after all, its changes may be applied twice. If the error was that the document has been deleted, this
   * creates it again. After `condition-failed`, it applies the changes to the document that has the key now.
   */
  saveAgain(): void {
    this.#driver.saveAgain();
  }

  /**
   * Drops all unsaved changes, and continues from the stored document. A save that was already sent may still take
   * effect.
   */
  discard(): void {
    this.#driver.discard();
  }

  /**
   * Stops watching the document, and saves the remaining changes as `flush` does. You cannot use the editor afterwards,
   * even if this rejects. With the option `offline`, it does not wait for an outage to end once the changes are stored
   * on the device: the client sends them later.
   */
  close(): Promise<void> {
    return this.#driver.close();
  }
}

export function tell(onChange: EditorOptions["onChange"]): void {
  try {
    onChange?.();
  } catch (error) {
    // Throw the callback's error outside the editor's loop, so that the program sees it and saving continues.
    queueMicrotask(() => {
      throw error;
    });
  }
}
