/**
 * The interface on which buckets are built: requests with keys and values as bytes. `RawClient` turns them into the
 * messages of the peer protocol, and all other implementations wrap another transport.
 */
import type {
  BucketEdit,
  BucketConfig,
  ConflictPage,
  FindQuery as NodeFindQuery,
  KeyPage,
  Operation,
  Primitives,
  QueryRequest as NodeQueryRequest,
  SubscriptionRequest,
  SubscriptionSaid,
  Transacted,
  ClientWatched,
  WatchQuery,
} from "@kvorum/core/client";
import type { ReadOptions } from "./user-options.js";
import type { ItemKey, Key } from "../base/key.js";
import type {
  CallOptions,
  DeleteOptions,
  GetOptions,
  PutOptions,
  TransactOptions,
  WriteResult,
} from "./request-options.js";
import type { ReadResult } from "../base/results/read-result.js";
import type { ClientState } from "./client-state.js";

export interface PageQuery {
  /** Maximum number of entries of a page. */
  readonly limit: number;
  readonly cursor: string | undefined;
}

export interface KeyQuery extends PageQuery {
  readonly prefix: string;
}

export interface ChangePage extends Omit<ClientWatched, "kind" | "changes"> {
  readonly changes: readonly (ItemKey & { readonly read: ReadResult })[];
}

export interface WorkPage extends Pick<SubscriptionSaid, "restart"> {
  readonly changes: readonly (ChangePage["changes"][number] & { readonly ticket: string })[];
}

/**
 * Part of a list query. The client's method `count` sets `isCount`, which lets a node return only the number of items
 * in a page, without the items.
 */
export interface Counting {
  readonly isCount?: boolean | undefined;
}

export interface ConflictQuery extends PageQuery {
  /** The bucket whose conflicts to list, or undefined for all buckets. */
  readonly bucket: string | undefined;
  /** Whether to also list keys that have only one value, if that value was written concurrently with a delete. */
  readonly deletes?: boolean | undefined;
}

export interface RangeQuery extends PageQuery, Counting, Pick<ReadOptions, "r"> {
  readonly prefix?: string | undefined;
  readonly start?: string | undefined;
  readonly end?: string | undefined;
  readonly reverse?: boolean | undefined;
}

export type FindQuery = Omit<NodeFindQuery, "bucket" | "bytesMax"> & Counting;

export interface FindPage {
  /**
   * The number of items in this page. It is set only if the query has asked for just a count (`isCount`), and the node
   * has therefore left `items` empty.
   */
  readonly count?: number;
  readonly items: readonly (ItemKey & { readonly read: ReadResult; readonly cursor: string })[];
  readonly cursor: string | null;
}

export interface QueryRequest extends Omit<NodeQueryRequest, "bucket" | "idempotencyKey" | "writer" | "asker"> {
  /** The index that the query names in its body, if any. */
  readonly index?: string | undefined;
  /** Whether the bucket is strongly consistent, which decides the owners of `key`. */
  readonly consistent: boolean;
}

export interface QueryPage extends Omit<FindPage, "count"> {
  /** A JSON object with all results other than whole items. */
  readonly summary: string;
}

export interface EntryPage {
  readonly entries: readonly (ItemKey & { readonly read: ReadResult })[];
  readonly cursor: string | null;
}

export interface RangePage {
  /**
   * The number of items in this page. It is set only if the query has asked for just a count (`isCount`), and the node
   * has therefore left `items` empty.
   */
  readonly count?: number;
  readonly items: readonly { readonly sort: string; readonly read: ReadResult }[];
  readonly cursor: string | null;
}

/**
 * Sends a client's requests to the cluster, with values as bytes. A call that fails rejects with a {@link KvorumError}
 * or with the reason of the caller's signal. Callers must not modify the bytes that they pass until the call has
 * settled.
 */
export interface Transport {
  /** The id of the cluster, as in `GET /v1/cluster`. */
  readonly cluster: string;
  /** If the client authenticates with a grant, which an application signs for one of its users: that user. */
  readonly user?: string | undefined;
  readonly primitives: Primitives;
  /** Aborted when the transport is closed; then all waiting calls end. */
  readonly closed: AbortSignal;
  readonly state: ClientState;
  /**
   * Whether the client gets its token by calling a function of the program. If so, an `unauthorized` or `forbidden`
   * error may be temporary, because the function may return a new token.
   */
  readonly hasTokenFunction?: boolean | undefined;
  /**
   * The timeout for calls if neither the call nor the client sets one. If the client connects to a URL, it grows with
   * the round-trip time.
   */
  readonly defaultTimeoutMs: number;
  /**
   * Checks the size of a value without sending it. If several updates of a key are combined into one write, only the
   * last one's value is sent, so each is checked with this instead. `heldBytes` is the size of the document that the
   * value replaces. If a merge of siblings has made that larger than the size limit, the value may be about as large.
   * @throws ValidationError if a put of the value would be rejected for its size.
   */
  checkSize(value: Uint8Array, heldBytes?: number): void;
  get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult>;
  put(bucket: string, key: Key, value: Uint8Array, options: PutOptions): Promise<WriteResult>;
  delete(bucket: string, key: Key, options: DeleteOptions): Promise<WriteResult>;
  transact(operations: readonly Operation[], options: TransactOptions): Promise<Transacted>;
  /**
   * Waits for the next page of changed keys that match `query`. `RetryingTransport` does not retry this request, so the
   * caller must.
   */
  watch(query: WatchQuery, options: CallOptions): Promise<ChangePage>;
  /**
   * Opens or deletes a subscription, or reports which changes a worker has handled and fetches its next ones.
   * `RetryingTransport` does not retry this request, so that is left to the caller.
   */
  subscription(request: SubscriptionRequest, options: CallOptions): Promise<WorkPage>;
  listKeys(bucket: string, query: KeyQuery, options: CallOptions): Promise<KeyPage>;
  listEntries(bucket: string, query: KeyQuery, options: CallOptions): Promise<EntryPage>;
  range(bucket: string, key: string, query: RangeQuery, options: GetOptions): Promise<RangePage>;
  find(bucket: string, query: FindQuery, options: GetOptions): Promise<FindPage>;
  /** Sends one request of a query with a filter. A step of a bulk change is safe to repeat. */
  query(bucket: string, request: QueryRequest, options: CallOptions): Promise<QueryPage>;
  listConflicts(query: ConflictQuery, options: CallOptions): Promise<ConflictPage>;
  bucketConfig(bucket: string, options: CallOptions): Promise<BucketConfig>;
  setBucketConfig(bucket: string, change: BucketEdit, options: CallOptions): Promise<BucketConfig>;
  /** Deletes a bucket. Resolves with the default settings, which apply to the bucket's name from then on. */
  deleteBucket(bucket: string, options: CallOptions): Promise<BucketConfig>;
  /** Resolves when all resources are released. Calls that still wait reject. */
  close(): Promise<void>;
}
