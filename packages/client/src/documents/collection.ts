/** The documents of one key in an ordered bucket. */
import type { WithCursor } from "../buckets/cursors.js";
import type { Duration } from "../buckets/durations.js";
import type { FindOptions } from "../buckets/find.js";
import type { Written } from "../buckets/found.js";
import type { PatchOptions, PutOptions, RangeOptions, ReadOptions, WriteOptions } from "../buckets/options.js";
import type { MergePatch, Operations } from "../buckets/patch.js";
import type { Listed, Sorted } from "../buckets/value-lists.js";
import { itemOf, type ItemKey } from "../base/key.js";
import type { Answers } from "../results/question.js";
import type { Editor, EditorOptions } from "./editor.js";
import type { DecideOptions, Document, DocumentUpdateOptions, InitialOptions } from "./options.js";

/** The calls on one item, as `Documents` describes them for one key. `Sort` names the item. */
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
  put(sort: Sort, value: T | In, options?: PutOptions): Promise<Written>;
  patch(sort: Sort, patch: Operations | MergePatch<T>, options?: PatchOptions): Promise<Document<T>>;
  decide(sort: Sort, answers: { readonly "": undefined }, options?: DecideOptions): Promise<Document<T> | undefined>;
  decide(sort: Sort, answers: Answers<T>, options?: DecideOptions): Promise<Document<T>>;
  delete(sort: Sort, options?: WriteOptions | PutOptions): Promise<Written>;
  touch(
    sort: Sort,
    ttl: Duration,
    options?: Omit<DocumentUpdateOptions, "ttl" | "ifExists">,
  ): Promise<Document<T> | undefined>;
  edit(sort: Sort, options?: EditorOptions): Editor<T>;
}

/** `documents.collection(key)` gives it, and sends nothing. */
export interface DocumentCollection<T, out Missing extends undefined = undefined, In = never> extends DocumentCalls<
  string,
  T,
  Missing,
  In
> {
  readonly key: string;
  /** Lists documents in the order of their sort keys' UTF-8 bytes. It is no snapshot. */
  range(options?: Omit<RangeOptions<T>, "resolve">): AsyncGenerator<Sorted<Document<T>> & WithCursor, void>;
  /** As `Documents.find`, for an index with `local: true`. It lists only this key's documents, and asks only its owners. */
  find(index: string, options?: FindOptions): AsyncGenerator<Sorted<Listed<Document<T>>> & WithCursor, void>;
}

export function collectionOf<T, Missing extends undefined, In>(
  documents: DocumentCalls<ItemKey, T, Missing, In>,
  key: string,
  lists: Pick<DocumentCollection<T>, "range" | "find">,
): DocumentCollection<T, Missing, In> {
  return {
    key,
    ...lists,
    get: async (sort, options) => await documents.get(itemOf(key, sort), options),
    update: async (sort: string, change: (current: T) => T | In | Promise<T | In>, options?: object) =>
      await documents.update(itemOf(key, sort), change, options as { initial: T }),
    put: async (sort, value, options) => await documents.put(itemOf(key, sort), value, options),
    patch: async (sort, patch, options) => await documents.patch(itemOf(key, sort), patch, options),
    decide: async (sort: string, answers: object, options?: DecideOptions) =>
      await documents.decide(itemOf(key, sort), answers as Answers<T>, options),
    delete: async (sort, options) => await documents.delete(itemOf(key, sort), options),
    touch: async (sort, ttl, options) => await documents.touch(itemOf(key, sort), ttl, options),
    edit: (sort, options) => documents.edit(itemOf(key, sort), options),
  };
}
