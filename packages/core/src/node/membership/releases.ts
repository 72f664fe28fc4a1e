/** Says which members know the messages and formats of this release: protocol 3 (decision 47). */
import { Reader, Writer } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import { noText } from "../../base/no-text.js";
import type { Clock } from "../../ports/clock.js";
import type { FactStore } from "./fact-store.js";
import { allProtocol3Key, protocol3Key, YES } from "./facts.js";
import type { MemberTable } from "./member-table.js";
import { StateFormat } from "./state-format.js";

export class Releases {
  readonly #format: StateFormat;
  #upgradedAtMs: number | undefined;

  constructor(
    readonly facts: FactStore,
    readonly memberTable: MemberTable,
    readonly clock: Pick<Clock, "wallMs">,
  ) {
    this.#format = new StateFormat(facts, memberTable, protocol3Key, allProtocol3Key, () => timed(clock.wallMs()));
    facts.watch(allProtocol3Key, () => (this.#upgradedAtMs = undefined));
  }

  /** Every member, up or down. That stays so, also after a restart. */
  get areAllCurrent(): boolean {
    return this.#format.isKnownToAll;
  }

  /** Whether a write may still be retried whose first attempt came before {@link areAllCurrent}. */
  get isUpgrading(): boolean {
    if (this.#upgradedAtMs === undefined) {
      const times = this.facts.entries(allProtocol3Key).map(({ value }) => timeIn(value));
      if (times.length === 0) return true;
      this.#upgradedAtMs = times.includes(0) ? 0 : Math.max(...times);
    }
    return this.#upgradedAtMs > 0 && this.clock.wallMs() < this.#upgradedAtMs + limits.receiptLifeMs;
  }

  isCurrent(name: string): boolean {
    if (this.areAllCurrent) return true;
    const instance = this.memberTable.instanceOf(name);
    return instance !== undefined && this.facts.isCurrent(instance, protocol3Key);
  }
}

function timed(wallMs: number): Uint8Array {
  const writer = new Writer(noText);
  writer.raw(YES);
  writer.u48(Math.floor(wallMs));
  return writer.take();
}

/** 0 for the fact of a founder: its cluster has never run 0.2. */
function timeIn(fact: Uint8Array): number {
  return fact.length < YES.length + 6 ? 0 : new Reader(noText, fact, YES.length).u48();
}
