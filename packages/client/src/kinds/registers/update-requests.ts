/** The requests that update a register: a read, and then a write on the condition that the version is unchanged. */
import type { Key } from "../../base/key.js";
import type { Base, Held, Leader, Requests } from "../../calls/updating/target.js";
import type { Deadline } from "../../base/waits/deadline.js";
import { heldIn, versioned, type Registers } from "./registers.js";
import { UpdateReservation } from "./reservation.js";

/**
 * After this many failed compare-and-sets, an update reserves its key, which makes all other writers wait from its read
 * until its write, for up to a second. The owner queues competing updates, so these can make an update fail twice: once
 * before it is queued, and once if the owner lets several queued updates read at the same time. Further failures
 * suggest that the queue does not help, for example because puts and patches bypass it.
 */
const LOSSES_TO_RESERVE = 3;

export class RegisterRequests implements Requests {
  readonly sharing = ["register"];
  #reservation: UpdateReservation | undefined;
  /**
   * Whether the update may still reserve its key, which makes other writers wait, once its compare-and-set has failed
   * several times. It becomes false if a member rejects the reserving read or its write as invalid, so that the update
   * falls back to ordinary requests. That can happen because both are sent as transactions, whose size limit can be
   * lower than that of a put.
   */
  #mayReserve = true;

  constructor(readonly registers: Registers<unknown>) {}

  async read({ key, losses }: Leader, lostForMs: number, deadline: Deadline): Promise<Base> {
    const { registers } = this;
    const reserves = this.#mayReserve && losses >= LOSSES_TO_RESERVE;
    this.#reservation = reserves ? new UpdateReservation(registers, key, this.#reservation) : undefined;
    const held = await (this.#reservation?.read(key, deadline) ??
      registers.read(key, {}, deadline, lostForMs).then((read) => read && heldIn(read)));
    return this.#baseOf(key, held, this.#reservation);
  }

  yields(): boolean {
    if (this.#reservation === undefined) return false;
    this.#mayReserve = false;
    return true;
  }

  release(): void {
    this.#reservation?.release();
  }

  #baseOf(key: Key, base: Held | undefined, reservation?: UpdateReservation): Base {
    const condition = base === undefined ? { ifAbsent: true } : { ifVersion: base.version };
    return {
      held: base,
      write: async (held, { ttl, expires, explain }, deadline) => {
        const writing = { ttl, expires, explain, ...condition, isNextStep: true };
        const done = await (reservation ?? this.registers).write(key, held.bytes, held.contentType, writing, deadline);
        const { bytes, contentType } = held;
        const written = { bytes, contentType, version: done.version ?? "", expires: done.expires };
        return { written, trace: done.trace, next: this.#baseOf(key, written), resultOf: versioned };
      },
    };
  }
}
