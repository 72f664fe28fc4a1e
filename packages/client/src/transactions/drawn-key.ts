/**
 * An idempotency key that the client draws for a transaction. It decides which members hold the transaction's record, and these may be down while the
 * keys' owners are up. So after a missed quorum the client draws another one, unless a request with the first may have taken effect (SPEC, I553).
 */
import { randomUUID } from "#platform";
import { KvorumError } from "../errors.js";

export class DrawnKey {
  #key = randomUUID();
  #isFixed = false;

  /** Sends one attempt. */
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
