/**
 * Publishes the requests of a program's calls on a `diagnostics_channel`, at their start and at their end, except those
 * of watches and subscriptions. A request and its retries count as one. Without a subscriber this costs almost nothing
 * (docs/reference/tracing.md).
 */
import type { BucketEdit, BucketConfig, ConflictPage, KeyPage, Operation, Transacted } from "@kvorum/core/client";
import { tracer } from "#platform";
import { itemKeyOf, type Key } from "../base/key.js";
import type {
  CallOptions,
  DeleteOptions,
  GetOptions,
  PutOptions,
  TransactOptions,
  WriteResult,
} from "./request-options.js";
import type { QuorumReport, ReadResult } from "../base/results/read-result.js";
import { TransportAround } from "./around.js";
import type {
  ConflictQuery,
  EntryPage,
  FindPage,
  FindQuery,
  QueryPage,
  QueryRequest,
  KeyQuery,
  RangePage,
  RangeQuery,
} from "./transport.js";

/**
 * Name of the tracing channel. Node's `tracingChannel` derives the names of its events: `tracing:kvorum.request:start`,
 * `…:asyncEnd`, `…:error`.
 */
export const REQUEST_CHANNEL = "kvorum.request";

/**
 * What subscribers of the client's tracing channel (`diagnostics_channel`) learn about one request. They get this same
 * object at the request's start and at its end, when more of its fields are filled in.
 */
export interface RequestTrace {
  readonly operation:
    | "get"
    | "put"
    | "delete"
    | "transaction"
    | "list-keys"
    | "list-entries"
    | "range"
    | "find"
    | "query"
    | "list-conflicts"
    | "bucket-config"
    | "set-bucket-config"
    | "delete-bucket";
  readonly bucket: string | undefined;
  readonly key: string | undefined;
  /** The sort key, if the request has one. */
  readonly sort?: string | undefined;
  /**
   * The address of the node to which the request was last sent, such as its `host:port`, or `embedded` for a node in
   * this process.
   */
  target: string | undefined;
  /**
   * How often the request was retried after a temporary error, a timeout or a lost connection. Not counted are a repeat
   * with a new token, a repeat that a member asks for because the request was delayed on its way (`send-again`), and a
   * hedged read's second request.
   */
  retries: number;
  /** Whether the read was also sent to a second node, because the first was slow. */
  hedged: boolean;
  /** Milliseconds from start to end; 0 before the end. */
  durationMs: number;
  /** The number of versions that a `get` has found, not counting deleted ones. Other operations do not set it. */
  siblings?: number;
  /**
   * For a `get`, `put` or `delete` that has succeeded: how many responses the quorum needed and received, and how many
   * came from fallbacks.
   */
  quorum?: QuorumReport;
  /** Set by the tracing channel if the request failed. */
  error?: unknown;
}

const channel = tracer<RequestTrace>(REQUEST_CHANNEL);
const { isWatched } = channel;

type Traced<T> = (trace: RequestTrace | undefined) => Promise<T>;

export class TracedTransport extends TransportAround {
  override get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult> {
    if (!isWatched()) return this.inner.get(bucket, key, options);
    return traced("get", bucket, key, async (trace) => {
      const result = await this.inner.get(bucket, key, { ...options, trace });
      trace.quorum = result.quorum;
      trace.siblings = result.siblings.length;
      return result;
    });
  }

  override put(bucket: string, key: Key, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    return written("put", bucket, key, (trace) => this.inner.put(bucket, key, value, withTrace(options, trace)));
  }

  override delete(bucket: string, key: Key, options: DeleteOptions): Promise<WriteResult> {
    return written("delete", bucket, key, (trace) => this.inner.delete(bucket, key, withTrace(options, trace)));
  }

  override transact(operations: readonly Operation[], options: TransactOptions): Promise<Transacted> {
    return watched("transaction", undefined, (trace) => this.inner.transact(operations, withTrace(options, trace)));
  }

  override listKeys(bucket: string, query: KeyQuery, options: CallOptions): Promise<KeyPage> {
    return watched("list-keys", bucket, (trace) => this.inner.listKeys(bucket, query, withTrace(options, trace)));
  }

  override listEntries(bucket: string, query: KeyQuery, options: CallOptions): Promise<EntryPage> {
    return watched("list-entries", bucket, (trace) => this.inner.listEntries(bucket, query, withTrace(options, trace)));
  }

  override range(bucket: string, key: string, query: RangeQuery, options: GetOptions): Promise<RangePage> {
    return watched("range", bucket, (trace) => this.inner.range(bucket, key, query, withTrace(options, trace)), key);
  }

  override find(bucket: string, query: FindQuery, options: GetOptions): Promise<FindPage> {
    return watched("find", bucket, (trace) => this.inner.find(bucket, query, withTrace(options, trace)), query.key);
  }

  override query(bucket: string, request: QueryRequest, options: CallOptions): Promise<QueryPage> {
    const run: Traced<QueryPage> = (trace) => this.inner.query(bucket, request, withTrace(options, trace));
    return watched("query", bucket, run, request.key);
  }

  override listConflicts(query: ConflictQuery, options: CallOptions): Promise<ConflictPage> {
    const run: Traced<ConflictPage> = (trace) => this.inner.listConflicts(query, withTrace(options, trace));
    return watched("list-conflicts", query.bucket, run);
  }

  override bucketConfig(bucket: string, options: CallOptions): Promise<BucketConfig> {
    return watched("bucket-config", bucket, (trace) => this.inner.bucketConfig(bucket, withTrace(options, trace)));
  }

  override setBucketConfig(bucket: string, change: BucketEdit, options: CallOptions): Promise<BucketConfig> {
    const run: Traced<BucketConfig> = (trace) => this.inner.setBucketConfig(bucket, change, withTrace(options, trace));
    return watched("set-bucket-config", bucket, run);
  }

  override deleteBucket(bucket: string, options: CallOptions): Promise<BucketConfig> {
    return watched("delete-bucket", bucket, (trace) => this.inner.deleteBucket(bucket, withTrace(options, trace)));
  }
}

function withTrace<O extends CallOptions>(options: O, trace: RequestTrace | undefined): O {
  return trace === undefined ? options : { ...options, trace };
}

function written(
  operation: RequestTrace["operation"],
  bucket: string,
  key: Key,
  run: Traced<WriteResult>,
): Promise<WriteResult> {
  if (!isWatched()) return run(undefined);
  return traced(operation, bucket, key, async (trace) => {
    const result = await run(trace);
    trace.quorum = result.quorum;
    return result;
  });
}

function watched<T>(
  operation: RequestTrace["operation"],
  bucket: string | undefined,
  run: Traced<T>,
  key?: string,
): Promise<T> {
  return isWatched() ? traced(operation, bucket, key, run) : run(undefined);
}

function traced<T>(
  operation: RequestTrace["operation"],
  bucket: string | undefined,
  key: Key | undefined,
  run: (trace: RequestTrace) => Promise<T>,
): Promise<T> {
  const names = key === undefined ? { key } : itemKeyOf(key);
  const trace: RequestTrace = {
    operation,
    bucket,
    ...names,
    target: undefined,
    retries: 0,
    hedged: false,
    durationMs: 0,
  };
  const startedMs = performance.now();
  return channel.trace(async () => {
    try {
      return await run(trace);
    } finally {
      trace.durationMs = performance.now() - startedMs;
    }
  }, trace);
}
