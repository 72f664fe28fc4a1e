/**
 * Implements the option `ordered` of eventually consistent buckets, with which a key can have many items, sorted by
 * their sort keys. The first request for a bucket waits while the client tries to turn that on in the bucket's settings
 * (I992).
 */
import { bucketCommand } from "@kvorum/core/client";
import { warn } from "#platform";
import { BucketKinds, isForbidden, isOtherKind, unlessForbidden } from "./kinds.js";
import { KvorumError } from "../base/errors.js";
import type { CallOptions } from "../port/request-options.js";
import type { Deadline } from "../base/waits/deadline.js";
import { PreparingTransport } from "./preparing.js";
import type { Transport } from "../port/transport.js";

export class OrderedKinds extends BucketKinds {
  protected readonly kind = "ordered";

  has(bucket: string): boolean {
    return this.known.has(bucket);
  }

  /**
   * Forgets that a bucket is ordered, because this client has deleted it. Otherwise the next write without a sort key
   * would succeed, and would create the bucket again as an unordered one.
   */
  forget(bucket: string): void {
    this.known.delete(bucket);
    this.used.delete(bucket);
  }

  /**
   * Makes the bucket ordered, unless it already is. In an ordered bucket, a key can have many items, each with a sort
   * key. If the token lacks the permission, or the bucket already has unordered keys, this does not fail, and at most
   * warns. Calls without a sort key still work then, and the members reject calls that have a sort key.
   */
  protected async create(bucket: string, _: boolean, deadline: Deadline): Promise<void> {
    const each = (): CallOptions => ({ timeoutMs: deadline.left("read") });
    const config = await this.transport.bucketConfig(bucket, each()).catch(unlessForbidden);
    try {
      if (config?.ordered !== true) await this.transport.setBucketConfig(bucket, { ordered: true }, each());
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      // This error is passed on to the program's call, which has not been sent yet. So its `effect` must say that
      // nothing was written, even if the change of the settings may have taken effect.
      if (!isForbidden(error) && !isOtherKind(error)) throw Object.defineProperty(error, "effect", { value: "none" });
      const why = isForbidden(error)
        ? `the token lacks the configure permission; an operator can run ${bucketCommand(bucket, "--ordered")}`
        : error.message;
      // Warn only once, and only if the settings could be read (`config`). If the token may not read them, the bucket
      // may well be ordered already.
      if (config !== undefined && !this.used.has(bucket))
        warn("KVORUM_NOT_ORDERED", `the option ordered cannot make the bucket ${bucket} ordered: ${why}`);
    }
    this.known.set(bucket, config !== undefined);
    this.used.add(bucket);
  }
}

export class OrderingTransport extends PreparingTransport {
  constructor(
    inner: Transport,
    readonly kinds: OrderedKinds,
  ) {
    super(inner);
  }

  protected run<O extends CallOptions, R>(
    use: "read" | "write",
    bucket: string,
    options: O,
    send: (options: O) => Promise<R>,
  ): Promise<R> {
    const { kinds } = this;
    const isKnown = kinds.has(bucket);
    if (isKnown && use === "read") return send(options);
    const deadline = this.deadlineOf(options);
    const work = (): Promise<R> => send(isKnown ? options : { ...options, timeoutMs: deadline.left("read") });
    return use === "read"
      ? kinds.ensureOnce(bucket, true, deadline).then(work)
      : kinds.using(bucket, true, deadline, work);
  }
}
