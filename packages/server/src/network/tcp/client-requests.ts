/** The requests of one client's connection on their way through the request queue. They keep their order, and share one place in it. */
import type { Clock, Envelope, NetworkHandler } from "@kvorum/core";
import { isTooLate, requestQueue, WAITED_TOO_LONG, type Waiter } from "../../base/request-queue.js";
import type { TcpSession } from "./tcp-peer.js";

/** Waiting requests count towards no budget of memory. If a client sends more, they go on to the node, which has its own limits. */
const HELD_MAX = 64;
const HELD_BYTES_MAX = 32 * 1024;

export class ClientRequests implements Waiter {
  readonly #held: { readonly envelope: Envelope; readonly sinceMs: number }[] = [];
  /** The turn in which this connection last had a place. */
  #turn = -1;
  /** How many bytes had been read by then. */
  #passedBytes = 0;

  constructor(
    readonly session: TcpSession,
    readonly handler: Pick<NetworkHandler, "receive">,
    readonly clock: Clock,
  ) {}

  receive(envelope: Envelope): void {
    const { session } = this;
    if (this.#held.length === 0 && (this.#turn === requestQueue.turn || requestQueue.pass())) {
      this.#tookPlace();
      return this.handler.receive(envelope, session);
    }
    const count = this.#held.push({ envelope, sinceMs: this.clock.monotonicMs() });
    if (count > HELD_MAX || session.pipe.socket.bytesRead - this.#passedBytes > HELD_BYTES_MAX) this.proceed();
    else requestQueue.add(this);
  }

  isLate(): boolean {
    const nowMs = this.clock.monotonicMs();
    return this.#held.every(({ envelope, sinceMs }) => isOverdue(envelope, nowMs - sinceMs));
  }

  proceed(): void {
    const { session } = this;
    requestQueue.remove(this);
    this.#tookPlace();
    const nowMs = this.clock.monotonicMs();
    try {
      // One by one, because a request may close the connection, which calls {@link ended}.
      for (let next = this.#held.shift(); next !== undefined; next = this.#held.shift()) {
        const { requestId, deadlineMs, message } = next.envelope;
        const waitedMs = Math.floor(nowMs - next.sinceMs);
        const leftMs = deadlineMs === 0 ? 0 : Math.max(1, deadlineMs - waitedMs);
        if (isOverdue(next.envelope, waitedMs)) session.reply(requestId, { kind: "failed", failure: WAITED_TOO_LONG });
        else this.handler.receive({ requestId, deadlineMs: leftMs, message }, session);
      }
    } catch (error) {
      this.#held.length = 0;
      session.pipe.failed(error);
    }
  }

  /** A client that leaves an overloaded node has given up. */
  ended(): void {
    if (requestQueue.isBehind) this.#held.length = 0;
    this.proceed();
  }

  #tookPlace(): void {
    if (this.#turn === requestQueue.turn) return;
    this.#turn = requestQueue.turn;
    this.#passedBytes = this.session.pipe.socket.bytesRead;
  }
}

function isOverdue({ requestId, deadlineMs }: Envelope, waitedMs: number): boolean {
  return requestId !== 0 && deadlineMs !== 0 && isTooLate(waitedMs, deadlineMs);
}
