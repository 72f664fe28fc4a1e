/** The option `ordered` of available buckets: the first request for a bucket waits until that is ordered (I992). */
import { bucketCommand, type KeyPage, type WatchQuery } from "@kvorum/core/client";
import { warn } from "#platform";
import { BucketKinds, isForbidden, isOtherKind, unlessForbidden } from "../buckets/kinds.js";
import { KvorumError } from "../errors.js";
import type { Key } from "../base/key.js";
import type { ReadResult } from "../results/read-result.js";
import type { CallOptions, DeleteOptions, GetOptions, PutOptions, WriteResult } from "../connection/request-options.js";
import { Deadline } from "../waits/deadline.js";
import { TransportAround } from "./around.js";
import type { ChangePage, EntryPage, KeyQuery, RangePage, RangeQuery, Transport } from "./transport.js";

export class OrderedKinds extends BucketKinds {
  protected readonly kind = "ordered";

  has(bucket: string): boolean {
    return this.known.has(bucket);
  }

  /** After this client has deleted the bucket. A write without a sort key would not notice, and would create an unordered one. */
  forget(bucket: string): void {
    this.known.delete(bucket);
    this.used.delete(bucket);
  }

  /** A refusal only gives a warning, as in a consistent bucket calls without a sort key still work. The members refuse the others. */
  protected async create(bucket: string, _: boolean, deadline: Deadline): Promise<void> {
    const each = (): CallOptions => ({ timeoutMs: deadline.left("read") });
    const config = await this.transport.bucketConfig(bucket, each()).catch(unlessForbidden);
    try {
      if (config?.ordered !== true) await this.transport.setBucketConfig(bucket, { ordered: true }, each());
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      // The call that needed the bucket has written nothing, even if the bucket has become ordered.
      if (!isForbidden(error) && !isOtherKind(error)) throw Object.defineProperty(error, "effect", { value: "none" });
      const why = isForbidden(error)
        ? `the token lacks the configure permission; an operator can run ${bucketCommand(bucket, "--ordered")}`
        : error.message;
      // A token that may not read the settings cannot tell whether the bucket is ordered already.
      if (config !== undefined && !this.used.has(bucket))
        warn("KVORUM_NOT_ORDERED", `the option ordered cannot make the bucket ${bucket} ordered: ${why}`);
    }
    this.known.set(bucket, config !== undefined);
    this.used.add(bucket);
  }
}

export class OrderingTransport extends TransportAround {
  constructor(
    inner: Transport,
    readonly kinds: OrderedKinds,
  ) {
    super(inner);
  }

  override get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult> {
    return this.#run("read", bucket, options, (each) => this.inner.get(bucket, key, each));
  }

  override put(bucket: string, key: Key, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    return this.#run("write", bucket, options, (each) => this.inner.put(bucket, key, value, each));
  }

  override delete(bucket: string, key: Key, options: DeleteOptions): Promise<WriteResult> {
    return this.#run("write", bucket, options, (each) => this.inner.delete(bucket, key, each));
  }

  override watch(query: WatchQuery, options: CallOptions): Promise<ChangePage> {
    return this.#run("read", query.bucket, options, (each) => this.inner.watch(query, each));
  }

  override listKeys(bucket: string, query: KeyQuery, options: CallOptions): Promise<KeyPage> {
    return this.#run("read", bucket, options, (each) => this.inner.listKeys(bucket, query, each));
  }

  override listEntries(bucket: string, query: KeyQuery, options: CallOptions): Promise<EntryPage> {
    return this.#run("read", bucket, options, (each) => this.inner.listEntries(bucket, query, each));
  }

  override range(bucket: string, key: string, query: RangeQuery, options: GetOptions): Promise<RangePage> {
    return this.#run("read", bucket, options, (each) => this.inner.range(bucket, key, query, each));
  }

  #run<O extends CallOptions, R>(
    use: "read" | "write",
    bucket: string,
    options: O,
    send: (options: O) => Promise<R>,
  ): Promise<R> {
    const { kinds } = this;
    const isKnown = kinds.has(bucket);
    if (isKnown && use === "read") return send(options);
    const { timeoutMs = this.defaultTimeoutMs, signal } = options;
    const deadline = new Deadline(timeoutMs, { signal, closed: this.closed });
    const work = (): Promise<R> => send(isKnown ? options : { ...options, timeoutMs: deadline.left("read") });
    return use === "read"
      ? kinds.ensureOnce(bucket, true, deadline).then(work)
      : kinds.using(bucket, true, deadline, work);
  }
}
