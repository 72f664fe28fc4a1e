/** A node of 0.2 has no route for siblings. It gets them as puts with the same context, which can stop half way. */
import { CliError } from "../../exit.js";

export class OneByOne {
  #isNeeded = false;

  async unless(together: () => Promise<void>, oneByOne: () => Promise<void>): Promise<void> {
    try {
      if (!this.#isNeeded) return await together();
    } catch (error) {
      if (!(error instanceof CliError) || error.problem.status !== 405) throw error;
      this.#isNeeded = true;
    }
    await oneByOne();
  }
}
