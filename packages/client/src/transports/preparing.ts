/**
 * The base class of transports that may delay a request until some preparation is done, such as giving the bucket the
 * settings that the program has opened it with.
 */
import { isBulk, type KeyPage, type SubscriptionRequest, type WatchQuery } from "@kvorum/core/client";
import type { Key } from "../base/key.js";
import type { ReadResult } from "../base/results/read-result.js";
import type { CallOptions, DeleteOptions, GetOptions, PutOptions, WriteResult } from "../port/request-options.js";
import { Deadline } from "../base/waits/deadline.js";
import { TransportAround } from "../port/around.js";
import type {
  ChangePage,
  EntryPage,
  FindPage,
  FindQuery,
  QueryPage,
  QueryRequest,
  KeyQuery,
  RangePage,
  RangeQuery,
  WorkPage,
} from "../port/transport.js";

export abstract class PreparingTransport extends TransportAround {
  override get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult> {
    return this.run("read", bucket, options, (each) => this.inner.get(bucket, key, each));
  }

  override put(bucket: string, key: Key, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    return this.run("write", bucket, options, (each) => this.inner.put(bucket, key, value, each));
  }

  override delete(bucket: string, key: Key, options: DeleteOptions): Promise<WriteResult> {
    return this.run("write", bucket, options, (each) => this.inner.delete(bucket, key, each));
  }

  override watch(query: WatchQuery, options: CallOptions): Promise<ChangePage> {
    return this.run("read", query.bucket, options, (each) => this.inner.watch(query, each));
  }

  override subscription(request: SubscriptionRequest, options: CallOptions): Promise<WorkPage> {
    return this.run("read", request.bucket, options, (each) => this.inner.subscription(request, each));
  }

  override listKeys(bucket: string, query: KeyQuery, options: CallOptions): Promise<KeyPage> {
    return this.run("read", bucket, options, (each) => this.inner.listKeys(bucket, query, each));
  }

  override listEntries(bucket: string, query: KeyQuery, options: CallOptions): Promise<EntryPage> {
    return this.run("read", bucket, options, (each) => this.inner.listEntries(bucket, query, each));
  }

  override range(bucket: string, key: string, query: RangeQuery, options: GetOptions): Promise<RangePage> {
    return this.run("read", bucket, options, (each) => this.inner.range(bucket, key, query, each));
  }

  override find(bucket: string, query: FindQuery, options: GetOptions): Promise<FindPage> {
    return this.run("read", bucket, options, (each) => this.inner.find(bucket, query, each));
  }

  override query(bucket: string, request: QueryRequest, options: CallOptions): Promise<QueryPage> {
    return this.run(isBulk(request.action) ? "write" : "read", bucket, options, (each) =>
      this.inner.query(bucket, request, each),
    );
  }

  protected abstract run<O extends CallOptions, R>(
    use: "read" | "write",
    bucket: string,
    options: O,
    send: (options: O) => Promise<R>,
  ): Promise<R>;

  protected deadlineOf({ timeoutMs = this.defaultTimeoutMs, signal }: CallOptions): Deadline {
    return new Deadline(timeoutMs, { signal, closed: this.closed });
  }
}
