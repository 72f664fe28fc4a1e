/** A transport that passes all calls to another one. Subclasses override only the calls that they change. */
import type { BucketChange, BucketConfig, ConflictPage, KeyPage, Operation, Transacted } from "@kvorum/core";
import type { ReadResult } from "../read-result.js";
import type {
  CallOptions,
  DeleteOptions,
  GetOptions,
  PutOptions,
  TransactOptions,
  WriteResult,
} from "../request-options.js";
import type { ConflictQuery, KeyQuery, Transport } from "./transport.js";

export class TransportAround implements Transport {
  constructor(readonly inner: Transport) {}

  get cluster(): string {
    return this.inner.cluster;
  }

  get closed(): AbortSignal {
    return this.inner.closed;
  }

  get(bucket: string, key: string, options: GetOptions): Promise<ReadResult> {
    return this.inner.get(bucket, key, options);
  }

  put(bucket: string, key: string, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    return this.inner.put(bucket, key, value, options);
  }

  delete(bucket: string, key: string, options: DeleteOptions): Promise<WriteResult> {
    return this.inner.delete(bucket, key, options);
  }

  transact(operations: readonly Operation[], options: TransactOptions): Promise<Transacted> {
    return this.inner.transact(operations, options);
  }

  listKeys(bucket: string, query: KeyQuery, options: CallOptions): Promise<KeyPage> {
    return this.inner.listKeys(bucket, query, options);
  }

  listConflicts(query: ConflictQuery, options: CallOptions): Promise<ConflictPage> {
    return this.inner.listConflicts(query, options);
  }

  bucketConfig(bucket: string, options: CallOptions): Promise<BucketConfig> {
    return this.inner.bucketConfig(bucket, options);
  }

  setBucketConfig(bucket: string, change: BucketChange, options: CallOptions): Promise<BucketConfig> {
    return this.inner.setBucketConfig(bucket, change, options);
  }

  deleteBucket(bucket: string, options: CallOptions): Promise<BucketConfig> {
    return this.inner.deleteBucket(bucket, options);
  }

  close(): Promise<void> {
    return this.inner.close();
  }
}
