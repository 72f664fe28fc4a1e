/**
 * The transport of a client with the option `offline`, whose `connect` returns without waiting for the cluster. Until
 * the client has the ring, each call that accesses keys first fetches it. If that fails, the call fails as it would in
 * an outage.
 */
import type { Operation, Transacted } from "@kvorum/core/client";
import type { RawClient } from "../connection/raw-client.js";
import type { CallOptions, TransactOptions } from "../port/request-options.js";
import { PreparingTransport } from "./preparing.js";

export class UnconnectedTransport extends PreparingTransport {
  /**
   * The pending request for the ring, if the client has none yet. All calls that wait for the ring share this request.
   */
  #asking: Promise<void> | undefined;

  constructor(override readonly inner: RawClient) {
    super(inner);
  }

  override transact(operations: readonly Operation[], options: TransactOptions): Promise<Transacted> {
    return this.run("write", "", options, (each) => this.inner.transact(operations, each));
  }

  protected run<O extends CallOptions, R>(
    _use: "read" | "write",
    _bucket: string,
    options: O,
    send: (options: O) => Promise<R>,
  ): Promise<R> {
    if (this.inner.session.ring !== undefined) return send(options);
    const deadline = this.deadlineOf(options);
    this.#asking ??= this.inner.session.refreshRing().finally(() => (this.#asking = undefined));
    return deadline.within("read", this.#asking).then(() => send({ ...options, timeoutMs: deadline.left("read") }));
  }
}
