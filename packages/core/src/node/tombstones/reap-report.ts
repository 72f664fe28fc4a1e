/** Explains to operators why tombstones are not removed yet: for each partition, the oldest one and the reason. */
import { durationText } from "../../base/duration-text.js";
import { namesOf } from "../../base/key-id.js";
import type { Primitives } from "../../base/primitives.js";
import { HOLDS } from "../../replication/quiescence-check.js";
import type { AwayHolders, DeadRecord, ReapWait } from "../../replication/reaping.js";
import type { OldestTombstone } from "../api/api.js";

/**
 * The texts that tell operators why a tombstone cannot be removed because of one of its owners. There is no text for
 * the case that an earlier owner in the preference list is responsible for removing it, because that owner reports the
 * actual reason.
 */
const ofOwners: Readonly<Partial<Record<ReapWait["reason"], (owner: string) => string>>> = {
  "owner-away": (owner) => `${owner}, a replica, is not responding`,
  "owner-differs": (owner) => `${owner} holds another state of it`,
  "owner-unsure": (owner) =>
    `${owner} can't tell: it is being filled, has a damaged record, or its clock says that it is too early`,
};

const ofHolders: Readonly<Record<AwayHolders["reason"], string>> = {
  owner: "every replica must confirm the delete",
  actor: "it has written the key, and may hold an older version",
  noted:
    "it may hold an older version as a fallback or former replica, or has not responded since a removal or an " +
    "upgrade",
  "notes-lost": "it may hold an older version, because a removal, an upgrade or damage has left open where copies went",
  retried: "if it is running but cut off, it may have taken another attempt of the write that was deleted",
  "needs-all":
    "under last-write-wins, any member may hold a write that the delete has won over, and in a linked bucket an older state from another site",
};

/** Why a tombstone waits, as text for people. */
export const reasons = {
  changing: "the partition's replicas are changing",
  again: "the members have changed, or this one is too slow: they are asked again",
  owner: ({ reason, owner }: ReapWait): string | undefined => ofOwners[reason]?.(owner),
  held: (member: string): string => `${member} ${HOLDS}`,
  link: (name: string): string =>
    `the link ${name} holds it, until the other site has had it for the time of --keep-deletes, or the link is removed`,
  subscription: (name: string): string =>
    `the subscription ${name} holds it, until a worker has handled the delete, or the subscription ends`,
  tooEarly: (leftMs: number): string =>
    `it may go in ${durationText(Math.max(1_000, leftMs))} at the earliest: until then clients may retry a write of it, or clocks may differ`,
  /**
   * The text that says which unreachable members keep a tombstone from being removed, and why they matter. `skipped`
   * has the members that seemed up, but did not confirm that they have no older state in flight, each with the reason.
   */
  away: ({ reason, names }: AwayHolders, skipped?: ReadonlyMap<string, string>): string =>
    `${names.map((name) => `${name} ${skipped?.get(name) ?? "is away"}`).join(", ")}: ${ofHolders[reason]}`,
};

export interface Waiting<Record = Pick<DeadRecord, "id" | "sinceMs">> {
  readonly record: Record;
  readonly why: string;
}

export class ReapReport {
  readonly #oldest = new Map<number, Waiting<DeadRecord>>();
  /** The oldest tombstone or expired record that stays only because it is still too recent to be removed. */
  notYet: Waiting | undefined;

  /**
   * The report shows operators the oldest tombstone of each partition that could not be removed. This forgets that
   * tombstone when a new attempt at the partition begins, since it may be gone by now.
   */
  begin(partition: number): void {
    this.#oldest.delete(partition);
  }

  /** Forgets the partitions that this node owns no more. */
  keepOnly(owned: readonly number[]): void {
    if (this.#oldest.size === 0) return;
    const kept = new Set(owned);
    for (const partition of this.#oldest.keys()) if (!kept.has(partition)) this.#oldest.delete(partition);
  }

  waits(partition: number, record: DeadRecord, why: string): void {
    // The report tells operators about tombstones that cannot be removed. If `expiredByMs` is set, the reaper was not
    // trying to remove the record, but only to drop the bytes of its expired values. Such a record is left out of the
    // report: it may have live values, or be kept on purpose for a linked site.
    if (record.expiredByMs !== undefined) return;
    const known = this.#oldest.get(partition);
    const isSame = known !== undefined && known.record.hash === record.hash && known.record.digest === record.digest;
    if (known === undefined || isSame || record.sinceMs < known.record.sinceMs) {
      this.#oldest.set(partition, { record, why });
    }
  }

  oldest(primitives: Primitives, more: readonly Waiting[]): OldestTombstone | null {
    let oldest = this.notYet;
    for (const waiting of [...this.#oldest.values(), ...more]) {
      if (oldest === undefined || waiting.record.sinceMs < oldest.record.sinceMs) oldest = waiting;
    }
    if (oldest === undefined) return null;
    const { record, why } = oldest;
    return { ...namesOf(primitives, record.id), since: record.sinceMs, why };
  }
}
