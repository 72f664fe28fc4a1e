/**
 * Keeps the latest slow requests with their traces in memory, for `GET /v1/slow-requests`. `SlowRequests` learns of
 * them by wrapping the node's log function. The node logs only a limited number of slow requests each second, so under
 * overload some are missing here too.
 */
import { SLOW_REQUEST, SYSTEM_BUCKET, type Clock, type Log, type Trace } from "@kvorum/core";

const REQUESTS_MAX = 50;

export interface SlowRequest {
  /** Identifies the request among those of this node, until the node restarts. */
  readonly id: string;
  /** When the request ended, in milliseconds since the epoch. */
  readonly at: number;
  readonly operation: string;
  readonly bucket: string;
  readonly key: string;
  readonly sort?: string | undefined;
  readonly door: string;
  /** `ok`, or the error code. */
  readonly result: string;
  readonly trace: Trace;
}

export class SlowRequests {
  /** The most recent slow requests, with the newest last. */
  readonly list: SlowRequest[] = [];
  #count = 0;

  constructor(readonly clock: Clock) {}

  /**
   * Wraps `log`, so that the slow requests which the node logs are also added to `list`. Those for the internal bucket
   * in which nodes keep their own data are left out.
   */
  watching(log: Log): Log {
    return (level, event, about) => {
      if (event === SLOW_REQUEST && about !== undefined && about["bucket"] !== SYSTEM_BUCKET) this.#add(about);
      log(level, event, about);
    };
  }

  #add(about: Readonly<Record<string, unknown>>): void {
    const { operation, bucket, key, sort, door, result, ...trace } = about as unknown as SlowRequest & Trace;
    const at = Math.round(this.clock.wallMs());
    this.list.push({ id: `${at}-${++this.#count}`, at, operation, bucket, key, sort, door, result, trace });
    if (this.list.length > REQUESTS_MAX) this.list.shift();
  }
}
