/**
 * The API for documents: JSON values in an eventually consistent bucket, whose concurrent versions are merged on each
 * read (decision 84).
 */
import { markRaw } from "../base/reactivity.js";
import { NO_OPTIONS } from "../options/asked.js";
import type { Bucket } from "./bucket.js";
import { putEach, runBatch } from "../kinds/plain/bulk-calls.js";
import type { WithCursor } from "../calls/cursors.js";
import type { Duration } from "../base/durations.js";
import { errorAt } from "../base/error-at.js";
import { tell, type Written } from "../calls/found.js";
import { collectionOf } from "../calls/items.js";
import { copyOfOptions, taken } from "../options/known-options.js";
import { conflictsOf } from "../calls/lists.js";
import type { Live, LiveOptions } from "../calls/live.js";
import { forEachKey } from "../calls/many.js";
import type { BatchOperation, BatchOutcomes, Entry, GetOutcome, PutOutcome } from "../calls/many.js";
import { checkOptions } from "../options/option-check.js";
import type { BatchOptions, CallOptions, KeysOptions, ListOptions } from "../options/buckets.js";
import type {
  CursorOptions,
  PutOptions,
  RangeOptions,
  ReadOptions,
  UnreadableOptions,
  DeleteOptions,
} from "../options/buckets.js";
import type { MergePatch, Operations } from "../kinds/plain/patch.js";
import { UnreadableItems } from "../calls/unreadable.js";
import { entriesOf, listing, rangeOf, type Listed, type Listing, type Sorted } from "../calls/value-lists.js";
import { subscribeTo, type ChangeHandler, type SubscribeOptions } from "../calls/subscribe.js";
import { watchOf, type WatchEvent, type WatchOptions } from "../calls/watch.js";
import { copyOfKey, itemKeyOf, itemOf, shownKey, type ItemKey, type Key } from "../base/key.js";
import type { Answers } from "../base/results/question.js";
import { newReadName, readKinds } from "../base/results/read-names.js";
import { PacedTransport } from "../transports/paced.js";
import type { UpdateLines } from "../calls/updating/update-line.js";
import { Update } from "../calls/updating/update.js";
import { followedBy } from "../kinds/documents/bases.js";
import type { DocumentCollection } from "./document-collection.js";
import { isOfDraft, refuseDraft } from "../kinds/documents/drafts.js";
import { Editor, type EditorOptions } from "../editing/editor.js";
import { Editing } from "../kinds/documents/edits.js";
import { initialOf } from "../kinds/documents/initial.js";
import { ListEditor } from "../editing/list-editor.js";
import type {
  BaseOption,
  DecideOptions,
  Document,
  DocumentUpdateOptions,
  InitialOptions,
  SaveOptions,
  DocumentPatchOptions,
} from "../options/documents.js";
import { DocumentSteps } from "../kinds/documents/steps.js";
import { querySourceOf, valuesOf } from "../queries/of-documents.js";
import { Queries } from "../queries/queries.js";
import { writeBackLater } from "../kinds/documents/write-backs.js";
import { DocumentRequests } from "../kinds/documents/update-requests.js";

/**
 * The documents of a bucket. Create this object with `kv.documents(name)`, which sends no request. To write documents,
 * the access token needs the permission to read them too.
 *
 * The type parameters after `T` are:
 * - `Missing`: what the function of `update` gets for a missing key. It is `undefined`, or `never` if `kv.documents`
 *   was given an `initial` value to use instead.
 * - `In`: what writes accept besides `T`, which is the input type of a schema.
 * - `Index`: the index names that `find` accepts.
 */
export class Documents<
  T,
  out Missing extends undefined = undefined,
  In = never,
  Index extends string = string,
