/**
 * Makes sure that a bucket has the *kind* that the program has opened it with, such as strongly consistent or ordered,
 * when the client first uses it. If someone deletes the bucket later, and a member therefore rejects a write, the
 * client gives the bucket that kind again. A read does not recreate a strongly consistent bucket, except for a new
 * watch of sort keys (I552).
 */
import { KvorumError, TimeoutError } from "../base/errors.js";
import { isPassing } from "../base/retryable.js";
import type { Transport } from "../port/transport.js";
import type { Deadline } from "../base/waits/deadline.js";
import { tracked } from "../base/waits/read-tracking.js";
import { now } from "../base/waits/time.js";

/**
 * Concurrent calls share one request for a bucket's settings, which has the deadline of the call that sent it. If that
 * request fails with a temporary error, another waiting call tries again only if its own deadline is more than this
 * much later than both that deadline and the current time. So a call with a longer timeout does not fail because of
 * another call's shorter one, and a call with hardly any more time does not repeat the request.
 */
const MORE_TIME_MS = 100;

/**
 * A pending request for a bucket's settings, which concurrent calls share. `endMs` is the deadline of the call that
 * sent it, so that a call with more time can try again if the request times out.
 */
interface Asking {
  readonly answered: Promise<void>;
  readonly endMs: number;
}

export abstract class BucketKinds {
  protected abstract readonly kind: "consistent" | "ordered" | "as declared";
  protected readonly transport: Transport;
  /**
   * The buckets for which this client has checked, or tried to set, the kind that the program has asked for, such as
   * ordered or strongly consistent. Further calls skip that step. The value says whether the token may read the
   * bucket's settings, and so whether the client can check the kind again.
   */
  protected readonly known = new Map<string, boolean>();
  /** The pending request for each bucket's settings, which concurrent calls share. */
  readonly #asking = new Map<string, Asking>();
  /**
   * The buckets that this client has used before, after checking or setting their kind as far as its token allows. If
   * such a bucket later turns out to be of another kind, it was probably deleted.
   */
  protected readonly used = new Set<string>();

  constructor(transport: Transport) {
    this.transport = transport;
  }

  /**
   * Gives the bucket the kind that the program has asked for, such as ordered, unless this client has used the bucket
   * before (`used`). Reads such as range queries call this instead of {@link ensure}, so that they do not recreate a
   * bucket that someone has deleted since.
   */
  async ensureOnce(bucket: string, isOrdered: boolean, deadline: Deadline): Promise<void> {
    if (!this.used.has(bucket)) await this.ensure(bucket, isOrdered, deadline);
  }

  /**
   * Runs `work` after {@link ensure} has tried to give the bucket the kind that the program has asked for, such as
   * strongly consistent. If that was done in an earlier call (`known`), and a member rejects `work` because the bucket
   * is of another kind, the bucket has probably been deleted. It is then created again, and `work` is repeated once.
   * `isOrdered` says whether a bucket that this call creates should be ordered.
   */
  using<T>(bucket: string, isOrdered: boolean, deadline: Deadline, work: () => Promise<T>): Promise<T> {
    if (!this.known.has(bucket)) return this.ensure(bucket, isOrdered, deadline).then(work);
    return work().catch(async (error: unknown) => {
      if (!isOtherKind(error)) throw error;
      // Forget the kinds of all buckets, not only of this one. A transaction nests one call of `using` for each of its
      // buckets. Each of those calls whose bucket is still in `known` would retry `work` too, which doubles the number
      // of requests with every bucket.
      this.known.clear();
      await this.ensure(bucket, isOrdered, deadline);
      return work();
    });
  }

  /**
   * Calls `create`, which tries to give the bucket the kind that the program has asked for, such as ordered. It does
   * nothing if that was done already (`known`). Concurrent calls share one `create`, and reject if it fails.
   */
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
      // The shared request had the deadline of the call that sent it. A call with more time must not fail because of
      // that, so it tries again.
      if (isPassing(error) && deadline.endMs - Math.max(endMs, now()) > MORE_TIME_MS)
        return this.ensure(bucket, isOrdered, deadline);
      if (!(error instanceof TimeoutError)) throw error;
      const message =
        `no member confirmed within ${deadline.timeoutMs} ms that the bucket is ${this.kind}; creating it needs ` +
        "a majority of the members";
      throw new TimeoutError(message, deadline.timeoutMs);
    });
  }

  /**
   * Reads the bucket's settings, and changes them if they are not what the program has asked for. To avoid repeating
   * that, it may add the bucket to `known`, which `ensure` then skips, and to `used`, which `ensureOnce` then skips.
   */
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
