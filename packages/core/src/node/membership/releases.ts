/** Says which protocol a member speaks, and when the cluster has stopped running release 0.2 (decision 47). */
import { Reader, Writer } from "../../base/bytes.js";
import { stampMs } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import { noText } from "../../base/no-text.js";
import type { TimeOfRelease02 } from "../../merging/record/release-0.2.js";
import type { Clock } from "../../ports/clock.js";
import type { Ring } from "../../ring/ring.js";
import type { FactStore } from "./fact-store.js";
import { allProtocol3Key, protocol4Key, upgradedKey, YES } from "./facts.js";
import type { MemberTable } from "./member-table.js";

/** A member's fact that no member runs release 0.2 any more. */
interface Upgraded {
  /** 0 for the fact of a founder: its cluster has never run 0.2. */
  readonly atMs: number;
  /** Whether the member came from 0.2 or earlier at that very start. */
  readonly isDirect: boolean;
}

export class Releases {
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
    facts.watch(allProtocol3Key, () => (this.#upgrades = undefined));
  }

  /**
   * No member of 0.2 runs beside this release. So if no member has noted the end of that upgrade, it ends now, also
   * while other members are still stopped. Members of 0.3 learn from the same facts that they may use all formats.
   */
  start(): void {
    const { facts, clock, isDirect } = this;
    // If this disk refuses a fact, another member or the next start publishes it.
    if (facts.entries(upgradedKey).length === 0) facts.publish(upgradedKey, YES, () => {});
    if (this.#earliestFirst.length > 0) return;
    const fact = encodeUpgraded({ atMs: clock.wallMs(), isDirect });
    facts.publish(allProtocol3Key, fact, () => (this.#upgrades = undefined));
  }

  /** Whether a write may still be retried whose first attempt has reached a member of 0.2. */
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

  /** The latest protocol that the member is known to speak. Until its facts arrive, that is the oldest one in a cluster. */
  protocolOf(name: string): number {
    const instance = this.memberTable.instanceOf(name);
    return instance !== undefined && this.facts.gossip.get(instance, protocol4Key) !== undefined ? 4 : 3;
  }

  get #earliestFirst(): readonly Upgraded[] {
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
