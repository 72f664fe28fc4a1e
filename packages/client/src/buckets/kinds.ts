/** Gives a bucket its kind, consistent or ordered, when a client first uses it as such. After a deletion, only a write does so again (SPEC, I552). */
import { KvorumError, TimeoutError } from "../errors.js";
import { isPassing } from "../base/retryable.js";
import type { Transport } from "../transports/transport.js";
import type { Deadline } from "../waits/deadline.js";
import { tracked } from "../waits/read-tracking.js";
import { now } from "../waits/time.js";

/** A call asks again after a shared question only if it has this much more time than the call that asked. */
const MORE_TIME_MS = 100;

/** An unanswered request for a bucket's settings, and the deadline of the call that sent it. */
interface Asking {
  readonly answered: Promise<void>;
  readonly endMs: number;
}

export abstract class BucketKinds {
  protected abstract readonly kind: "consistent" | "ordered" | "as declared";
  protected readonly transport: Transport;
  /** The buckets that are taken to have the kind, each with whether the token may read its settings. */
  protected readonly known = new Map<string, boolean>();
  /** Calls that begin together share one question. */
  readonly #asking = new Map<string, Asking>();
  /** The buckets that have ever been among the known ones. */
  protected readonly used = new Set<string>();

  constructor(transport: Transport) {
    this.transport = transport;
  }

  /** Like {@link ensure}, if this is the client's first call for the bucket. */
  async ensureOnce(bucket: string, isOrdered: boolean, deadline: Deadline): Promise<void> {
    if (!this.used.has(bucket)) await this.ensure(bucket, isOrdered, deadline);
  }

  /**
   * Runs `work` once the bucket has the kind. If the bucket was deleted since, it is created again, and `work` is repeated. `isOrdered`: whether a bucket
   * that this call creates is ordered too.
   */
  using<T>(bucket: string, isOrdered: boolean, deadline: Deadline, work: () => Promise<T>): Promise<T> {
    if (!this.known.has(bucket)) return this.ensure(bucket, isOrdered, deadline).then(work);
    return work().catch(async (error: unknown) => {
      if (!isOtherKind(error)) throw error;
      // All of them: a transaction nests one call for each of its buckets, and each that is known would double its requests.
      this.known.clear();
      await this.ensure(bucket, isOrdered, deadline);
      return work();
    });
  }

  /** Resolves when the bucket has the kind. Rejects as `create` does. */
  async ensure(bucket: string, isOrdered: boolean, deadline: Deadline): Promise<void> {
    if (this.known.has(bucket)) return;
    let asking = this.#asking.get(bucket);
    if (asking === undefined) {
      const answered = this.create(bucket, isOrdered, deadline.shared()).finally(() => this.#asking.delete(bucket));
      asking = { answered, endMs: deadline.endMs };
      this.#asking.set(bucket, asking);
    }
    const { answered, endMs } = asking;
    await tracked(deadline.within("read", answered)).catch((error: unknown) => {
      if (!(error instanceof KvorumError) || error === deadline.ends.signal?.reason) throw error;
      // The short timeout of one call must not end the others.
      if (isPassing(error) && deadline.endMs - Math.max(endMs, now()) > MORE_TIME_MS)
        return this.ensure(bucket, isOrdered, deadline);
      if (!(error instanceof TimeoutError)) throw error;
      const message =
        `no member confirmed within ${deadline.timeoutMs} ms that the bucket is ${this.kind}; creating it needs ` +
        "a majority of the members";
      throw new TimeoutError(message, deadline.timeoutMs);
    });
  }

  /** Reads the bucket's settings, changes them if needed, and adds the bucket to `known` and `used`. */
  protected abstract create(bucket: string, isOrdered: boolean, deadline: Deadline): Promise<void>;
}

export function unlessForbidden(error: unknown): undefined {
  if (!isForbidden(error)) throw error;
}

export function isOtherKind(error: unknown): boolean {
  return error instanceof KvorumError && error.effect === "none" && error.code === "kind-fixed";
}

export function isForbidden(error: unknown): boolean {
  return error instanceof KvorumError && error.code === "forbidden";
}
