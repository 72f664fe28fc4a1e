/**
 * The editor of a whole collection, that is, of all documents that share a key and differ in their sort keys
 * (docs/guide/editors.md, decision 108). It has no logic of its own for saving or merging. A range query loads its
 * rows, one watch keeps them up to date, and each row that the user changes gets an {@link Editor}.
 */
import { keyProblem, sharedLimits, sortProblem } from "@kvorum/core/client";
import { markRaw } from "../base/reactivity.js";
import { pagesOf } from "../calls/lists.js";
import { refuseOtherKind } from "../calls/value-lists.js";
import { ValidationError, type KvorumError } from "../base/errors.js";
import { itemKeyOf, shownKey } from "../base/key.js";
import { Copies } from "./offline/copies.js";
import type { Device } from "./offline/device.js";
import { LocalData } from "./offline/local-data.js";
import type { Adopted } from "./offline/outbox.js";
import { keyOf } from "./offline/records.js";
import { UnreadableRecords } from "./offline/unreadable-records.js";
import type { ReadResult } from "../base/results/read-result.js";
import type { ChangePage, RangePage } from "../port/transport.js";
import { tell, type Editor, type EditorOptions } from "./editor.js";
import { missingState } from "./following.js";
import { Row, type ListItem, type RowContext } from "./list-row.js";
import type { DocumentSteps } from "../kinds/documents/steps.js";
import { Watching } from "./watching.js";

export type { ListItem };

/**
 * Saves a user's changes to a collection in the background, and merges in the changes of others. Create it with
 * `collection.editAll()`, and close it when the user leaves.
 */
export class ListEditor<T> {
  static {
    markRaw(this);
  }

  readonly #list: RowContext<T>;
  readonly #onChange: (() => void) | undefined;
  readonly #unreadable: UnreadableRecords | undefined;
  readonly #device: Device | undefined;
  readonly #stopListening: (() => void) | undefined;
  readonly #rows = new Map<string, Row<T>>();
  /** Aborting this ends the list's watch. */
  readonly #stopping = new AbortController();
  /**
   * `#sorted` (the rows by sort key) and `#items` (the result of `items`) are caches. Each is undefined when it must be
   * computed again.
   */
  #sorted: readonly Row<T>[] | undefined;
  #items: readonly ListItem<T>[] | undefined;
  #lastItems: readonly ListItem<T>[] = [];
  #isLoaded = false;
  /** Whether the whole collection must be read, as at the start, or after the watch has missed changes. */
  #isStale = true;
  #tooLarge: Error | undefined;
  #isTelling = false;
  #closed: Promise<void> | undefined;

  /** @internal @throws ValidationError for an invalid key. */
  constructor(steps: DocumentSteps<T>, key: string, { onChange, delay }: EditorOptions) {
    const problem = keyProblem(key, true);
    if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
    const local = LocalData.of(steps.transport);
    const changed = (): void => this.#changed();
    this.#onChange = onChange;
    this.#device = local?.device;
    this.#stopListening = local?.device.onClosure(changed);
    this.#unreadable = local && new UnreadableRecords(local.outbox, changed);
    this.#list = {
      steps,
      key,
      delay,
      changed,
      watching: new Watching(steps as DocumentSteps<unknown>, key, changed),
      copies: local && new Copies(local.device, steps.name, key, changed),
      missing: () => missingState(steps, this.#rows.values().next().value?.following.newest?.settings),
    };
    void this.#run();
  }

