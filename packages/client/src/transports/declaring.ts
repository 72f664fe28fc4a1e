/** The options `merge` and `indexes`: requests wait until the bucket has what they need, also if it was deleted and is used again (I1200, I1203). */
import { indexText } from "@kvorum/core/client";
import type { Declaration, Need } from "../buckets/declaration.js";
import { KvorumError } from "../errors.js";
import type { Key } from "../base/key.js";
import type { ReadResult } from "../results/read-result.js";
import type { CallOptions, GetOptions } from "../connection/request-options.js";
import { now } from "../waits/time.js";
import { PreparingTransport } from "./preparing.js";
import type { FindPage, FindQuery, Transport } from "./transport.js";

/** After the rules could not be restored, as during a network partition, writes go on without them for this long. */
const RESTORE_PAUSE_MS = 30_000;

export class DeclaringTransport extends PreparingTransport {
  #restoreFromMs = 0;

  constructor(
    inner: Transport,
    readonly declaration: Declaration,
  ) {
    super(inner);
  }

  /** The read of an update is the first step of a write, which needs the rules that it reports. */
  override get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult> {
    const send = (each: GetOptions): Promise<ReadResult> => this.inner.get(bucket, key, each);
    if (options.lostForMs === undefined) return this.run("read", bucket, options, send);
    return this.run("write", bucket, options, send).then(async (read) =>
      read.merging.merge === undefined && (await this.#restore("write", options)) ? send(options) : read,
    );
  }

  /** The member compares the paths too, because an operator may change them at any time. */
  override find(bucket: string, query: FindQuery, options: GetOptions): Promise<FindPage> {
    const { index } = query;
    const declared = indexText(this.declaration.model.indexes, index);
    return this.run({ index }, bucket, options, (each) => this.inner.find(bucket, { ...query, declared }, each));
  }

  protected run<O extends CallOptions, R>(
    need: Need,
    _: string,
    options: O,
    send: (options: O) => Promise<R>,
  ): Promise<R> {
    if (this.declaration.isReady(need)) return this.#send(need, options, send);
    const deadline = this.deadlineOf(options);
    return this.declaration
      .prepare(need, deadline)
      .then(() => this.#send(need, { ...options, timeoutMs: deadline.left("read") }, send));
  }

  #send<O extends CallOptions, R>(need: Need, options: O, send: (options: O) => Promise<R>): Promise<R> {
    if (need === "read") return send(options);
    return send(options).then(
      (result) => {
        const { after } = result as { readonly after?: ReadResult };
        if (after === undefined || after.merging.merge !== undefined) return result;
        return this.#restore(need, options).then(() => result);
      },
      async (error: unknown) => {
        // That is how members refuse an increment without its rule, and a search without its index. One may also have heard of them just too late.
        const code = need === "write" ? "bad-parameter" : "not-found";
        const mayLack = error instanceof KvorumError && error.code === code && error.effect === "none";
        if (mayLack && (await this.#restore(need, options))) return send(options);
        throw error;
      },
    );
  }

  /** After a sign that the bucket was deleted. Resolves with whether it has what the call needs now. */
  async #restore(need: Need, options: CallOptions): Promise<boolean> {
    const { declaration } = this;
    if (!declaration.expects(need) || now() < this.#restoreFromMs) return false;
    try {
      await declaration.prepare(need, this.deadlineOf(options));
      return declaration.expects(need);
    } catch {
      if (need === "write") this.#restoreFromMs = now() + RESTORE_PAUSE_MS;
      return false;
    }
  }
}
