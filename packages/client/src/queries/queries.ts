/** The calls that select items by their values. Documents, consistent buckets and their collections all have them. */
import type { WithCursor } from "../calls/cursors.js";
import type { CountOptions } from "../calls/count.js";
import { listing, type Listing } from "../calls/value-lists.js";
import { ValidationError } from "../base/errors.js";
import type { ItemKey } from "../base/key.js";
import { patchBody, type MergePatch, type Operations } from "../kinds/plain/patch.js";
import type { CallOptions, FindOptions } from "../options/buckets.js";
import { backfill } from "./backfill.js";
import { BulkChange } from "./bulk.js";
import { indexesOf } from "./indexes.js";
import type {
  BackfillOptions,
  BulkQuery,
  BulkResult,
  Choosing,
  DeleteWhereOptions,
  Explanation,
  Group,
  Grouping,
  IndexesOptions,
  IndexStatus,
  PatchWhereOptions,
  Query,
} from "./options.js";
import { Reading, type ReadOptions } from "./reads.js";
import { Scope, type QueryCall, type QuerySource } from "./source.js";
import type { Chosen, Path } from "./where.js";

/** The options that go with the name of an index. */
type InIndex = Omit<FindOptions<bigint>, "r">;

/** What differs between the objects that can be queried. */
export interface Queried {
  /** What `get` returns. */
  readonly found: object;
  /** The key and sort key of a result. */
  readonly names: ItemKey;
  /** Further options of all queries, and of those without the name of an index. */
  readonly options: object;
  readonly range: object;
}

type Reads<T, Q extends Queried> = Query<T> & Q["options"];
type Parts<T, At, Q extends Queried> = { readonly value: Chosen<T, At> } & Q["names"] & WithCursor;
type Grouped<By extends string, Sum extends string> = Grouping<By, Sum> &
  ({ readonly groupBy: object } | { readonly sum: object });

export class Queries<T, Index extends string, Q extends Queried> {
  readonly #source: QuerySource;
  readonly #key: string | undefined;

  /** @internal `key` is that of a collection. */
  constructor(source: QuerySource, key?: string) {
    this.#source = source;
    this.#key = key;
  }

