/** Checks that bugs are found by all that their patches name. */
import type { Bug, Finder } from "./bug.js";
import { Bundler } from "./bundler.js";
import { CheckoutCopy } from "./checkout-copy.js";
import { changesOf } from "./patch.js";
import { findBySimulation } from "./simulation.js";
import { findByTest } from "./test-run.js";

/** Takes one bug at a time. For bugs that name a test, the checkout must be built. */
export class BugSearch {
  readonly #bundler: Bundler;
  #copy: CheckoutCopy | undefined;

  constructor(readonly root: string) {
    this.#bundler = new Bundler(root);
  }

  /**
   * Returns how the wanted finders have found the bug.
   * @throws PatchError if one has not
   */
  async find(bug: Bug, isWanted: (finder: Finder) => boolean = () => true): Promise<string[]> {
    const [changes, finders] = [changesOf(this.root, bug.diff), bug.finders.filter(isWanted)];
    const simulated = finders.filter((finder) => finder.kind !== "test");
    const findings = simulated.length === 0 ? [] : await findBySimulation(this.#bundler, changes, simulated);
    for (const finder of finders.filter((finder) => finder.kind === "test"))
      findings.push(...(await findByTest((this.#copy ??= new CheckoutCopy(this.root)), changes, finder)));
    return findings;
  }

  close(): Promise<void> {
    this.#copy?.remove();
    return this.#bundler.close();
  }
}
