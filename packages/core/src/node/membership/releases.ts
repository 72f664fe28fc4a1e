/** Says which members know the messages and formats of this release: protocol 3 (decision 47). */
import type { FactStore } from "./fact-store.js";
import { allProtocol3Key, protocol3Key } from "./facts.js";
import type { MemberTable } from "./member-table.js";
import { StateFormat } from "./state-format.js";

export class Releases {
  readonly #format: StateFormat;

  constructor(
    readonly facts: FactStore,
    readonly memberTable: MemberTable,
  ) {
    this.#format = new StateFormat(facts, memberTable, protocol3Key, allProtocol3Key);
  }

  /** Every member, up or down. That stays so, also after a restart. */
  get areAllCurrent(): boolean {
    return this.#format.isKnownToAll;
  }

  isCurrent(name: string): boolean {
    if (this.areAllCurrent) return true;
    const instance = this.memberTable.instanceOf(name);
    return instance !== undefined && this.facts.isCurrent(instance, protocol3Key);
  }
}
