/** The type of a collection of documents: those of one key in an ordered bucket. calls/items.ts implements it. */
import type { WithCursor } from "../calls/cursors.js";
import type { Duration } from "../base/durations.js";
import type { Written } from "../calls/found.js";
import type { ItemChanges, OfItem } from "../calls/items.js";
import type { BatchOperation, BatchOutcomes, Entry, GetOutcome, PutOutcome } from "../calls/many.js";
import type { BatchOptions, PutOptions, RangeOptions, ReadOptions, DeleteOptions } from "../options/buckets.js";
import type { MergePatch, Operations } from "../kinds/plain/patch.js";
import type { Listing, Sorted } from "../calls/value-lists.js";
import type { ItemKey } from "../base/key.js";
import type { SortRange } from "../queries/options.js";
import type { QueryCalls } from "../queries/queries.js";
import type { Answers } from "../base/results/question.js";
import type { Editor, EditorOptions } from "../editing/editor.js";
import type { ListEditor } from "../editing/list-editor.js";
import type {
  BaseOption,
  DecideOptions,
  Document,
  DocumentUpdateOptions,
  InitialOptions,
  SaveOptions,
  DocumentPatchOptions,
} from "../options/documents.js";

/**
 * The calls on one item of a collection. They work like those of `Documents`, but take the item's sort key (`Sort`)
 * instead of a key. The sort key identifies the item among all those that are stored under the collection's key.
 */
export interface DocumentCalls<Sort, T, out Missing extends undefined = undefined, In = never> {
  get(sort: Sort, options?: ReadOptions): Promise<Document<T> | undefined>;
  update(
    sort: Sort,
    change: (current: T) => T | In | Promise<T | In>,
    options: InitialOptions<T | In> & { readonly initial: T | In },
  ): Promise<Document<T>>;
  update(
    sort: Sort,
    change: (current: T | Missing) => T | In | Promise<T | In>,
    options?: InitialOptions<T | In>,
  ): Promise<Document<T>>;
  put(sort: Sort, value: T | In, options?: SaveOptions): Promise<Written>;
  patch(sort: Sort, patch: Operations | MergePatch<T>, options?: DocumentPatchOptions): Promise<Document<T>>;
  patch(
    sort: Sort,
    patch: Operations | MergePatch<T>,
    options: DocumentPatchOptions<boolean>,
  ): Promise<Document<T> | undefined>;
  decide(sort: Sort, answers: { readonly "": undefined }, options?: DecideOptions): Promise<Document<T> | undefined>;
  decide(sort: Sort, answers: Answers<T>, options?: DecideOptions): Promise<Document<T>>;
  delete(sort: Sort, options?: DeleteOptions | SaveOptions): Promise<Written>;
  touch(
    sort: Sort,
    ttl: Duration,
    options?: Omit<DocumentUpdateOptions, "ttl" | "ifExists">,
  ): Promise<Document<T> | undefined>;
  edit(sort: Sort, options?: EditorOptions): Editor<T>;
}

/**
 * A collection: the documents that an ordered bucket stores under one key, each with a different sort key. Get a
 * collection with `documents.collection(key)`, which sends no request.
 */
export interface DocumentCollection<
  T,
  out Missing extends undefined = undefined,
  In = never,
  Index extends string = string,
>
  extends
    DocumentCalls<string, T, Missing, In>,
    ItemChanges<Document<T>>,
    QueryCalls<
      T,
      Index,
      { found: Document<T>; names: Sorted<ItemKey>; options: Pick<ReadOptions, "r">; range: SortRange }
    > {
  readonly key: string;
  /**
   * Lists documents in the order of their sort keys' UTF-8 bytes. The list is not a snapshot: a document that is
   * written meanwhile may or may not appear. Values that are not JSON, or that the schema rejects, are skipped. They
   * are passed to the option `onUnreadable`, or without that option, reported by an error at the end of the list.
   */
  range(options?: Omit<RangeOptions<T>, "resolve">): Listing<Sorted<Document<T>> & WithCursor>;
  /**
   * Opens an editor for the whole collection: an object that holds its documents for a user interface. The user's
   * changes show in the editor at once, are saved in the background, and are merged with those of others.
   */
  editAll(options?: EditorOptions): ListEditor<T>;
  getMany(sorts: Iterable<string>, options?: ReadOptions): Promise<GetOutcome<Document<T>>[]>;
  putMany(
    entries: Iterable<OfItem<Entry<T | In> & BaseOption>>,
    options?: Omit<PutOptions, "context">,
  ): Promise<PutOutcome[]>;
  batch<const O extends readonly OfItem<BatchOperation<T | In> & BaseOption>[]>(
    operations: O,
    options?: BatchOptions,
  ): Promise<BatchOutcomes<O, { get: { readonly found: Document<T> | undefined }; put: Written; delete: Written }>>;
}
