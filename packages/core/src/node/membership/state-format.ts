/** Says whether all members read a format. By default that is format 3, with change records and touches, which 0.1 lacks (decision 63). */
import type { FactStore } from "./fact-store.js";
import { adminKey, upgradedKey, YES } from "./facts.js";
import type { MemberTable } from "./member-table.js";

export class StateFormat {
  #isKnownToAll: boolean;

  constructor(
    readonly facts: Pick<FactStore, "isCurrent" | "entries" | "publish" | "watch">,
    readonly memberTable: Pick<MemberTable, "members">,
    readonly ownKey: string = adminKey,
    readonly allKey: string = upgradedKey,
    readonly allValue: () => Uint8Array = () => YES,
  ) {
    this.#isKnownToAll = facts.entries(allKey).length > 0;
    facts.watch(allKey, () => (this.#isKnownToAll = true));
    facts.watch(ownKey, () => this.#findOut());
  }

  /**
   * Whether every member, up or down, reads it. That stays so: no earlier release is admitted from then on, so
   * this node need not wait for the facts of a member that joins, and neither after a restart.
   */
  get isKnownToAll(): boolean {
    this.#findOut();
    return this.#isKnownToAll;
  }

  #findOut(): void {
    const { facts, memberTable } = this;
    if (this.#isKnownToAll || !memberTable.members().every(({ instance }) => facts.isCurrent(instance, this.ownKey)))
      return;
    this.#isKnownToAll = true;
    // If this disk refuses the fact, another member publishes it.
    facts.publish(this.allKey, this.allValue(), () => {});
  }
}
