/** Says whether versions may have change records and touches, which members of release 0.1 cannot read (decision 63). */
import type { FactStore } from "./fact-store.js";
import type { MemberTable } from "./member-table.js";

export class StateFormat {
  #isKnownToAll = false;

  constructor(
    readonly facts: Pick<FactStore, "isCurrent">,
    readonly memberTable: Pick<MemberTable, "members">,
  ) {}

  /**
   * Whether every member, up or down, has published that it reads format 3. That stays so: no earlier release is
   * admitted from then on, so this node need not wait for the facts of a member that joins.
   */
  get isKnownToAll(): boolean {
    return (this.#isKnownToAll ||= this.memberTable.members().every(({ instance }) => this.facts.isCurrent(instance)));
  }
}
