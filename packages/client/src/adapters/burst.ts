/**
 * The calls that reach an adapter at one moment. The libraries turn many of their bulk calls into thousands of single ones. So these run as a bucket's
 * `putMany` does: a few hundred at a time, with a limit in bytes, and the time of each begins when it is sent.
 */
import { sharedLimits } from "@kvorum/core/client";
import { KvorumError, ValidationError } from "../errors.js";
import type { PlainBucket } from "./plain-bucket.js";

/** Pacing costs a round trip, in which it learns the size of the values. */
const UNPACED_CALLS = 16;
const LANES = sharedLimits.clientBatchInFlightMax;
/** After so many failures in a row, the rest is not sent. In an outage, each few hundred calls would use up a timeout. */
const FAILURES_MAX = LANES / 2;

export type Pace = (opened: PlainBucket) => PlainBucket;

export class Burst {
  /** The end of each lane's last call. These promises never reject. */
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
