/** Says which members know the messages and formats of protocol 3 (decision 47). */
import { Reader, Writer } from "../../base/bytes.js";
import { stampMs } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import { noText } from "../../base/no-text.js";
import type { TimeOfRelease02 } from "../../merging/release-0.2.js";
import type { Clock } from "../../ports/clock.js";
import type { Ring } from "../../ring/ring.js";
import type { FactStore } from "./fact-store.js";
import { allProtocol3Key, protocol3Key, protocol4Key, YES } from "./facts.js";
import type { MemberTable } from "./member-table.js";
import { StateFormat } from "./state-format.js";

/** A member's fact that all run this release. */
interface Upgraded {
  /** 0 for the fact of a founder: its cluster has never run 0.2. */
  readonly atMs: number;
  /** Whether the member came from 0.2 or earlier at that very start. */
  readonly isDirect: boolean;
}

export class Releases {
  readonly #format: StateFormat;
  #upgrades: readonly Upgraded[] | undefined;
  /** Every read asks for it, and it changes only with these two. */
  #last: { readonly upgrades: readonly Upgraded[]; readonly ring: Ring; readonly time: TimeOfRelease02 } | undefined;

  /** `isDirect`: whether a release before 0.3 was the last to use this node's folder. */
  constructor(
    readonly facts: FactStore,
    readonly memberTable: MemberTable,
    readonly clock: Pick<Clock, "wallMs">,
    readonly isDirect: boolean,
  ) {
    const fact = (): Uint8Array => encodeUpgraded({ atMs: clock.wallMs(), isDirect });
    this.#format = new StateFormat(facts, memberTable, protocol3Key, allProtocol3Key, fact);
    facts.watch(allProtocol3Key, () => (this.#upgrades = undefined));
  }

  /** A cluster's only member hears no gossip, which would make it note the time of its upgrade. */
  start(): void {
    void this.areAllCurrent;
  }

  /** Every member, up or down. That stays so, also after a restart. */
  get areAllCurrent(): boolean {
    return this.#format.isKnownToAll;
  }

  /** Whether a write may still be retried whose first attempt came before {@link areAllCurrent}. */
  get isUpgrading(): boolean {
    const upgrades = this.#earliestFirst;
    const last = upgrades.at(-1);
    return last === undefined || (upgrades[0]?.atMs !== 0 && this.clock.wallMs() < last.atMs + limits.receiptLifeMs);
  }

  /** Undefined if the cluster has never run that release (I902). */
  get timeOfRelease02(): TimeOfRelease02 | undefined {
    const upgrades = this.#earliestFirst;
    // The earliest counts, because a member that returns after the upgrade may add a much later fact.
    const { atMs: until, isDirect } = upgrades[0] ?? { atMs: limits.wallMsMax, isDirect: this.isDirect };
    if (until === 0) return undefined;
    const { ring } = this.memberTable;
    if (this.#last?.upgrades !== upgrades || this.#last.ring !== ring) {
      // While it was a cluster's only member, release 0.3 did not note the time until something else needed it.
      const certainFrom = isDirect ? 0 : severalMembersSince(ring, until);
      this.#last = { upgrades, ring, time: { certainFrom, until } };
    }
    return this.#last.time;
  }

  /** `Got.merging` with {@link timeOfRelease02}, for readers that merge. */
  addedTo(merging: string | undefined): string | undefined {
    const time = this.timeOfRelease02;
    if (time === undefined) return merging;
    // Every read passes here, so the object is not parsed to add one member.
    const rest = merging === undefined ? "}" : `,${merging.slice(1)}`;
    return `{"release02":{"certainFrom":${time.certainFrom},"until":${time.until}}${rest}`;
  }

  isCurrent(name: string): boolean {
    if (this.areAllCurrent) return true;
    const instance = this.memberTable.instanceOf(name);
    return instance !== undefined && this.facts.isCurrent(instance, protocol3Key);
  }

  knowsProtocol4(name: string): boolean {
    const instance = this.memberTable.instanceOf(name);
    return instance !== undefined && this.facts.isCurrent(instance, protocol4Key);
  }

  get #earliestFirst(): readonly Upgraded[] {
    // An empty list is not kept, because no watch reports this node's own fact when it reaches the disk.
    if (this.#upgrades?.length === 0) this.#upgrades = undefined;
    return (this.#upgrades ??= this.facts
      .entries(allProtocol3Key)
      .map(({ value }) => decodeUpgraded(value))
      .sort((a, b) => a.atMs - b.atMs));
  }
}

/** Since when the cluster had several members at `endMs`, without a break; `endMs` if it had only one. */
function severalMembersSince({ events }: Ring, endMs: number): number {
  const members = new Set<string>();
  let sinceMs = endMs;
  for (const { kind, name, stamp } of events) {
    if (stampMs(stamp) >= endMs) break;
    if (kind === "joined") members.add(name);
    if (kind === "removed") members.delete(name);
    sinceMs = members.size < 2 ? endMs : Math.min(sinceMs, stampMs(stamp));
  }
  return sinceMs;
}

function encodeUpgraded({ atMs, isDirect }: Upgraded): Uint8Array {
  const writer = new Writer(noText);
  writer.raw(YES);
  writer.u48(Math.floor(atMs));
  if (isDirect) writer.u8(1);
  return writer.take();
}

function decodeUpgraded(fact: Uint8Array): Upgraded {
  const timeEnd = YES.length + 6;
  const atMs = fact.length < timeEnd ? 0 : new Reader(noText, fact, YES.length).u48();
  return { atMs, isDirect: fact[timeEnd] === 1 };
}
