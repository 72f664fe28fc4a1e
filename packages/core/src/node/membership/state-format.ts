/** Says whether versions may have change records and touches, which members of release 0.1 cannot read (decision 63). */
import type { FactStore } from "./fact-store.js";
import { adminKey, upgradedKey, YES } from "./facts.js";
import type { MemberTable } from "./member-table.js";

export class StateFormat {
  #isKnownToAll: boolean;

  constructor(
    readonly facts: Pick<FactStore, "isCurrent" | "entries" | "publish" | "watch">,
    readonly memberTable: Pick<MemberTable, "members">,
  ) {
    this.#isKnownToAll = facts.entries(upgradedKey).length > 0;
    facts.watch(upgradedKey, () => (this.#isKnownToAll = true));
    facts.watch(adminKey, () => this.#findOut());
  }

  /**
   * Whether every member, up or down, reads format 3. That stays so: no earlier release is admitted from then on, so
   * this node need not wait for the facts of a member that joins, and neither after a restart.
   */
  get isKnownToAll(): boolean {
    this.#findOut();
    return this.#isKnownToAll;
  }

  #findOut(): void {
    const { facts, memberTable } = this;
    if (this.#isKnownToAll || !memberTable.members().every(({ instance }) => facts.isCurrent(instance))) return;
    this.#isKnownToAll = true;
    // If this disk refuses the fact, another member publishes it.
    facts.publish(upgradedKey, YES, () => {});
  }
}