> extends Queries<T, Index, { found: Document<T>; names: ItemKey; options: Pick<ReadOptions, "r">; range: object }> {
  static {
    markRaw(this);
  }

  readonly name: string;
  /**
   * @internal A `Bucket` object for the same bucket, whose reads do not merge siblings. This class delegates to it the
   * calls that need no merge, such as `keys` and `delete`.
   */
  readonly bucket: Bucket<T>;
  readonly #steps: DocumentSteps<T>;
  readonly #lines: UpdateLines;

  /** @internal */
  constructor(bucket: Bucket<T>, steps: DocumentSteps<T>, lines: UpdateLines) {
    super(querySourceOf(steps as DocumentSteps<unknown>, lines));
    this.name = bucket.name;
    this.bucket = bucket;
    this.#steps = steps;
    this.#lines = lines;
  }

  /**
   * Returns the document, or undefined if the key has no value. It never rejects because of a conflict. If the schema
   * rejects the merged value, it returns the newest version that the schema accepts, with a conflict at the path `""`,
   * which stands for the whole document. If the schema accepts no version, the call rejects.
   */
  get(key: Key, options: ReadOptions = NO_OPTIONS): Promise<Document<T> | undefined> {
    return this.#call("get", key, options, async ({ steps, key, deadline }, each) => {
      const read = await steps.read(key, each, deadline);
      tell(each, read.trace);
      writeBackLater(steps, key, read);
      return steps.foundOf(read, deadline);
    });
  }

  /**
   * Calls `change` with the current value, and writes the result. For a missing key, `change` gets a copy of the option
   * `initial`. If another write comes between the update's read and its write, `change` is called again, so it should
   * have no side effects. If `change` throws on the current value, the call rejects with that error and writes nothing.
   * The value keeps its expiry, unless `ttl` is given.
   *
   * This is not a lock. During a network partition each side accepts writes, which are merged later.
   *
   * Updates of one key that are queued in this client may share one write, which stores only the result of the last
   * one. The `context` that each of the others returns is then valid only in this process. A put with such a context
   * keeps the changes of the later updates, or rejects with a ConditionFailedError if it conflicts with them.
   */
  update(
    key: Key,
    change: (current: T) => T | In | Promise<T | In>,
    options: InitialOptions<T | In> & { readonly initial: T | In },
  ): Promise<Document<T>>;
  /**
   * Calls `change` with the current value, and writes the result. For a missing key, `change` gets a copy of the option
   * `initial` of this call or of `kv.documents`, or else undefined. If the replica that takes the write has received
   * another write since the read, `change` is called again, so it should have no side effects.
   */
  update(
    key: Key,
    change: (current: T | Missing) => T | In | Promise<T | In>,
    options?: InitialOptions<T | In>,
  ): Promise<Document<T>>;
  update(
    key: Key,
    change: (current: T) => T | In | Promise<T | In>,
    options: InitialOptions<T | In> = NO_OPTIONS,
  ): Promise<Document<T>> {
    return this.#call("update", key, options, ({ steps, key, deadline }, each) => {
      const requests = new DocumentRequests(steps, each, initialOf(steps.codec, each.initial as T));
      const changeAny = change as (current: T | undefined) => T | Promise<T>;
      return this.#lines.update(new Update<T, Document<T>>(steps, requests, key, changeAny, each, deadline));
    });
  }

  /**
   * Replaces the current value. With the option `base` (the result of a read) or `context` (that read's causal
   * context), the put is instead a *save*: an edit of the value that was read. Only the differences are applied, and
   * the changes of others stay. A save keeps the expiry, unless the call or `kv.documents` has a `ttl`.
   *
   * Each read can be the starting point of only one save, unless the puts have an `idempotencyKey` of their own. That
   * save takes effect once, even if you send it again. To save a further edit of `value`, pass the result as the next
   * `base`.
   * @throws ValidationError `context-used` if a different save has come from the same read.
   */
  put(key: Key, value: T | In, options: SaveOptions = NO_OPTIONS): Promise<Written> {
    return this.#call("put", key, options, (editing, each) => editing.put(value as T, each));
  }

  /**
   * Applies a patch to the document on one of its replicas, and returns the result. The patch is either
   * `{ increment, add, remove, set }` or an object with the fields to set. A missing key counts as the `initial` of
   * `kv.documents`, or else as `{}`. With a schema, the client first validates the result, and normally writes that
   * result itself, as `update` does.
   */
  patch(key: Key, patch: Operations | MergePatch<T>, options?: DocumentPatchOptions): Promise<Document<T>>;
  patch(
    key: Key,
    patch: Operations | MergePatch<T>,
    options: DocumentPatchOptions<boolean>,
  ): Promise<Document<T> | undefined>;
  patch(
    key: Key,
    patch: Operations | MergePatch<T>,
    options: DocumentPatchOptions<boolean> = NO_OPTIONS,
  ): Promise<Document<T> | undefined> {
    return this.#call("patch", key, options, (editing, each) => editing.patch(patch, each, this.#lines));
  }

  /**
   * Resolves conflicts. `answers` maps the path of each conflict to the value to keep, which may be the one that a read
   * already returns at that path. `undefined` removes what is at the path. Conflicts at other paths stay open.
   *
   * If a delete conflicts with a concurrent change, that conflict is at the path `""`, which stands for the whole
   * document. `{ "": undefined }` then deletes the document, and the result is undefined unless a later write has
   * survived the delete.
   * @throws ValidationError if a path has no conflict.
   */
  decide(key: Key, answers: { readonly "": undefined }, options?: DecideOptions): Promise<Document<T> | undefined>;
  decide(key: Key, answers: Answers<T>, options?: DecideOptions): Promise<Document<T>>;
  decide(key: Key, answers: object, options: DecideOptions = NO_OPTIONS): Promise<Document<T> | undefined> {
    return this.#call("decide", key, options, (editing, each) => editing.decide(answers, each));
  }

  /**
   * Deletes the versions that the read in the option `base` or `context` has seen, or without those options the
   * versions that a quorum read finds now. A concurrent write of another client survives the delete, unless the bucket
   * keeps only the newest write (`lww`).
   */
  delete(key: Key, options: DeleteOptions | SaveOptions = NO_OPTIONS): Promise<Written> {
    return this.#call("delete", key, options as SaveOptions, async ({ steps, key }, each) => {
      const { context } = followedBy(steps.codec, each);
      if (isOfDraft(context)) refuseDraft();
      const { base: _, ...others } = each;
      const done = await this.bucket.delete(key, context === undefined ? others : { ...others, context });
      return { ...done, context: newReadName(readKinds.nothing) + done.context };
    });
  }

  /**
   * Sets the document's TTL in seconds from now (0 means that it never expires), and returns the document, or undefined
   * if the key has no value. A concurrent delete wins over a touch, so the document then stays deleted.
   */
  touch(
    key: Key,
    ttl: Duration,
    options: Omit<DocumentUpdateOptions, "ttl" | "ifExists"> = NO_OPTIONS,
  ): Promise<Document<T> | undefined> {
    return this.#call("touch", key, options, (editing, { r, w, sloppy, explain }) => {
      checkOptions({ ttl: ttl ?? null });
      return editing.touch({ r, w, sloppy, explain, ttl });
    });
  }

  /**
   * Reads many keys. The result has one entry for each, in their order; a key that fails does not reject the whole
   * call.
   */
  getMany(keys: Iterable<Key>, options: ReadOptions = NO_OPTIONS): Promise<GetOutcome<Document<T>>[]> {
    options = copyOfOptions("documents.get", options);
    const paced = this.#paced();
    return forEachKey([...keys], async (key) => ({ found: await paced.get(key, options) }));
  }

  /**
   * Writes many keys as `put` does. The result has one outcome for each entry, in their order, and an entry that fails
   * does not reject the whole call.
   */
  async putMany(
    entries: Iterable<Entry<T | In> & ItemKey & BaseOption>,
    options: Omit<PutOptions, "context"> = {},
  ): Promise<PutOutcome[]> {
    return putEach<T | In>(this.#paced(), [...entries], copyOfOptions("documents.put", options), true);
  }

  /**
   * Reads, writes and deletes many keys. Each operation succeeds or fails on its own. Operations on the same key run in
   * order, and the others concurrently, up to 256 at a time.
   */
  async batch<const O extends readonly (BatchOperation<T | In> & BaseOption)[]>(
    operations: O,
    options: BatchOptions = {},
  ): Promise<BatchOutcomes<O, { get: { readonly found: Document<T> | undefined }; put: Written; delete: Written }>> {
    return (await runBatch<T | In>(this.#paced(), operations, options)) as never;
  }

  /** Lists all keys, in no particular order. */
  keys(options: KeysOptions = {}): AsyncGenerator<string, void, undefined> {
    return this.bucket.keys(options);
  }

  /**
   * Lists all documents, in no particular order. Values that are not JSON, or that the schema rejects, are skipped.
   * They are passed to the option `onUnreadable`, or without that option, reported by an error at the end of the list.
   */
  entries(options: KeysOptions & CursorOptions & UnreadableOptions = {}): Listing<Listed<Document<T>> & WithCursor> {
    return listing(this.#entries(options));
  }

  async *#entries(
    options: KeysOptions & CursorOptions & UnreadableOptions,
  ): AsyncGenerator<Listed<Document<T>> & WithCursor, void> {
    checkOptions(taken("documents.entries", options));
    yield* entriesOf(valuesOf(this.#steps, options), { timeout: this.#steps.options.timeout, ...options });
  }

  /**
   * Lists the documents that have conflicts, in no particular order. It has to read each key that has concurrent
   * versions, because only their merge shows whether a conflict remains. Only the nodes that can be reached report such
   * keys.
   */
  async *conflicts(options: ListOptions & UnreadableOptions = {}): AsyncGenerator<Listed<Document<T>>, void> {
    checkOptions(taken("conflicts", options));
    const each = { signal: options.signal, timeout: options.timeout ?? this.#steps.options.timeout };
    let left = Math.floor(options.limit ?? Infinity);
    if (left === 0) return;
    const unreadable = new UnreadableItems(options);
    for await (const conflict of conflictsOf(this.#steps.transport, this.name, each, true)) {
      const found = await this.get(conflict, each).catch((error: unknown) => unreadable.add(conflict, error));
      if (found === undefined || found.questions.length === 0) continue;
      yield Object.assign(found, itemKeyOf(conflict));
      if (--left === 0) break;
    }
    unreadable.throwIfAny();
  }

  /**
   * Follows the changes of a key, a prefix or the whole bucket, until the loop is left or `signal` aborts
   * (docs/guide/watch.md).
   */
  async *watch(options: WatchOptions = {}): AsyncGenerator<WatchEvent<Document<T>>, void> {
    checkOptions(taken("documents.watch", options));
    yield* watchOf(valuesOf(this.#steps, options, true), options);
  }

  /**
   * Runs a worker of the subscription `name`, like {@link Bucket.subscribe}. `handler` gets the latest state of each
   * changed document at least once, even if the change was made while no worker ran.
   */
  async subscribe(name: string, handler: ChangeHandler<Document<T>>, options: SubscribeOptions = {}): Promise<void> {
    checkOptions(taken("documents.subscribe", options));
    await subscribeTo(valuesOf(this.#steps, {}, true), name, handler, options);
  }

  /**
   * Deletes the subscription `name`, if it exists, together with its backlog of changes that no worker has handled yet.
   */
  unsubscribe(name: string, options: CallOptions = {}): Promise<void> {
    return this.bucket.unsubscribe(name, options);
  }

  /**
   * Runs a live query, like {@link Bucket.live}. It yields the result of `read`, such as that of a `find`, at once, and
   * calls `read` again after changes in this bucket.
   */
  live<R>(read: () => R | Promise<R>, options: LiveOptions = {}): AsyncGenerator<Live<R>, void> {
    return this.bucket.live(read, options);
  }

  /**
   * Opens an editor: an object that holds a document's value for a user interface. The editor saves the user's changes
   * as they type, and merges in the changes of others (docs/guide/editors.md).
   */
  edit(key: Key, options: EditorOptions = {}): Editor<T> {
    checkOptions(taken("documents.edit", options));
    return new Editor<T>(this.#steps, copyOfKey(key), options);
  }

  /**
   * Returns the collection of `key`: the documents that are stored under that key, each with a different sort key, by
   * which they are ordered. Only an ordered bucket has sort keys: see the option `ordered` of `kv.documents`.
   */
  collection(key: string): DocumentCollection<T, Missing, In, Index> {
    return collectionOf<DocumentCollection<T, Missing, In>>(this, key, {
      edit: (sort, options) => this.edit(itemOf(key, sort), options),
      editAll: (options = {}) => {
        checkOptions(taken("documents.editAll", options));
        return new ListEditor<T>(this.#steps, key, options);
      },
      range: (options = {}) => listing(this.#range(key, options)),
      ...this.queriesOf(key),
    });
  }

  async *#range(key: string, options: RangeOptions<T>): AsyncGenerator<Sorted<Document<T>> & WithCursor, void> {
    checkOptions(taken("documents.range", options));
    const { timeout = this.#steps.options.timeout, r = this.#steps.options.r } = options;
    yield* rangeOf(valuesOf(this.#steps, options), key, { ...options, timeout, r });
  }

  #paced(): Documents<T, undefined, In> {
    const { name, transport, options, initial } = this.#steps;
    const steps = new DocumentSteps(name, new PacedTransport(transport), options, initial);
    return new Documents(this.bucket, steps, this.#lines);
  }

  /**
   * Runs `work` with what all calls on one key share: it copies the key, validates the options, starts the timeout, and
   * adds the key to any error.
   */
  async #call<O extends CallOptions, R>(
    call: "get" | "update" | "put" | "patch" | "decide" | "delete" | "touch",
    key: Key,
    options: O,
    work: (editing: Editing<T>, options: O) => Promise<R>,
  ): Promise<R> {
    key = copyOfKey(key);
    const deadline = this.#steps.deadline(options);
    try {
      if (options !== NO_OPTIONS) {
        options = taken(`documents.${call}`, copyOfOptions(`documents.${call}`, options), key);
        checkOptions(options);
      }
      return await work(new Editing(this.#steps, key, deadline), options);
    } catch (error) {
      throw errorAt(shownKey(this.name, key), error, deadline.timeoutMs);
    }
  }
}
