/**
 * A random idempotency key that the client generates for a transaction. The idempotency key determines which members
 * store the transaction record, and those may be down while the owners of the keys that the transaction writes are up.
 * So after `quorum-not-met` the client generates a new idempotency key, unless an attempt with the old one may have
 * taken effect (I553).
 */
import { randomUUID } from "#platform";
import { KvorumError } from "../base/errors.js";

export class DrawnKey {
  #key = randomUUID();
  #isFixed = false;

  /**
   * Calls `send` with the current idempotency key, for one attempt. The next attempt gets a new key only if this one
   * fails with `quorum-not-met`, and no attempt so far can have taken effect. The key determines which members store
   * the record of the transaction's outcome, so a new key may avoid those that are down.
   */
  async use<T>(send: (idempotencyKey: string) => Promise<T>): Promise<T> {
    try {
      return await send(this.#key);
    } catch (error) {
      if (!(error instanceof KvorumError) || error.effect !== "none") this.#isFixed = true;
      else if (error.code === "quorum-not-met" && !this.#isFixed) this.#key = randomUUID();
      throw error;
    }
  }
}
