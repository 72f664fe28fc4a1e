/**
 * Makes a bucket strongly consistent when a client first uses it through `consistentBucket`, and explains why if that
 * is not possible. If the bucket is deleted later, a write or an update creates it again. Reads do not, except for a
 * new watch that filters by sort key (I552).
 */
import { consistentCommand } from "@kvorum/core/client";
import { BucketKinds, isForbidden, isOtherKind, unlessForbidden } from "../../transports/kinds.js";
import { KvorumError } from "../../base/errors.js";
import type { CallOptions } from "../../port/request-options.js";
import type { Deadline } from "../../base/waits/deadline.js";
import { tracked } from "../../base/waits/read-tracking.js";

/**
 * Remembers which buckets one client has found to be strongly consistent. This is only a cache: members reject requests
 * for registers in other buckets, so no guarantee depends on it.
 */
export class ConsistentKinds extends BucketKinds {
  protected readonly kind = "consistent";

  /**
   * Runs `read`, a strongly consistent read of `key` or of the items under it. At the client's first use of the bucket,
   * it first makes the bucket strongly consistent. If the bucket is deleted after that first use, the read is rejected,
   * because a deleted bucket counts as eventually consistent. This then resolves with undefined, as for a missing key,
   * and does not create the bucket again.
   */
  reading<T>(
    bucket: string,
    key: string,
    isOrdered: boolean,
    deadline: Deadline,
    read: () => Promise<T>,
  ): Promise<T | undefined> {
    if (!this.used.has(bucket)) return this.ensure(bucket, isOrdered, deadline).then(read);
    return read().catch(async (error: unknown) => {
      if (!isOtherKind(error)) throw error;
      return (await this.isDeleted(bucket, [key], deadline)) ? undefined : read();
    });
  }

  /**
   * Whether the bucket has been deleted. Call it after a strongly consistent read of `keys` has failed with
   * `kind-fixed`, which says that the bucket is not strongly consistent. A deleted bucket is eventually consistent and
   * empty, so this tries eventually consistent reads of the same keys. It returns false if those reads find a value, or
   * if they are rejected too, because some member still knows the bucket as strongly consistent.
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
      const reads = await Promise.all(keys.map((key) => this.transport.get(bucket, key, options)));
      return reads.every(({ siblings }) => siblings.length === 0);
    } catch (error) {
      if (isOtherKind(error) || (error instanceof KvorumError && error.code === "bad-parameter")) return false;
      throw error;
    }
  }

  /**
   * Makes sure that the bucket is strongly consistent, like {@link ensure}, but reads its settings again even if they
   * are cached, provided that the token may read them. If the bucket has been deleted, this creates it again. It serves
   * lists and watches, whose requests do not say which kind of bucket they expect, so no member would reject them in an
   * eventually consistent one.
   */
  confirm(bucket: string, isOrdered: boolean, deadline: Deadline): Promise<void> {
    if (this.known.get(bucket) === true) this.known.delete(bucket);
    return this.ensure(bucket, isOrdered, deadline);
  }

  /**
   * Reads the bucket's settings to make sure that it is strongly consistent, and makes it so at the client's first use.
   * Unlike {@link confirm}, it does not create a bucket again that has been deleted since then. A bucket counts as
   * deleted if it is no longer strongly consistent, and no key can be listed in it. After the first use, nothing is
   * checked if the token may not read the settings.
   */
  async confirmUnlessDeleted(bucket: string, isOrdered: boolean, deadline: Deadline): Promise<void> {
    if (!this.used.has(bucket)) return this.ensure(bucket, isOrdered, deadline);
    const each = (): CallOptions => ({ timeoutMs: deadline.left("read"), signal: deadline.ends.signal });
    const config = await tracked(this.transport.bucketConfig(bucket, each())).catch(unlessForbidden);
    if (config === undefined || config.consistency === "consistent") return;
    let cursor: string | undefined;
    do {
      const page = await this.transport
        .listKeys(bucket, { prefix: "", limit: 1, cursor }, each())
        .catch(unlessForbidden);
      if (page !== undefined && page.keys.length > 0) return this.confirm(bucket, isOrdered, deadline);
      cursor = page?.cursor ?? undefined;
    } while (cursor !== undefined);
  }

  /**
   * Makes the bucket strongly consistent, unless it already is.
   * @throws KvorumError such as `kind-fixed` if the bucket is eventually consistent and has keys, or `forbidden` if the
   * token may read its settings but not change them.
   */
  protected async create(bucket: string, isOrdered: boolean, deadline: Deadline): Promise<void> {
    // A token that may only write cannot read the settings. The client then tries to create the bucket anyway. If that
    // is forbidden too, it continues, because members reject requests if the bucket has the wrong kind.
    const config = await this.transport
      .bucketConfig(bucket, { timeoutMs: deadline.left("read") })
      .catch(unlessForbidden);
    try {
      if (config?.consistency !== "consistent")
        await this.transport.setBucketConfig(
          bucket,
          { consistency: "consistent", ...(isOrdered && { ordered: true }) },
          { timeoutMs: deadline.left("read") },
        );
    } catch (error) {
      if (!isForbidden(error) || config !== undefined) throw notCreated(bucket, isOrdered, error);
    }
    this.known.set(bucket, config !== undefined);
    this.used.add(bucket);
  }
}

/**
 * Rewords the error of a failed attempt to make a bucket strongly consistent. Its `effect` becomes "none", because the
 * program's call has written nothing, even if the change of the settings may have taken effect.
 */
function notCreated(bucket: string, isOrdered: boolean, error: unknown): unknown {
  if (!(error instanceof KvorumError)) return error;
  const why = isForbidden(error)
    ? `the token lacks the configure permission; an operator can run ${consistentCommand(bucket, isOrdered)}`
    : error.message;
  error.message = `consistentBucket cannot make this bucket consistent: ${why}`;
  return Object.defineProperty(error, "effect", { value: "none" });
}
