/** Records when the cluster has stopped running earlier releases. Versions that they stored merge by these times. */
import { Reader, Writer } from "../../../base/bytes.js";
import { stampMs } from "../../../base/hlc.js";
import { limits } from "../../../base/limits.js";
import { noText } from "../../../base/no-text.js";
import type { Primitives } from "../../../base/primitives.js";
import type { TimeOfRelease02 } from "../../../merging/record/release-0.2.js";
import type { Clock } from "../../../ports/clock.js";
import type { MetaWrite } from "../../../ports/storage.js";
import type { Ring } from "../../../ring/ring.js";
import { OLDEST_PROTOCOL } from "../../../wire/protocol.js";
import { FactStore } from "../facts/fact-store.js";
import { addressKey, allProtocol3Key, allProtocolKey, protocolKey, sharedExpiryKey, YES } from "../facts/facts.js";
import type { MemberTable } from "./member-table.js";

/** A member's fact that no member runs release 0.2 any more. */
interface Upgraded {
  /**
   * When the last member stopped running release 0.2, in milliseconds since the epoch. It is 0 if the cluster was
   * bootstrapped by a later release.
   */
  readonly atMs: number;
  /**
   * Whether the member that published this fact had gone straight from release 0.2 or earlier to a release after 0.3.
   * If so, `atMs` is exact. Release 0.3 recorded that time late in a cluster of one node, so otherwise
   * `timeOfRelease02` must allow for versions of keys that 0.3 wrote before `atMs`.
   */
  readonly isDirect: boolean;
}

export class Releases {
  #upgrades: readonly Upgraded[] | undefined;
  #sharedFromMs: number | undefined;
  /**
   * A cache for `timeOfRelease02`, the period in which this cluster ran release 0.2. Every read needs that period,
   * because versions that 0.2 has written are merged differently. It is stored with the two inputs from which it was
   * computed, and is valid as long as they are unchanged.
   */
  #last: { readonly upgrades: readonly Upgraded[]; readonly ring: Ring; readonly time: TimeOfRelease02 } | undefined;

  /** `isDirect` says whether this node's data directory was last used by a release before 0.3. */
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
   * Publishes the facts that say that no member runs too old a release any more, unless some member has done so. This
   * release never runs in one cluster with those, so that is true even if other members are still stopped.
   *
   * If this node's disk refuses such a fact, another member publishes it, or this node does at its next start.
   */
  start(): void {
    const { facts, clock, isDirect } = this;
    const isOld = ({ instance }: { readonly instance: number }): boolean =>
      facts.gossip.get(instance, protocolKey(OLDEST_PROTOCOL)) === undefined;
    const endKey = allProtocolKey(OLDEST_PROTOCOL);
    if (facts.entries(endKey).length === 0 && facts.entries(addressKey).some(isOld))
      facts.publish(endKey, YES, () => {});
    if (this.#earliestFirst.length > 0) return;
    const fact = encodeUpgraded({ atMs: clock.wallMs(), isDirect });
    facts.publish(allProtocol3Key, fact, () => (this.#upgrades = undefined));
  }

  /**
   * Up to release 0.3, each concurrent edit of a value expired at its own time. Since 0.4, they all expire at the
   * latest of their times. This is the time from which the newer rule applies: when the cluster's upgrade from 0.3 or
   * earlier began. Edits that had expired before then stay expired (I1168).
   *
   * It is 0 if the cluster was bootstrapped by a later release, or has run 0.4, which already applied the newer rule to
   * all edits.
   */
  get sharedExpiryFromMs(): number {
    if (this.#sharedFromMs !== undefined) return this.#sharedFromMs;
    const times = this.facts.entries(sharedExpiryKey).map(({ value }) => decodeUpgraded(value).atMs);
    return (this.#sharedFromMs = times.length === 0 ? 0 : Math.min(...times));
  }

  /**
   * The period in which this cluster ran release 0.2, or undefined if it never did. Merges need it to recognize the
   * versions that 0.2 has written (I902).
   */
  get timeOfRelease02(): TimeOfRelease02 | undefined {
    const upgrades = this.#earliestFirst;
    // Several members may have published when the cluster stopped running release 0.2. The earliest time counts,
    // because a member that comes back long after the upgrade may publish a much later one.
    const { atMs: until, isDirect } = upgrades[0] ?? { atMs: limits.wallMsMax, isDirect: this.isDirect };
    if (until === 0) return undefined;
    const { ring } = this.memberTable;
    if (this.#last?.upgrades !== upgrades || this.#last.ring !== ring) {
      // Release 0.2 stored the update that creates a key without a change record, so that it looks like a put of a
      // later release. The merge must tell them apart, because it adds up the counters of such updates. It does so by
      // whether the version's timestamp is before `until`, the recorded end of 0.2.
      //
      // That time may be too late: in a cluster of one node, release 0.3 did not record it until something needed it.
      // So a version is certain to be from 0.2 only if the cluster had several members from the version's timestamp
      // until `until`, or if the cluster never ran 0.3 (`isDirect`).
      const certainFrom = isDirect ? 0 : severalMembersSince(ring, until);
      this.#last = { upgrades, ring, time: { certainFrom, until } };
    }
    return this.#last.time;
  }

  /**
   * Adds the period in which this cluster ran release 0.2 to `merging`, the JSON with merge settings in the response to
   * a read (`Got.merging`). Versions that 0.2 has written are merged differently, so a client that merges siblings
   * itself needs the period to recognize them.
   */
  addedTo(merging: string | undefined): string | undefined {
    const time = this.timeOfRelease02;
    const fromMs = this.sharedExpiryFromMs;
    // `fromMs` is when this cluster was upgraded to the rule that concurrent edits of a value all live as long as the
    // longest-lived of them. Edits that had expired before then stay expired. Reads normally leave those out, so a
    // client can apply the rule to all edits that it gets.
    //
    // But a node that is started on a backup, to read its data, sets its clock to the time of that backup. If that is
    // before `fromMs`, it still returns such edits. The client must then be told `fromMs`, or its merge would give them
    // the later expiry time of a concurrent edit.
    const known =
      fromMs > 0 && fromMs > this.clock.wallMs() ? withMember(merging, `"sharedFromMs":${fromMs}`) : merging;
    if (time === undefined) return known;
    return withMember(known, `"release02":{"certainFrom":${time.certainFrom},"until":${time.until}}`);
  }

  get #earliestFirst(): readonly Upgraded[] {
    return (this.#upgrades ??= this.facts
      .entries(allProtocol3Key)
      .map(({ value }) => decodeUpgraded(value))
      .sort((a, b) => a.atMs - b.atMs));
  }
}

/**
 * Adds a field (`"name":value`) to a JSON object. It works on the text without parsing it, because this runs for every
 * read.
 */
function withMember(json: string | undefined, member: string): string {
  return json === undefined ? `{${member}}` : `{${member},${json.slice(1)}`;
}

/**
 * Returns the time from which the cluster had at least two members without interruption until `endMs`. Returns `endMs`
 * if it had only one member then.
 */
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

/**
 * Returns the fact that the migration of a data directory stores: the time from which concurrent edits of a value
 * expire together, rather than each at its own time. That is the time of the migration. It is 0 for a directory of
 * release 0.4, in which all such edits already expired together.
 */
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
