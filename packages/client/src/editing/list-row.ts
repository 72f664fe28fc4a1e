/**
 * A row is one document in a list editor, which edits a whole collection. Until the user changes that document, the row
 * only decodes its newest stored state. From then on, or if the offline store has unsent changes to it, the row has an
 * `Editor`.
 */
import { errorAt } from "../base/error-at.js";
import { copyWithOrigins } from "../values/codecs/edits/origins.js";
import { shownKey, type ItemKey } from "../base/key.js";
import { isOutlasted } from "../base/retryable.js";
import { ClosedError } from "../base/errors.js";
import type { Copies } from "./offline/copies.js";
import type { Owned } from "./offline/outbox.js";
import type { ReadResult } from "../base/results/read-result.js";
import { Editor, type EditorOptions } from "./editor.js";
import { Following } from "./following.js";
import type { Document } from "../options/documents.js";
import type { DocumentSteps } from "../kinds/documents/steps.js";
import type { Watching } from "./watching.js";

/**
 * One document of a list editor. An item that has not changed stays the same object, so you can compare items by
 * identity.
 */
export interface ListItem<T> extends Pick<Editor<T>, "error" | "stored"> {
  readonly sort: string;
  /** The document with this user's changes. */
  readonly value: T;
  readonly status: "unsaved" | "saved";
}

/** What the editor of a collection passes to each of its rows, of which it has one for each document. */
export interface RowContext<T> {
  readonly steps: DocumentSteps<T>;
  readonly key: string;
  readonly delay: EditorOptions["delay"];
  readonly watching: Watching;
  readonly copies: Copies | undefined;
  /** Tells the list editor that a row may have changed. */
  readonly changed: () => void;
  /** Returns what a read of a missing key would return. The editor of an item that the user adds starts from that. */
  readonly missing: () => ReadResult;
}

/**
 * A stored state of one item (`read`), with its decoded value or the error of decoding it. A row keeps this to show the
 * item until it has an editor.
 */
interface Decoded<T> {
  readonly read: ReadResult;
  readonly stored?: Document<T> | undefined;
  readonly value?: T | undefined;
  readonly error?: Error | undefined;
}

export class Row<T> {
  readonly following: Following;
  editor: Editor<T> | undefined;
  /** Resolves when the row has decoded the newest known state of its document. */
  ready: Promise<void> | undefined;
  /** Set if the offline store has unsent changes to this item that cannot be read. It says why. */
  unreadable: Error | undefined;
  readonly #key: ItemKey;
  #decoded: Decoded<T> | undefined;
  #item: ListItem<T> | undefined;

  constructor(
    private readonly list: RowContext<T>,
    readonly sort: string,
  ) {
    this.#key = { key: list.key, sort };
    const keep = (read: ReadResult): void => list.copies?.keep(sort, read.siblings.length > 0 ? read : undefined);
    this.following = new Following(list.steps as DocumentSteps<unknown>, this.#key, keep, list.watching);
    this.following.changed = () => void (this.ready = this.#decode());
  }

  get error(): Error | undefined {
    return this.unreadable ?? (this.editor ? this.editor.error : this.#decoded?.error);
  }

  /**
   * The item as the list shows it. Undefined if the document is missing, or if no value of it could be decoded. Also
   * undefined if the user has deleted it, unless that delete is stuck on an error that waiting will not fix.
   */
  get item(): ListItem<T> | undefined {
    const { editor, error, sort } = this;
    const stored = editor?.stored ?? this.#decoded?.stored;
    const status = editor?.status === "unsaved" ? "unsaved" : "saved";
    // If the delete of an item fails with an error that waiting will not fix, the item is shown again, so that the user
    // sees the error and can discard the delete.
    const isRefused =
      status === "unsaved" && error !== undefined && !(error instanceof ClosedError) && !isOutlasted(error, true);
    const value = editor?.isMissing ? (isRefused ? stored?.value : undefined) : (editor ?? this.#decoded)?.value;
    if (value === undefined) return undefined;
    const last = this.#item;
    const isSame = last?.value === value && last.status === status && last.error === error && last.stored === stored;
    return isSame ? last : (this.#item = { sort, value, status, error, stored });
  }

  /**
   * Returns the row's editor. If it has none, it creates one that starts from the value which the list shows.
   * @throws the error of decoding the item's stored value, if that has failed and the row has no editor yet.
   */
  edit(): Editor<T> {
    const { error, read = this.list.missing(), stored } = this.#decoded ?? {};
    if (this.editor === undefined && error !== undefined) throw error;
    return this.editor ?? this.attach({ read, value: stored?.value });
  }

  attach(from: Owned | { readonly read: ReadResult; readonly value: T | undefined }): Editor<T> {
    const { steps, delay, copies, changed: onChange } = this.list;
    this.editor = new Editor(steps, this.#key, { delay, onChange }, { following: this.following, copies, from });
    void this.editor.opened.then(() => (this.#decoded = undefined));
    return this.editor;
  }

  async #decode(): Promise<void> {
    const { steps, changed } = this.list;
    const read = this.following.newest as ReadResult;
    let decoded: Decoded<T>;
    try {
      const stored = await steps.foundOf(read, steps.deadline({}));
      decoded = { read, stored, value: copyWithOrigins(stored?.value) };
    } catch (error) {
      decoded = { read, error: errorAt(shownKey(steps.name, this.#key), error) as Error };
    }
    if (read !== this.following.newest || this.editor !== undefined) return;
    this.#decoded = decoded;
    changed();
  }
}
