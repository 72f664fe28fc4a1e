/**
 * Finds out whether a consistent bucket was deleted, without creating it. One member's word is not enough: it may have been cut off since before the
 * bucket's creation. But owners that know the bucket as consistent refuse plain reads of it, so the client tries such reads with a quorum.
 */
import { KvorumError } from "../errors.js";
import type { Transport } from "../transports/transport.js";
import type { Deadline } from "../waits/deadline.js";

/** A minority of the members has a quorum for less than half of all keys, so hardly for all of these. */
const SAMPLE = Array.from({ length: 24 }, (_, at) => `probe-${at}`);

export class Deletions {
  /** By bucket. Calls that run together share one. */
  readonly #samples = new Map<string, Promise<boolean>>();

  constructor(readonly transport: Transport) {}

  /** False if the bucket is consistent, or if it is available and one of `keys` has a value. @throws KvorumError if too few owners answer. */
  async isDeleted(bucket: string, keys: readonly string[], deadline: Deadline): Promise<boolean> {
    if (!(await this.#areAbsent(bucket, keys, deadline))) return false;
    let sample = this.#samples.get(bucket);
    if (sample === undefined) {
      sample = this.#areAbsent(bucket, SAMPLE, deadline.shared()).finally(() => this.#samples.delete(bucket));
      this.#samples.set(bucket, sample);
    }
    return deadline.within("read", sample);
  }

  async #areAbsent(bucket: string, keys: readonly string[], deadline: Deadline): Promise<boolean> {
    const options = {
      r: "quorum",
      sloppy: false,
      timeoutMs: deadline.left("read"),
      signal: deadline.ends.signal,
    } as const;
    try {
      const reads = await Promise.all(keys.map((key) => this.transport.get(bucket, key, options)));
      return reads.every(({ siblings }) => siblings.length === 0);
    } catch (error) {
      if (error instanceof KvorumError && (error.code === "bad-parameter" || error.code === "kind-fixed")) return false;
      throw error;
    }
  }
}
