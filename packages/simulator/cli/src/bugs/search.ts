/** Checks that bugs are found by all that their patches name. */
import type { Bug } from "./bug.js";
import { CheckoutCopy } from "./checkout-copy.js";
import { changesOf } from "./patch.js";
import { findByTest } from "./test-run.js";

/** Takes one bug at a time. The checkout must be built. */
export class BugSearch {
  #copy: CheckoutCopy | undefined;

  constructor(readonly root: string) {}

  /**
   * Returns how each of its finders has found the bug.
   * @throws PatchError if one has not
   */
  async find({ diff, finders }: Bug): Promise<string[]> {
    const changes = changesOf(this.root, diff);
    const findings: string[] = [];
    for (const finder of finders)
      findings.push(await findByTest((this.#copy ??= new CheckoutCopy(this.root)), changes, finder));
    return findings;
  }

  close(): void {
    this.#copy?.remove();
  }
}
