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
  /** When members saw that all run this release; 0 for a founder. */
  #times: readonly number[] | undefined;

  constructor(
    readonly facts: FactStore,
    readonly memberTable: MemberTable,
    readonly clock: Pick<Clock, "wallMs">,
  ) {
    this.#format = new StateFormat(facts, memberTable, protocol3Key, allProtocol3Key, () => timed(clock.wallMs()));
    facts.watch(allProtocol3Key, () => (this.#times = undefined));
  }

  /** Every member, up or down. That stays so, also after a restart. */
  get areAllCurrent(): boolean {
    return this.#format.isKnownToAll;
  }

  /** Whether a write may still be retried whose first attempt came before {@link areAllCurrent}. */
  get isUpgrading(): boolean {
    const times = this.#upgradeTimes;
    if (times.length === 0) return true;
    return times[0] !== 0 && this.clock.wallMs() < (times.at(-1) as number) + limits.receiptLifeMs;
  }

  /** Release 0.2 may have written the versions before this time (I902). Undefined if the cluster has never run it. */
  get upgradedAtMs(): number | undefined {
    // The earliest, because a member that returns after the upgrade may add a much later one.
    const [first = limits.wallMsMax] = this.#upgradeTimes;
    return first === 0 ? undefined : first;
  }

  /** `Got.merging` with {@link upgradedAtMs}, for readers that merge. */
  addedTo(merging: string | undefined): string | undefined {
    const { upgradedAtMs } = this;
    if (upgradedAtMs === undefined) return merging;
    // Every read passes here, so the object is not parsed to add one member.
    return `{"upgradedAtMs":${upgradedAtMs}${merging === undefined ? "}" : `,${merging.slice(1)}`}`;
  }

  get #upgradeTimes(): readonly number[] {
    return (this.#times ??= this.facts
      .entries(allProtocol3Key)
      .map(({ value }) => timeIn(value))
      .sort((a, b) => a - b));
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
