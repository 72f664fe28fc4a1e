/** Keeps other writers from the keys of a read until the write that follows it, for up to a second (decision 70). */
import { isWrite, u32At, type Operation } from "@kvorum/core/client";
import { sha256, utf8 } from "#platform";
import type { TransactOptions } from "../connection/request-options.js";
import type { Transport } from "../transports/transport.js";
import { DrawnKey } from "./drawn-key.js";

export type Naming = Pick<TransactOptions, "drawnKey" | "reservation" | "affinity" | "isNextStep">;

/** By then the reservation has lapsed. */
const RELEASE_TIMEOUT_MS = 1_000;

export class Reservation {
  readonly affinity: number;
  readonly #making: "make" | "remake";
  readonly #drawnKey = new DrawnKey();
  /** One of the reads, until a write takes their keys over. */
  #unused: Operation | undefined;

  /**
   * `contested`: the name of the key at which the client has lost. All who lose there reserve at one member, which keeps them in line.
   * `lost`: the reservation of the run that has lost, if it had one.
   */
  constructor(
    readonly transport: Transport,
    contested: string,
    lost: Reservation | undefined,
  ) {
    // Only every other time, or a function that is too slow to win would keep the head of the line to itself.
    this.#making = lost !== undefined && lost.#making === "make" ? "remake" : "make";
    this.affinity = u32At(sha256(utf8(contested)), 0) / 2 ** 32;
  }

  /** The options of a request that is about to be sent: reads make the reservation, and writes use it. */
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
   * Frees the keys if no write has followed. Any request that uses a reservation ends it, even if its condition fails.
   * The caller does not wait for the answer: if the request is lost, the reservation lapses by itself.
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
