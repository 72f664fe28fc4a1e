/** Says which protocol a member speaks, and when the cluster has stopped running releases 0.2 and 0.3 (decision 47). */
import { Reader, Writer } from "../../../base/bytes.js";
import { stampMs } from "../../../base/hlc.js";
import { limits } from "../../../base/limits.js";
import { noText } from "../../../base/no-text.js";
import type { Primitives } from "../../../base/primitives.js";
import type { TimeOfRelease02 } from "../../../merging/record/release-0.2.js";
import type { Clock } from "../../../ports/clock.js";
import type { MetaWrite } from "../../../ports/storage.js";
import type { Ring } from "../../../ring/ring.js";
import { FactStore } from "../facts/fact-store.js";
import {
  allProtocol3Key,
  protocol3Key,
  protocol4Key,
  protocol5Key,
  protocol6Key,
  sharedExpiryKey,
  upgradedKey,
  YES,
} from "../facts/facts.js";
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
  #sharedFromMs: number | undefined;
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
    facts.watch(sharedExpiryKey, () => (this.#sharedFromMs = undefined));
  }

  /**
   * No member of 0.2 runs beside this release. So if no member has noted the end of that upgrade, it ends now, also
   * while other members are still stopped. Members of 0.3 learn from the same facts that they may use all formats.
   */
  start(): void {
    const { facts, clock, isDirect } = this;
    // If this disk refuses a fact, another member or the next start publishes it.
    if (facts.entries(upgradedKey).length === 0) facts.publish(upgradedKey, YES, () => {});
    // A node that joins members of 0.3 begins their upgrade, and has no folder whose migration would note that.
    const isOther = ({ instance }: { readonly instance: number }): boolean => instance !== facts.options.instance;
    const isBeside03 = facts.entries(protocol3Key).some(isOther) && !facts.entries(protocol4Key).some(isOther);
    if (isBeside03 && facts.entries(sharedExpiryKey).length === 0)
      facts.publish(sharedExpiryKey, encodeTime(clock.wallMs()), () => (this.#sharedFromMs = undefined));
    if (this.#earliestFirst.length > 0) return;
    const fact = encodeUpgraded({ atMs: clock.wallMs(), isDirect });
    facts.publish(allProtocol3Key, fact, () => (this.#upgrades = undefined));
  }

  /** When the cluster's upgrade from release 0.3 or earlier began; 0 if it has run 0.4, or began later (I1168). */
  get sharedExpiryFromMs(): number {
    if (this.#sharedFromMs !== undefined) return this.#sharedFromMs;
    const times = this.facts.entries(sharedExpiryKey).map(({ value }) => decodeUpgraded(value).atMs);
    return (this.#sharedFromMs = times.length === 0 ? 0 : Math.min(...times));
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
    const fromMs = this.sharedExpiryFromMs;
    // A node that reads a backup has the backup's time. It shows edits that have ended since, which the reader must not prolong.
    const known =
      fromMs > 0 && fromMs > this.clock.wallMs() ? withMember(merging, `"sharedFromMs":${fromMs}`) : merging;
    if (time === undefined) return known;
    return withMember(known, `"release02":{"certainFrom":${time.certainFrom},"until":${time.until}}`);
  }

  /** The latest protocol that the member is known to speak. Until its facts arrive, that is the oldest one in a cluster. */
  protocolOf(name: string): number {
    const instance = this.memberTable.instanceOf(name);
    const has = (key: string): boolean => instance !== undefined && this.facts.gossip.get(instance, key) !== undefined;
    if (has(protocol6Key)) return 6;
    return has(protocol5Key) ? 5 : has(protocol4Key) ? 4 : 3;
  }

  get #earliestFirst(): readonly Upgraded[] {
    return (this.#upgrades ??= this.facts
      .entries(allProtocol3Key)
      .map(({ value }) => decodeUpgraded(value))
      .sort((a, b) => a.atMs - b.atMs));
  }
}

/** Every read passes here, so the object is not parsed to add one member. */
function withMember(json: string | undefined, member: string): string {
  return json === undefined ? `{${member}}` : `{${member},${json.slice(1)}`;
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

/** What a migration stores: its time, or 0 for a folder of release 0.4, which has shown all edits as prolonged already. */
export function sharedExpiryMeta(primitives: Primitives, fromMs: number): MetaWrite {
  return FactStore.ownMeta(primitives, sharedExpiryKey, encodeTime(fromMs));
}

function encodeTime(atMs: number): Uint8Array {
  return encodeUpgraded({ atMs, isDirect: false });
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
