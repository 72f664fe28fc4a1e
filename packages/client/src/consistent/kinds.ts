/** Makes a bucket consistent when a client first uses it as such, and says why if it cannot be. After a deletion, only a write does so again (SPEC, I552). */
import { consistentCommand } from "@kvorum/core/client";
import { KvorumError, TimeoutError } from "../errors.js";
import { isPassing } from "../passing.js";
import type { CallOptions } from "../request-options.js";
import type { Transport } from "../transports/transport.js";
import type { Deadline } from "../waits/deadline.js";

/** A call asks again after a shared question only if it has this much more time than the call that asked. */
const MORE_TIME_MS = 100;

/** An unanswered request for a bucket's settings, and the deadline of the call that sent it. */
interface Asking {
  readonly answered: Promise<void>;
  readonly endMs: number;
}

/** One for each client. The members refuse registers in other buckets, so no guarantee depends on what it remembers. */
export class ConsistentKinds {
  readonly #transport: Transport;
  /** The buckets that are taken to be consistent, each with whether the token may read its settings. */
  readonly #known = new Map<string, boolean>();
  /** Calls that begin together share one question. */
  readonly #asking = new Map<string, Asking>();
  /** The buckets that have ever been among the known ones. */
  readonly #used = new Set<string>();

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Runs a read of `key` or of its items. Gives undefined if the bucket was deleted since this client's first call. */
  reading<T>(
    bucket: string,
    key: string,
    isOrdered: boolean,
    deadline: Deadline,
    read: () => Promise<T>,
  ): Promise<T | undefined> {
    if (!this.#used.has(bucket)) return this.ensure(bucket, isOrdered, deadline).then(read);
    return read().catch(async (error: unknown) => {
      if (!isOtherKind(error)) throw error;
      return (await this.isDeleted(bucket, [key], deadline)) ? undefined : read();
    });
  }

  /**
   * Finds out why a read of `keys` was refused for their kind, by plain reads. False if a member or an owner knows the bucket as consistent, and so refuses
   * these too, or if it is available and has one of the keys.
   */
  async isDeleted(bucket: string, keys: readonly string[], deadline: Deadline): Promise<boolean> {
    const options = {
      r: "quorum",
      sloppy: false,
      isNextStep: true,
      timeoutMs: deadline.left("read"),
      signal: deadline.ends.signal,
    } as const;
    try {
      const reads = await Promise.all(keys.map((key) => this.#transport.get(bucket, key, options)));
      return reads.every(({ siblings }) => siblings.length === 0);
    } catch (error) {
      if (isOtherKind(error) || (error instanceof KvorumError && error.code === "bad-parameter")) return false;
      throw error;
    }
  }

  /** Like {@link ensure}, if this is the client's first call for the bucket. */
  async ensureOnce(bucket: string, isOrdered: boolean, deadline: Deadline): Promise<void> {
    if (!this.#used.has(bucket)) await this.ensure(bucket, isOrdered, deadline);
  }

  /**
   * Runs `work` once the bucket is consistent. If the bucket was deleted since, it is created again, and `work` is repeated. `isOrdered`: whether a bucket
   * that this call creates is ordered too.
   */
  using<T>(bucket: string, isOrdered: boolean, deadline: Deadline, work: () => Promise<T>): Promise<T> {
    if (!this.#known.has(bucket)) return this.ensure(bucket, isOrdered, deadline).then(work);
    return work().catch(async (error: unknown) => {
      if (!isOtherKind(error)) throw error;
      // All of them: a transaction nests one call for each of its buckets, and each that is known would double its requests.
      this.#known.clear();
      await this.ensure(bucket, isOrdered, deadline);
      return work();
    });
  }

  /** @throws KvorumError `kind-fixed` if the bucket is available and has keys, `forbidden` if the token may not create it. */
  async ensure(bucket: string, isOrdered: boolean, deadline: Deadline): Promise<void> {
    if (this.#known.has(bucket)) return;
    let asking = this.#asking.get(bucket);
    if (asking === undefined) {
      const answered = this.#create(bucket, isOrdered, deadline.shared()).finally(() => this.#asking.delete(bucket));
      asking = { answered, endMs: deadline.endMs };
      this.#asking.set(bucket, asking);
    }
    const { answered, endMs } = asking;
    await deadline.within("read", answered).catch((error: unknown) => {
      if (!(error instanceof KvorumError) || error === deadline.ends.signal?.reason) throw error;
      // The short timeout of one call must not end the others.
      if (isPassing(error) && deadline.endMs - Math.max(endMs, performance.now()) > MORE_TIME_MS)
        return this.ensure(bucket, isOrdered, deadline);
      if (!(error instanceof TimeoutError)) throw error;
      const message = `no member said within ${deadline.timeoutMs} ms that the bucket is consistent; creating it needs a majority of the members`;
      throw new TimeoutError(message, deadline.timeoutMs);
    });
  }

  /** Like {@link ensure}, but asks again if the token may. A list or a watch does not name the kind of its keys, so no member would refuse it. */
  confirm(bucket: string, isOrdered: boolean, deadline: Deadline): Promise<void> {
    if (this.#known.get(bucket) === true) this.#known.delete(bucket);
    return this.ensure(bucket, isOrdered, deadline);
  }

  /** Like {@link confirm}, but a bucket that was deleted since the client's first call stays so. */
  async confirmUnlessDeleted(bucket: string, isOrdered: boolean, deadline: Deadline): Promise<void> {
    if (!this.#used.has(bucket)) return this.ensure(bucket, isOrdered, deadline);
    const each = (): CallOptions => ({ timeoutMs: deadline.left("read"), signal: deadline.ends.signal });
    const config = await this.#transport.bucketConfig(bucket, each()).catch(unlessForbidden);
    if (config === undefined || config.consistency === "consistent") return;
    let cursor: string | undefined;
    do {
      const page = await this.#transport
        .listKeys(bucket, { prefix: "", limit: 1, cursor }, each())
        .catch(unlessForbidden);
      if (page !== undefined && page.keys.length > 0) return this.confirm(bucket, isOrdered, deadline);
      cursor = page?.cursor ?? undefined;
    } while (cursor !== undefined);
  }

  async #create(bucket: string, isOrdered: boolean, deadline: Deadline): Promise<void> {
    // A token that may only write cannot read settings. It tries to create the bucket, and else leaves the check to the members.
    const config = await this.#transport
      .bucketConfig(bucket, { timeoutMs: deadline.left("read") })
      .catch(unlessForbidden);
    try {
      if (config?.consistency !== "consistent")
        await this.#transport.setBucketConfig(
          bucket,
          { consistency: "consistent", ...(isOrdered && { ordered: true }) },
          { timeoutMs: deadline.left("read") },
        );
    } catch (error) {
      if (!isForbidden(error) || config !== undefined) throw notCreated(bucket, isOrdered, error);
    }
    this.#known.set(bucket, config !== undefined);
    this.#used.add(bucket);
  }
}

function unlessForbidden(error: unknown): undefined {
  if (!isForbidden(error)) throw error;
}

export function isOtherKind(error: unknown): boolean {
  return error instanceof KvorumError && error.effect === "none" && error.code === "kind-fixed";
}

function isForbidden(error: unknown): boolean {
  return error instanceof KvorumError && error.code === "forbidden";
}

/** The call that needed the bucket has written nothing, even if the bucket was created. */
function notCreated(bucket: string, isOrdered: boolean, error: unknown): unknown {
  if (!(error instanceof KvorumError)) return error;
  const why = isForbidden(error)
    ? `the token lacks the right to configure; an operator can run ${consistentCommand(bucket, isOrdered)}`
    : error.message;
  error.message = `consistentBucket cannot make this bucket consistent: ${why}`;
  return Object.defineProperty(error, "effect", { value: "none" });
}
