/**
 * A *reservation* makes other writers of some keys wait from a client's read until its following write, normally for at
 * most a second. A client uses one after another client has written first, so that its own next attempt is likely to
 * succeed (decision 70). A transaction can do so after one such failure, and an update of a strongly consistent key
 * after several.
 */
import { isWrite, u32At, type Operation } from "@kvorum/core/client";
import { sha256, utf8 } from "#platform";
import type { TransactOptions } from "../port/request-options.js";
import type { Transport } from "../port/transport.js";
import { DrawnKey } from "../port/drawn-key.js";

export type Naming = Pick<TransactOptions, "drawnKey" | "reservation" | "affinity" | "isNextStep">;

/**
 * The timeout of the request by which a client releases keys that it had reserved against other writers. There is no
 * point in waiting longer, because such a reservation has normally expired by itself by then.
 */
const RELEASE_TIMEOUT_MS = 1_000;

export class Reservation {
  readonly affinity: number;
  readonly #making: "make" | "remake";
  readonly #drawnKey = new DrawnKey();
  /**
   * One of the read operations that have reserved keys, so that other writers of those keys wait. `release` needs it,
   * because its request must name a reserved key. It is undefined before the first read, and once a write has ended the
   * reservation.
   */
  #unused: Operation | undefined;

  /**
   * Prepares to reserve keys for the next attempt of a transaction or an update, so that other writers wait from its
   * read until its write. `contested` identifies the key that another client has changed first, which made the last
   * attempt fail. Its hash (`affinity`) selects the coordinator, so all clients that fail on that key queue at the same
   * member. `lost` is the reservation of the failed attempt, if it had one.
   */
  constructor(
    readonly transport: Transport,
    contested: string,
    lost: Reservation | undefined,
  ) {
    // The member queues a reservation that is requested with `remake` ahead of those with `make`. So a client that has
    // failed despite a reservation uses `remake`, but never twice in a row. Otherwise a client whose work between its
    // read and its write always takes longer than a reservation lasts would stay at the front, and block all others.
    this.#making = lost !== undefined && lost.#making === "make" ? "remake" : "make";
    this.affinity = u32At(sha256(utf8(contested)), 0) / 2 ** 32;
  }

  /**
   * Returns the options that tie a request with these `operations` to this reservation. A request that only reads
   * reserves its keys, which makes other writers wait. A request that writes is exempt from that wait, and ends the
   * reservation.
   */
  naming(operations: readonly Operation[]): Naming {
    const writes = operations.some(isWrite);
    this.#unused = writes ? undefined : operations[0];
    return {
      drawnKey: this.#drawnKey,
      reservation: writes ? "use" : this.#making,
      affinity: this.affinity,
      isNextStep: true,
    };
  }

  /**
   * Lets the other writers of the reserved keys continue, if no write of this client has ended the reservation. It
   * sends a transaction that only checks a condition, because any request that uses a reservation ends it, even if its
   * condition fails. The response is not awaited: if the request is lost, the reservation expires by itself.
   */
  release(): void {
    if (this.#unused === undefined) return;
    const options = {
      drawnKey: this.#drawnKey,
      reservation: "use",
      affinity: this.affinity,
      isNextStep: true,
      timeoutMs: RELEASE_TIMEOUT_MS,
    } as const;
    this.transport.transact([{ ...this.#unused, op: "check", ifAbsent: true }], options).catch(() => {});
  }
}
