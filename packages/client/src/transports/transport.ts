/**
 * The interface on which buckets are built: requests with keys and values as bytes. Implementations send them over TCP (raw-client.ts),
 * call a node in the same process (node-transport.ts), or wrap another transport.
 */
import type { BucketChange, BucketConfig, ConflictPage, KeyPage, Operation, Transacted } from "@kvorum/core";
import type {
  CallOptions,
  DeleteOptions,
  GetOptions,
  PutOptions,
  TransactOptions,
  WriteResult,
} from "../request-options.js";
import type { ReadResult } from "../read-result.js";

export interface KeyQuery {
  readonly prefix: string;
  /** Maximum number of keys of a page. */
  readonly limit: number;
  readonly cursor: string | undefined;
}

export interface ConflictQuery {
  /** Undefined: all buckets. */
  readonly bucket: string | undefined;
  readonly limit: number;
  readonly cursor: string | undefined;
}

/**
 * Every call rejects with a {@link KvorumError} or with the reason of the caller's signal. Callers must not modify the bytes that they
 * pass until the call has settled.
 */
export interface Transport {
  /** The id of the cluster, as in `GET /v1/cluster`. */
  readonly cluster: string;
  /** Aborted when the transport is closed; then all waiting calls end. */
  readonly closed: AbortSignal;
  get(bucket: string, key: string, options: GetOptions): Promise<ReadResult>;
  put(bucket: string, key: string, value: Uint8Array, options: PutOptions): Promise<WriteResult>;
  delete(bucket: string, key: string, options: DeleteOptions): Promise<WriteResult>;
  transact(operations: readonly Operation[], options: TransactOptions): Promise<Transacted>;
  listKeys(bucket: string, query: KeyQuery, options: CallOptions): Promise<KeyPage>;
  listConflicts(query: ConflictQuery, options: CallOptions): Promise<ConflictPage>;
  bucketConfig(bucket: string, options: CallOptions): Promise<BucketConfig>;
  setBucketConfig(bucket: string, change: BucketChange, options: CallOptions): Promise<BucketConfig>;
  /** Resolves with the default settings. */
  deleteBucket(bucket: string, options: CallOptions): Promise<BucketConfig>;
  /** Resolves when all resources are released. Calls that still wait reject. */
  close(): Promise<void>;
}