  /**
   * The documents in the order of their sort keys, with this user's changes. A document that cannot be read sets
   * `error`. It is left out, unless this user has edited it, in which case it keeps the value that it had.
   */
  get items(): readonly ListItem<T>[] {
    if (this.#items !== undefined) return this.#items;
    this.#sorted ??= [...this.#rows.values()].sort((a, b) => compareSorts(a.sort, b.sort));
    const items = this.#device?.closure ? [] : this.#sorted.flatMap(({ item }) => item ?? []);
    const last = this.#lastItems;
    const isSame = items.length === last.length && items.every((item, at) => item === last[at]);
    return (this.#items = this.#lastItems = isSame ? last : items);
  }

  get status(): "loading" | "unsaved" | "saved" {
    if (!this.#isLoaded) return "loading";
    return this.#editors.some(({ status }) => status === "unsaved") ? "unsaved" : "saved";
  }

  /**
   * Whether every change is stored in the cluster, or with the option `offline` on this device, so that a reload loses
   * nothing.
   */
  get isKept(): boolean {
    return this.#editors.every(({ isKept }) => isKept);
  }

  /**
   * The editor's most important error. In descending order, those are: `too-large`, for a collection that exceeds this
   * editor's limits; an item's `outcome-unknown`, `condition-failed` or `storage-failed`; other errors of the offline
   * store; the error of reading the collection; and any other error of an item.
   */
  get error(): (Error & { readonly code?: KvorumError["code"] }) | undefined {
    if (this.#device?.closure !== undefined) return this.#device.closure;
    const { copies, watching } = this.#list;
    const ofItems = [...this.#rows.values()].flatMap(({ error }) => error ?? []) as KvorumError[];
    const urgent = ofItems.find(({ code }) => ["outcome-unknown", "condition-failed", "storage-failed"].includes(code));
    return this.#tooLarge ?? urgent ?? this.#unreadable?.error ?? copies?.error ?? watching.error ?? ofItems[0];
  }

  /**
   * Creates or replaces the item with the sort key `sort` at once, and saves it after collecting changes for the time
   * in the option `delay`. An item that the list does not show is saved as a new document. If the cluster does have a
   * value for it, the two count as concurrent writes.
   * @throws ValidationError if `sort` is invalid, if `value` is undefined, if the editor is closed or would exceed its
   * limit on the collection's size, or if the stored item cannot be read.
   */
  set(sort: string, value: T): void {
    if (value === undefined)
      throw new ValidationError("bad-value", "set takes a value; to remove an item, call delete");
    this.#editorOf(sort).set(value);
    this.#changed(true);
  }

  /**
   * Deletes an item as the list shows it. A concurrent change by another user survives, in conflict with the delete.
   * @throws ValidationError in the same cases as `set`, and for an item that is not known yet while the editor is
   * loading.
   */
  delete(sort: string): void {
    if (!this.#isLoaded && !this.#rows.has(sort))
      throw new ValidationError("bad-parameter", "the editor is still loading");
    this.#editorOf(sort).remove();
    this.#changed(true);
  }

  /**
   * Saves at once, and resolves when all changes so far are stored in the cluster, or were discarded. After a temporary
   * error, such as an outage, it keeps waiting, unless the client is closed. If an item fails with any other error, it
   * rejects with that error once each of the other items has been saved or has failed.
   */
  flush(): Promise<void> {
    return allSettled(this.#editors.map((editor) => editor.flush()));
  }

  /**
   * Call it after an item's error `outcome-unknown` or `condition-failed`,
   * to save the item's changes as a new write. If the earlier save was
   * stored after all, they may be applied twice.
   */
  saveAgain(sort: string): void {
    this.#rows.get(sort)?.editor?.saveAgain();
    this.#changed(true);
  }

  /**
   * Drops the unsaved changes of an item, or without `sort` those of all items. That includes changes on the device
   * that cannot be read.
   */
  discard(sort?: string): void {
    this.#unreadable?.discard(sort === undefined ? "" : this.#unsentKeysOf(sort));
    for (const row of sort === undefined ? this.#rows.values() : [this.#rows.get(sort)]) {
      if (row === undefined) continue;
      row.unreadable = undefined;
      row.editor?.discard();
    }
    this.#changed(true);
  }

  /** Stops watching the collection, and closes the editors of the items as `Editor.close` does. */
  close(): Promise<void> {
    this.#stopping.abort();
    this.#stopListening?.();
    this.#list.copies?.close();
    return (this.#closed ??= allSettled(this.#editors.map((editor) => editor.close())));
  }

  get #editors(): Editor<T>[] {
    return [...this.#rows.values()].flatMap(({ editor }) => editor ?? []);
  }

  #editorOf(sort: string): Editor<T> {
    const problem =
      this.#closed || this.#list.steps.transport.closed.aborted ? "the editor is closed" : sortProblem(sort);
    if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
    const isFull =
      this.#rows.size >= sharedLimits.listEditorItemsMax && this.items.length >= sharedLimits.listEditorItemsMax;
    if (this.#tooLarge !== undefined || (isFull && this.#rows.get(sort)?.item === undefined)) throw this.#sizeError();
    return this.#rowOf(sort).edit();
  }

  #rowOf(sort: string): Row<T> {
    let row = this.#rows.get(sort);
    if (row === undefined) {
      this.#rows.set(sort, (row = new Row(this.#list, sort)));
      this.#sorted = undefined;
    }
    return row;
  }

  #unsentKeysOf(sort: string): string {
    return keyOf("unsent", this.#list.steps.name, this.#list.key, sort);
  }

  async #run(): Promise<void> {
    const { copies, watching } = this.#list;
    // Wait before the first request, so that a list that is closed at once sends nothing. React's StrictMode opens and
    // closes editors in that way, to test a component's cleanup.
    await Promise.resolve();
    if (copies !== undefined && this.#closed === undefined) await this.#openLocal(copies);
    await watching.run(this.#stopping.signal, (page) => this.#take(page));
  }

  async #openLocal(copies: Copies): Promise<void> {
    const { steps, key } = this.#list;
    const unreadable = this.#unreadable as UnreadableRecords;
    const local = await copies.load();
    const opening: Promise<void>[] = [];
    await unreadable.take([steps.name, key], (records) => {
      for (const { sort, read } of local.copies) this.#rowOf(sort).following.restore(read);
      for (const owned of this.#closed === undefined ? records : []) {
        const row = this.#rowOf(itemKeyOf((owned.waiting as Adopted).key).sort ?? "");
        // A row's editor takes only one entry of unsent changes from the offline store. If another tab has left a
        // second entry for the same item, that one is sent by a separate editor that the program never sees.
        if (row.editor === undefined) opening.push(row.attach(owned).opened);
      }
    });
    if (unreadable.error !== undefined)
      for (const row of this.#rows.values()) row.unreadable = unreadable.errorAt(this.#unsentKeysOf(row.sort));
    await Promise.all([...opening, this.#decoded()]);
    this.#isLoaded = local.isComplete;
    this.#changed();
  }

  async #take({ isReset, changes }: ChangePage): Promise<void> {
    const { signal } = this.#stopping;
    this.#isStale ||= isReset;
    for (const { sort = "", read } of changes) this.#offer(sort, read, false);
    if (this.#isStale) await this.#readAll();
    else if (changes.length > 0) this.#checkSize([...this.#rows.values()].map(({ following }) => following.newest));
    // Read each item whose state is still uncertain (`isStale`). That is so if the state that has arrived for it may
    // come from a replica that is behind. It is also so if the range query did not return an item that the user has
    // edited, which may mean either that it was deleted or that it is not saved yet.
    const unclear = [...this.#rows.values()].filter(({ following }) => following.isStale && !signal.aborted);
    await Promise.all(unclear.map(({ following }) => following.read({ signal })));
  }

  #offer(sort: string, read: ReadResult, isLatest: boolean): void {
    if (read.siblings.length > 0) refuseOtherKind(false, read);
    const { following } = this.#rowOf(sort);
    following.isStale = false;
    following.offer(read, isLatest);
  }

  async #readAll(): Promise<void> {
    const { steps, key, copies } = this.#list;
    const { r, timeout } = steps.options;
    const before = new Map([...this.#rows].map(([sort, row]) => [sort, row.following.newest]));
    const found = new Map<string, ReadResult>();
    const options = { timeout, signal: this.#stopping.signal };
    const pages = pagesOf<RangePage["items"][number]>(shownKey(steps.name, key), options, async (page, each) => {
      const { items, cursor } = await steps.transport.range(steps.name, key, { r, ...page }, each);
      return [items, cursor];
    });
    for await (const items of pages) {
      for (const { sort, read } of items) found.set(sort, read);
      this.#checkSize([...found.values()]);
    }
    for (const [sort, read] of found)
      this.#offer(sort, read, before.get(sort) === this.#rows.get(sort)?.following.newest);
    for (const [sort, row] of this.#rows) {
      if (found.has(sort)) continue;
      if (row.editor !== undefined || row.unreadable !== undefined) row.following.isStale = true;
      else this.#drop(row);
    }
    this.#isStale = false;
    copies?.complete();
    await this.#decoded();
    this.#isLoaded = true;
    this.#changed();
  }

  #drop({ sort }: Row<T>): void {
    this.#rows.delete(sort);
    this.#sorted = undefined;
    this.#list.copies?.keep(sort, undefined);
  }

  async #decoded(): Promise<void> {
    await Promise.all([...this.#rows.values()].flatMap(({ ready }) => ready ?? []));
  }

  /**
   * If the collection exceeds the number of items or bytes that a list editor may hold in memory, this stops the watch
   * and throws. Unsaved changes are still sent.
   */
  #checkSize(reads: readonly (ReadResult | undefined)[]): void {
    const present = reads.filter((read): read is ReadResult => read !== undefined && read.siblings.length > 0);
    const bytes = present.reduce((sum, { body }) => sum + body.length, 0);
    if (present.length <= sharedLimits.listEditorItemsMax && bytes <= sharedLimits.listEditorBytesMax) return;
    this.#tooLarge = this.#sizeError();
    this.#stopping.abort();
    this.#changed();
    throw this.#tooLarge;
  }

  #sizeError(): Error {
    const { listEditorItemsMax: items, listEditorBytesMax: bytes } = sharedLimits;
    const limit = `editAll holds at most ${items} items and ${bytes / 2 ** 20} MiB: use range, or divide the collection`;
    return new ValidationError("too-large", `${shownKey(this.#list.steps.name, this.#list.key)}: ${limit}`);
  }

  /**
   * Drops the cached `items`, and calls the program's `onChange` unless the editor is closed. For a change by the user
   * (`isOwn`) it does so at once. Otherwise it waits for a microtask, so that changes of many rows cause one call.
   */
  #changed(isOwn = false): void {
    this.#items = undefined;
    if (this.#closed !== undefined) return;
    if (isOwn) {
      this.#isTelling = false;
      return tell(this.#onChange);
    }
    if (this.#isTelling) return;
    this.#isTelling = true;
    queueMicrotask(() => this.#isTelling && this.#changed(true));
  }
}

async function allSettled(promises: readonly Promise<void>[]): Promise<void> {
  for (const end of await Promise.allSettled(promises)) if (end.status === "rejected") throw end.reason;
}

/**
 * Compares sort keys by their UTF-8 bytes, which is the order of their code points. `<` would compare UTF-16 code
 * units, and so misplace surrogate pairs.
 */
function compareSorts(a: string, b: string): number {
  let at = 0;
  while (at < a.length && a[at] === b[at]) at++;
  return (a.codePointAt(at) ?? -1) - (b.codePointAt(at) ?? -1);
}
