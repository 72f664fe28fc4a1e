/** The type of a collection of documents: those of one key in an ordered bucket. calls/items.ts implements it. */
import type { CountOptions } from "../calls/count.js";
import type { WithCursor } from "../calls/cursors.js";
import type { Duration } from "../base/durations.js";
import type { Written } from "../calls/found.js";
import type { ItemChanges, OfItem } from "../calls/items.js";
import type { BatchOperation, BatchOutcomes, Entry, GetOutcome, PutOutcome } from "../calls/many.js";
import type {
  BatchOptions,
  PatchOptions,
  PutOptions,
  RangeOptions,
  ReadOptions,
  DeleteOptions,
  FindOptions,
} from "../options/buckets.js";
import type { MergePatch, Operations } from "../kinds/plain/patch.js";
import type { Listed, Listing, Sorted } from "../calls/value-lists.js";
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
  patch(sort: Sort, patch: Operations | MergePatch<T>, options?: PatchOptions): Promise<Document<T>>;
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
  extends DocumentCalls<string, T, Missing, In>, ItemChanges<Document<T>> {
  readonly key: string;
  /**
   * Lists documents in the order of their sort keys' UTF-8 bytes. The list is not a snapshot: a document that is
   * written meanwhile may or may not appear. Values that are not JSON, or that the schema rejects, are skipped. They
   * are passed to the option `onUnreadable`, or without that option, reported by an error at the end of the list.
   */
  range(options?: Omit<RangeOptions<T>, "resolve">): Listing<Sorted<Document<T>> & WithCursor>;
  /**
   * Lists this collection's documents that match in a secondary index, like `Documents.find`. The index must be
   * declared with `local: true`, which indexes each collection separately. So the call asks only the replicas of the
   * collection's key.
   */
  find(index: Index, options?: FindOptions<bigint>): Listing<Sorted<Listed<Document<T>>> & WithCursor>;
  /**
   * Opens an editor for the whole collection: an object that holds its documents for a user interface. The user's
   * changes show in the editor at once, are saved in the background, and are merged with those of others.
   */
  editAll(options?: EditorOptions): ListEditor<T>;
  /**
   * Counts the items that `range` would list, without fetching them. Values that the list would skip as unreadable are
   * counted too.
   */
  count(options?: CountOptions<RangeOptions<T>>): Promise<number>;
  /**
   * Counts the items that `find` would list, without fetching them. Values that the list would skip as unreadable are
   * counted too.
   */
  count(index: Index, options?: CountOptions<FindOptions<bigint>>): Promise<number>;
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
