/**
 * The read and the write of an update whose compare-and-set has failed several times. The owner queues competing
 * updates, but puts and patches bypass that queue, and could starve an update forever. So such an update sends its read
 * and its write as transactions. The read reserves the key, which makes other writers wait until the write, for up to a
 * second (I385).
 */
import type { Operation, OperationResult } from "@kvorum/core/client";
import { ConditionFailedError } from "../../base/errors.js";
import { itemKeyOf, nameOf, type Key } from "../../base/key.js";
import type { WriteResult } from "../../port/request-options.js";
import { Reservation } from "../../calls/reservation.js";
import type { Deadline } from "../../base/waits/deadline.js";
import type { ConsistentPutOptions } from "../../options/consistent.js";
import { heldFrom, type Held, type Registers } from "./registers.js";

export class UpdateReservation extends Reservation {
  constructor(
    readonly registers: Registers<unknown>,
    key: Key,
    lost: Reservation | undefined,
  ) {
    super(registers.transport, nameOf(registers.name, key), lost);
  }

  async read(key: Key, deadline: Deadline): Promise<Held | undefined> {
    return heldFrom(await this.#send({ op: "get", bucket: this.registers.name, ...itemKeyOf(key) }, deadline));
  }

  /**
   * Writes the update's result, as a transaction with one operation. The preceding `read` has reserved the key, so that
   * its other writers wait, and this write ends that reservation. An update calls it in place of
   * {@link Registers.write}, with the same arguments.
   */
  async write(
    key: Key,
    bytes: Uint8Array,
    contentType: string,
    options: ConsistentPutOptions,
    deadline: Deadline,
  ): Promise<Pick<WriteResult, "version" | "expires" | "trace">> {
    const { ifVersion, ifAbsent } = options;
    const put = this.registers.putOperation(itemKeyOf(key), bytes, contentType, options);
    const result = await this.#send({ ...put, ifVersion, ifAbsent }, deadline);
    if (result === undefined) throw new ConditionFailedError("the key has changed since it was read");
    return { version: result.version, expires: result.expiresAtMs };
  }

  /**
   * Sends a transaction with one operation, and returns its result. Returns undefined if the operation's condition has
   * failed.
   */
  async #send(operation: Operation, deadline: Deadline): Promise<OperationResult | undefined> {
    const isRead = operation.op === "get";
    const { results } = await this.transport.transact([operation], {
      timeoutMs: deadline.left(isRead ? "read" : "write"),
      signal: deadline.ends.signal,
      ...this.naming([operation]),
    });
    return results[0];
  }
}
