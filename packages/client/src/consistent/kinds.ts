/** Makes a bucket consistent when a client first uses it as such, and says why if it cannot be. After a deletion, only a write does so again (SPEC, I552). */
import { consistentCommand } from "@kvorum/core/client";
import { BucketKinds, isForbidden, isOtherKind, unlessForbidden } from "../buckets/kinds.js";
import { KvorumError } from "../errors.js";
import type { CallOptions } from "../connection/request-options.js";
import type { Deadline } from "../waits/deadline.js";
import { tracked } from "../waits/read-tracking.js";

/** One for each client. The members refuse registers in other buckets, so no guarantee depends on what it remembers. */
export class ConsistentKinds extends BucketKinds {
  protected readonly kind = "consistent";

  /** Runs a read of `key` or of its items. Gives undefined if the bucket was deleted since this client's first call. */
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
      const reads = await Promise.all(keys.map((key) => this.transport.get(bucket, key, options)));
      return reads.every(({ siblings }) => siblings.length === 0);
    } catch (error) {
      if (isOtherKind(error) || (error instanceof KvorumError && error.code === "bad-parameter")) return false;
      throw error;
    }
  }

  /** Like {@link ensure}, but asks again if the token may. A list or a watch does not name the kind of its keys, so no member would refuse it. */
  confirm(bucket: string, isOrdered: boolean, deadline: Deadline): Promise<void> {
    if (this.known.get(bucket) === true) this.known.delete(bucket);
    return this.ensure(bucket, isOrdered, deadline);
  }

  /** Like {@link confirm}, but a bucket that was deleted since the client's first call stays so. */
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

  /** @throws KvorumError `kind-fixed` if the bucket is available and has keys, `forbidden` if the token may not create it. */
  protected async create(bucket: string, isOrdered: boolean, deadline: Deadline): Promise<void> {
    // A token that may only write cannot read settings. It tries to create the bucket, and else leaves the check to the members.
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

/** The call that needed the bucket has written nothing, even if the bucket was created. */
function notCreated(bucket: string, isOrdered: boolean, error: unknown): unknown {
  if (!(error instanceof KvorumError)) return error;
  const why = isForbidden(error)
    ? `the token lacks the configure permission; an operator can run ${consistentCommand(bucket, isOrdered)}`
    : error.message;
  error.message = `consistentBucket cannot make this bucket consistent: ${why}`;
  return Object.defineProperty(error, "effect", { value: "none" });
}
