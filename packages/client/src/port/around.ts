/** A transport that passes all calls to another one. Subclasses override only the calls that they change. */
import type {
  BucketEdit,
  BucketConfig,
  ConflictPage,
  KeyPage,
  Operation,
  SubscriptionRequest,
  Transacted,
  WatchQuery,
  Primitives,
} from "@kvorum/core/client";
import type { Key } from "../base/key.js";
import type { ReadResult } from "../base/results/read-result.js";
import type {
  CallOptions,
  DeleteOptions,
  GetOptions,
  PutOptions,
  TransactOptions,
  WriteResult,
} from "./request-options.js";
import type {
  ChangePage,
  ConflictQuery,
  EntryPage,
  FindPage,
  FindQuery,
  QueryPage,
  QueryRequest,
  KeyQuery,
  RangePage,
  RangeQuery,
  Transport,
  WorkPage,
} from "./transport.js";
import type { ClientState } from "./client-state.js";

export class TransportAround implements Transport {
  constructor(readonly inner: Transport) {}

  get primitives(): Primitives {
    return this.inner.primitives;
  }

  get cluster(): string {
    return this.inner.cluster;
  }

  get user(): string | undefined {
    return this.inner.user;
  }

  get state(): ClientState {
    return this.inner.state;
  }

  get closed(): AbortSignal {
    return this.inner.closed;
  }

  get hasTokenFunction(): boolean | undefined {
    return this.inner.hasTokenFunction;
  }

  get defaultTimeoutMs(): number {
    return this.inner.defaultTimeoutMs;
  }

  checkSize(value: Uint8Array, heldBytes?: number): void {
    this.inner.checkSize(value, heldBytes);
  }

  get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult> {
    return this.inner.get(bucket, key, options);
  }

  put(bucket: string, key: Key, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    return this.inner.put(bucket, key, value, options);
  }

  delete(bucket: string, key: Key, options: DeleteOptions): Promise<WriteResult> {
    return this.inner.delete(bucket, key, options);
  }

  transact(operations: readonly Operation[], options: TransactOptions): Promise<Transacted> {
    return this.inner.transact(operations, options);
  }

  watch(query: WatchQuery, options: CallOptions): Promise<ChangePage> {
    return this.inner.watch(query, options);
  }

  subscription(request: SubscriptionRequest, options: CallOptions): Promise<WorkPage> {
    return this.inner.subscription(request, options);
  }

  listKeys(bucket: string, query: KeyQuery, options: CallOptions): Promise<KeyPage> {
    return this.inner.listKeys(bucket, query, options);
  }

  listEntries(bucket: string, query: KeyQuery, options: CallOptions): Promise<EntryPage> {
    return this.inner.listEntries(bucket, query, options);
  }

  range(bucket: string, key: string, query: RangeQuery, options: GetOptions): Promise<RangePage> {
    return this.inner.range(bucket, key, query, options);
  }

  find(bucket: string, query: FindQuery, options: GetOptions): Promise<FindPage> {
    return this.inner.find(bucket, query, options);
  }

  query(bucket: string, request: QueryRequest, options: CallOptions): Promise<QueryPage> {
    return this.inner.query(bucket, request, options);
  }

  listConflicts(query: ConflictQuery, options: CallOptions): Promise<ConflictPage> {
    return this.inner.listConflicts(query, options);
  }

  bucketConfig(bucket: string, options: CallOptions): Promise<BucketConfig> {
    return this.inner.bucketConfig(bucket, options);
  }

  setBucketConfig(bucket: string, change: BucketEdit, options: CallOptions): Promise<BucketConfig> {
    return this.inner.setBucketConfig(bucket, change, options);
  }

  deleteBucket(bucket: string, options: CallOptions): Promise<BucketConfig> {
    return this.inner.deleteBucket(bucket, options);
  }

  close(): Promise<void> {
    return this.inner.close();
  }
}
