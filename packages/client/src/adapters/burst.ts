/**
 * Throttles a *burst*: the calls that reach an adapter in the same tick of the event loop. An adapter makes Kvorum the
 * storage of another library, such as Keyv, and those libraries turn a bulk call into thousands of single ones. These
 * then run as a bucket's `putMany` does: a few hundred at a time, with a limit on the bytes in flight, and each call's
 * timeout begins only when its turn has come.
 */
import { sharedLimits } from "@kvorum/core/client";
import { KvorumError, ValidationError } from "../base/errors.js";
import type { PlainBucket } from "./plain-bucket.js";

/**
 * Of the calls that a library such as Keyv makes on its adapter in one tick of the event loop, the first this many are
 * not subject to the limit on bytes in flight. That limit costs an extra round trip, because it holds most reads back
 * until a first response shows how large the values are.
 */
const UNPACED_CALLS = 16;
const LANES = sharedLimits.clientBatchInFlightMax;
/**
 * After this many of the calls that an adapter got in one tick of the event loop have failed in a row, the rest of them
 * fail without being sent. Errors such as an invalid value do not count. The calls run a few hundred at a time, so
 * during an outage each such group would otherwise wait for another whole timeout.
 */
const FAILURES_MAX = LANES / 2;

export type Pace = (opened: PlainBucket) => PlainBucket;

export class Burst {
  /**
   * To limit how many run at once, the calls are spread over `LANES` sequences (lanes), each of which runs one call at
   * a time. For each lane, this array has a promise that resolves when its last call has ended, even if that call
   * fails.
   */
  readonly #lanes: Promise<unknown>[] = [];
  readonly #paced = new Map<PlainBucket, PlainBucket>();
  #calls = 0;
  #failures = 0;
  #stoppedBy: KvorumError | undefined;

  run<T>(work: (pace: Pace | undefined) => Promise<T>): Promise<T> {
    const place = this.#calls++;
    const result = Promise.resolve(this.#lanes[place % LANES]).then(() => {
      const cause = this.#stoppedBy;
      if (cause === undefined) return work(place < UNPACED_CALLS ? undefined : this.#pace);
      throw new KvorumError(cause.code, `not sent, because the calls before it failed: ${cause.message}`, { cause });
    });
    this.#lanes[place % LANES] = result.then(
      () => (this.#failures = 0),
      (error: unknown) => {
        const isOfCluster = error instanceof KvorumError && !(error instanceof ValidationError);
        if (isOfCluster && ++this.#failures >= FAILURES_MAX) this.#stoppedBy ??= error;
      },
    );
    return result;
  }

  readonly #pace: Pace = (opened) => {
    if (!this.#paced.has(opened)) this.#paced.set(opened, opened.paced());
    return this.#paced.get(opened) as PlainBucket;
  };
}