  /**
   * Lists the documents that match a query (docs/guide/queries.md). Kvorum chooses the index, and tests the other
   * conditions on the nodes. The list is not a snapshot: a document that changes meanwhile may be missing, or appear twice.
   * @throws ValidationError `needs-index` with the index to declare, if none serves a query of a whole bucket.
   */
  find<const At extends Path<T>>(query: Reads<T, Q> & Q["range"] & Choosing<At>): Listing<Parts<T, At, Q>>;
  find(query?: Reads<T, Q> & Q["range"]): Listing<Q["found"] & Q["names"] & WithCursor>;
  /**
   * Lists the documents in a range of the index `index`, in its order, and then by key and sort key. A collection has
   * only the indexes that are declared with `local: true`. While the index is being built, each page is retried until its
   * timeout.
   * @throws KvorumError `not-found` for an unknown index, OverloadedError if the index is still being built after that
   * timeout, ValidationError if the options don't suit the index.
   */
  find<const At extends Path<T>>(index: Index, options: Reads<T, Q> & InIndex & Choosing<At>): Listing<Parts<T, At, Q>>;
  find(index: Index, options?: Reads<T, Q> & InIndex): Listing<Q["found"] & Q["names"] & WithCursor>;
  find(first?: unknown, second?: unknown): Listing<unknown> {
    return listing(this.#results(first, second));
  }

  /**
   * Counts what `find` would list, without fetching it. With `groupBy` or `sum`, it returns a count and sums for each
   * group, in the order of the groups' values. Values that the list would skip as unreadable are counted too.
   */
  count<const By extends Path<T> = never, const Sum extends Path<T> = never>(
    query: CountOptions<Reads<T, Q> & Q["range"]> & Grouped<By, Sum>,
  ): Promise<Group<T, By, Sum>[]>;
  count(query?: CountOptions<Reads<T, Q> & Q["range"]>): Promise<number>;
  count<const By extends Path<T> = never, const Sum extends Path<T> = never>(
    index: Index,
    options: CountOptions<Reads<T, Q> & InIndex> & Grouped<By, Sum>,
  ): Promise<Group<T, By, Sum>[]>;
  count(index: Index, options?: CountOptions<Reads<T, Q> & InIndex>): Promise<number>;
  async count(first?: unknown, second?: unknown): Promise<unknown> {
    return (await this.#reading("count", first, second)).count();
  }

  /** Shows how a query would be run, and which index would serve it better. It reads no document for that. */
  explain(
    query?: Reads<T, Q> & Q["range"] & Partial<Choosing<Path<T>>> & Grouping<Path<T>, Path<T>>,
  ): Promise<Explanation>;
  explain(index: Index, options?: Reads<T, Q> & InIndex): Promise<Explanation>;
  async explain(first?: unknown, second?: unknown): Promise<Explanation> {
    return (await this.#reading("explain", first, second)).explain();
  }

  /**
   * Patches each item that matches, once. The filter is checked again at each write, and no item is created. The change is
   * not atomic.
   * @throws KvorumError with `failures` if an item could not be patched, after all others have been.
   */
  async patchWhere(
    query: BulkQuery<T> & Q["options"],
    patch: Operations | MergePatch<T>,
    options: PatchWhereOptions = {},
  ): Promise<BulkResult> {
    const body = patchBody(this.#source.place.codec, patch, options?.mergePatch);
    const [scope, each] = await this.#scope("patchWhere", joined("patchWhere", query, options));
    return new BulkChange(scope, each, body).run();
  }

  /** Deletes each item that matches. The filter is checked again at each delete, which a concurrent write of a document survives. */
  async deleteWhere(query: BulkQuery<T> & Q["options"], options: DeleteWhereOptions = {}): Promise<BulkResult> {
    const [scope, each] = await this.#scope("deleteWhere", joined("deleteWhere", query, options));
    return new BulkChange(scope, each).run();
  }

  /**
   * Stores the schema's defaults, and the result of `migrate`, in every item that lacks them, so that filters and indexes
   * see them. `matched` counts those items. The call can be repeated at any time.
   * @throws KvorumError with `failures` if the schema rejects an item, after all others have been written.
   */
  async backfill(options: BackfillOptions = {}): Promise<BulkResult> {
    return backfill(...(await this.#scope("backfill", options)));
  }

  /**
   * Adds the declared indexes that the bucket lacks, and lists all its indexes with the progress of their builds.
   * @throws TimeoutError if `wait` is over before all are ready, KvorumError `not-unique` if it waits for a unique index
   * in which two items from before have the same values.
   */
  async indexes(options: IndexesOptions = {}): Promise<IndexStatus[]> {
    const each = await this.#source.begin("indexes", options, this.#key !== undefined);
    return indexesOf(new Scope(this.#source, undefined, each), each);
  }

  /** The same calls for a collection, as own properties that do not use `this`, so that programs can spread them. */
  protected queriesOf(key: string): object {
    // An undefined key, by a mistake in JavaScript, would select the whole bucket. The empty one is refused.
    const queries = new Queries(this.#source, key ?? "");
    const calls = ["find", "count", "explain", "patchWhere", "deleteWhere", "backfill", "indexes"] as const;
    return Object.fromEntries(calls.map((call) => [call, (queries[call] as () => unknown).bind(queries)]));
  }

  async *#results(first: unknown, second: unknown): AsyncGenerator<unknown, void> {
    yield* (await this.#reading("find", first, second)).results();
  }

  async #reading(call: "find" | "count" | "explain", first: unknown, second: unknown): Promise<Reading<object>> {
    const index = typeof first === "string" ? first : undefined;
    const options = index === undefined ? first : second;
    // An undefined name before the options is a mistake, and must not select everything.
    if ((options !== undefined && !isOptions(options)) || (index === undefined && second !== undefined)) {
      const example =
        index === undefined
          ? `${call}({ where: { owner: "ada" } })`
          : `${call}(${JSON.stringify(index)}, { equal: ["ada"] })`;
      throw new ValidationError("bad-parameter", `${call}() takes the values to find in an option, as in ${example}`);
    }
    const [scope, each] = await this.#scope(call, (options ?? {}) as ReadOptions, index);
    return Reading.of(scope, each, call);
  }

  async #scope<O extends CallOptions>(call: QueryCall, options: O, index?: string): Promise<[Scope, O]> {
    const each = await this.#source.begin(call, options, this.#key !== undefined);
    return [new Scope(this.#source, this.#key, each, index), each];
  }
}

/** The calls of {@link Queries} as a collection has them. */
export type QueryCalls<T, Index extends string, Q extends Queried> = Pick<Queries<T, Index, Q>, QueryCall>;

function isOptions(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function joined<A, B>(call: string, query: A, options: B): A & B {
  if (isOptions(query) && isOptions(options)) return { ...query, ...options };
  throw new ValidationError(
    "bad-parameter",
    `${call}() takes a query such as { where: { status: "closed" } }, and its options as an object`,
  );
}
