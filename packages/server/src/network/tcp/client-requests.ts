/**
 * Passes the requests of one client connection through the process's request queue, which limits how many connections
 * begin work in one turn of the event loop, so that turns stay short and an overloaded node still accepts connections.
 * The requests keep their order, and share one place in that queue.
 */
import type { Clock, Envelope, NetworkHandler } from "@kvorum/core";
import { isTooLate, refusalForLibrary, requestQueue, type Waiter } from "../../base/request-queue.js";
import type { TcpSession } from "./tcp-peer.js";

/**
 * How many requests, and how many bytes, of one client connection may wait in the queue that limits how much work
 * begins in one turn of the event loop. No memory budget counts them, so beyond these limits they skip the queue and go
 * to the node, which has limits of its own.
 */
const HELD_MAX = 64;
const HELD_BYTES_MAX = 32 * 1024;

export class ClientRequests implements Waiter {
  readonly #held: { readonly envelope: Envelope; readonly sinceMs: number }[] = [];
  /**
   * The request queue lets only a few connections begin work in each turn of the event loop. This is the number of the
   * last turn in which it let this connection through, whose further requests in that turn need not wait.
   */
  #turn = -1;
  /**
   * How many bytes had been read from the socket when this connection's requests were last allowed to begin. What was
   * read since then is taken as the size of the requests that wait, which `HELD_BYTES_MAX` limits.
   */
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
      // The requests are taken off the list one by one, because handling one may close the connection. That calls
      // {@link ended}, which works on the same list.
      for (let next = this.#held.shift(); next !== undefined; next = this.#held.shift()) {
        const { requestId, deadlineMs, message } = next.envelope;
        const waitedMs = Math.floor(nowMs - next.sinceMs);
        const leftMs = deadlineMs === 0 ? 0 : Math.max(1, deadlineMs - waitedMs);
        if (isOverdue(next.envelope, waitedMs))
          session.reply(requestId, { kind: "failed", failure: refusalForLibrary() });
        else this.handler.receive({ requestId, deadlineMs: leftMs, message }, session);
      }
    } catch (error) {
      this.#held.length = 0;
      session.pipe.failed(error);
    }
  }

  /**
   * Called when the connection has closed. Its requests that have not begun yet are dropped if the process has been
   * backlogged for a while (`isBehind`), because the client has probably given up on them. Otherwise they begin now,
   * except for those that have already used up too much of their timeout.
   */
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
