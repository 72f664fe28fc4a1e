/** Tells a live query which reads its function makes, so that it can watch them (base/waits/read-tracking.ts). */
import { isWrite, type KeyPage, type Operation, type Transacted } from "@kvorum/core/client";
import { itemKeyOf, type Key } from "../base/key.js";
import type { CallOptions, GetOptions, TransactOptions } from "../port/request-options.js";
import type { ReadResult } from "../base/results/read-result.js";
import { isTracking, tracked } from "../base/waits/read-tracking.js";
import { TransportAround } from "../port/around.js";
import type {
  EntryPage,
  FindPage,
  FindQuery,
  QueryPage,
  QueryRequest,
  KeyQuery,
  RangePage,
  RangeQuery,
} from "../port/transport.js";

export class TrackingTransport extends TransportAround {
  /** The read that begins an update (it has `lostForMs`) is not reported, because updates from other code may share it. */
  override get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult> {
    const reading = this.inner.get(bucket, key, options);
    return isTracking() && options.lostForMs === undefined
      ? tracked(reading, { transport: this, bucket, ...itemKeyOf(key) })
      : reading;
  }

  override transact(operations: readonly Operation[], options: TransactOptions): Promise<Transacted> {
    const running = this.inner.transact(operations, options);
    if (!isTracking() || operations.some(isWrite)) return running;
    return tracked(running, ...operations.map(({ bucket, key, sort }) => ({ transport: this, bucket, key, sort })));
  }

  override listKeys(bucket: string, query: KeyQuery, options: CallOptions): Promise<KeyPage> {
    return tracked(this.inner.listKeys(bucket, query, options), { transport: this, bucket, prefix: query.prefix });
  }

  override listEntries(bucket: string, query: KeyQuery, options: CallOptions): Promise<EntryPage> {
    return tracked(this.inner.listEntries(bucket, query, options), { transport: this, bucket, prefix: query.prefix });
  }

  override range(bucket: string, key: string, query: RangeQuery, options: GetOptions): Promise<RangePage> {
    return tracked(this.inner.range(bucket, key, query, options), { transport: this, bucket, key });
  }

  override query(bucket: string, request: QueryRequest, options: CallOptions): Promise<QueryPage> {
    const { action, key, index, prefix } = request;
    const running = this.inner.query(bucket, request, options);
    if (action !== "find" && action !== "count") return running;
    const keys = key !== undefined ? { key } : index === undefined && prefix ? { prefix } : {};
    return tracked(running, { transport: this, bucket, ...keys });
  }

  override find(bucket: string, query: FindQuery, options: GetOptions): Promise<FindPage> {
    const { key } = query;
    return tracked(this.inner.find(bucket, query, options), {
      transport: this,
      bucket,
      ...(key !== undefined && { key }),
    });
  }
}
