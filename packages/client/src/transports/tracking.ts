/**
 * A live query runs a program's function again whenever the keys that it watches change. This transport tells the query
 * which reads that function makes, so that the client can warn of reads of other keys, whose changes the query would
 * miss (base/waits/read-tracking.ts).
 */
import { isWrite, type KeyPage, type Operation, type Transacted } from "@kvorum/core/client";
import { itemKeyOf, type Key } from "../base/key.js";
import type { CallOptions, GetOptions, TransactOptions } from "../port/request-options.js";
import type { ReadResult } from "../base/results/read-result.js";
import { isTracking, tracked } from "../base/waits/read-tracking.js";
import { TransportAround } from "../port/around.js";
import type { EntryPage, FindPage, FindQuery, KeyQuery, RangePage, RangeQuery } from "../port/transport.js";

export class TrackingTransport extends TransportAround {
  /**
   * Reads a key. A live query runs a program's function again when the keys that it watches change. If such a function
   * makes this read, it is reported to the query, which warns if it does not watch the key. The read that begins an
   * update (it has `lostForMs`) is not reported, because updates from other code may share it.
   */
  override get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult> {
    const reading = this.inner.get(bucket, key, options);
    return isTracking() && options.lostForMs === undefined ? tracked(reading, { bucket, ...itemKeyOf(key) }) : reading;
  }

  override transact(operations: readonly Operation[], options: TransactOptions): Promise<Transacted> {
    const running = this.inner.transact(operations, options);
    return isTracking() && !operations.some(isWrite) ? tracked(running, ...operations) : running;
  }

  override listKeys(bucket: string, query: KeyQuery, options: CallOptions): Promise<KeyPage> {
    return tracked(this.inner.listKeys(bucket, query, options), { bucket });
  }

  override listEntries(bucket: string, query: KeyQuery, options: CallOptions): Promise<EntryPage> {
    return tracked(this.inner.listEntries(bucket, query, options), { bucket });
  }

  override range(bucket: string, key: string, query: RangeQuery, options: GetOptions): Promise<RangePage> {
    return tracked(this.inner.range(bucket, key, query, options), { bucket, key });
  }

  override find(bucket: string, query: FindQuery, options: GetOptions): Promise<FindPage> {
    const { key } = query;
    return tracked(this.inner.find(bucket, query, options), key === undefined ? { bucket } : { bucket, key });
  }
}
