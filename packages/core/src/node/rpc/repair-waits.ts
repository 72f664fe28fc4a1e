/**
 * Limits the memory of requests that have responded to their client but still wait for the remaining owners. Reads wait
 * in order to repair stale owners (Dynamo §4.5), and writes in order to store hints for owners that do not reply.
 */

import { assert } from "../../base/assert.js";

/**
 * A read or write that has responded to its client may go on waiting for the remaining owners, to repair them or to
 * store hints. This is the estimated memory of such a request, in addition to the key's state that it keeps.
 */
const OVERHEAD_BYTES = 1_024;

export class RepairWaits {
  #bytes = 0;

  constructor(readonly bytesMax: number) {}

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Reserves memory for a read or write that has responded to its client, but keeps a state of this size in order to
   * repair the remaining owners or to store hints for them. Returns undefined if all such requests together would
   * exceed `bytesMax`. Otherwise returns a function that releases the memory, and must be called once.
   */
  enter(stateBytes: number): (() => void) | undefined {
    const bytes = stateBytes + OVERHEAD_BYTES;
    if (this.#bytes + bytes > this.bytesMax) return undefined;
    this.#bytes += bytes;
    return () => {
      this.#bytes -= bytes;
      assert(this.#bytes >= 0, "a waiting request releases its memory once");
    };
  }
}
