/**
 * Counts the keys on this node: live keys by bucket, keys with siblings, and dead records. The numbers are updated with
 * each write, and as values expire.
 */
import type { Primitives } from "../../base/primitives.js";
import { high32 } from "../../base/bytes.js";
import { BucketNames, allCountedAs, countsItems, countedAs, type KeyId } from "../../base/key-id.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import { expiryOf, LiveKeys, NO_VALUE, type ExpiryTime } from "../../replication/live-keys.js";
import type { ConflictReason, ContentKind } from "../../versions/reading/conflict.js";
import type { LiveHeader } from "../../versions/state-codec.js";

/** One of several versions of a key. */
export interface VersionSummary {
  /** Milliseconds since the epoch. */
  readonly writtenAtMs: number;
  /** Infinity for a version that stays. */
  readonly expiresAtMs: number;
  readonly deleted: boolean;
}

/** What is known of a state without decoding it. */
export interface StateOutline extends LiveHeader {
  /** Whether it has a value and any other version. */
  readonly mayConflict: boolean;
  /** Whether it is a register with an intent or an outbox. */
  readonly needsUpkeep?: boolean;
}

/** What is counted of a state. */
export interface StateSummary extends StateOutline {
  /** Its values, and deletes that raced an update, in the order of their writing; empty for fewer than two. */
  readonly versions: readonly VersionSummary[];
  /** Whether it is an item of a table, and a delete hides its values. */
  readonly isHidden?: boolean;
}

export const NO_VERSIONS: readonly VersionSummary[] = [];

/** A key with several versions. The object is replaced when the key changes. */
export interface SeveralVersions {
  readonly id: Uint8Array;
  readonly hash: bigint;
  readonly versions: readonly VersionSummary[];
  readonly isHidden: boolean;
  /** What a list shows of them; read from the record when it is first listed. */
  facts?: ConflictFacts;
}

export interface ConflictFacts {
  readonly content: ContentKind;
  /** The names that writers gave, each once, the oldest version's first. */
  readonly writers: readonly string[];
  readonly reason: ConflictReason;
}

export interface Conflict {
  readonly partition: number;
  readonly key: SeveralVersions;
  /** Values that are shown. */
  readonly live: number;
  /** Whether a delete raced an update. */
  readonly deleted: boolean;
  /** Milliseconds since the epoch: when the second oldest of the versions was written. */
  readonly sinceMs: number;
}

/** A key as a count of the index finds it. Its name and values are there only for a key in conflict. */
export interface CountedKey {
  readonly hash: bigint;
  readonly bucket: string;
  /** When the last of its values expires; undefined when nothing is held of the key any more. */
  readonly end: ExpiryTime | undefined;
  readonly several?: SeveralVersions | undefined;
  /** The id of a register with an intent or an outbox. */
  readonly claimed?: Uint8Array | undefined;
}

/** Creates the entry of a record for a count. */
export function countedKey(
  hash: bigint,
  bucket: string,
  id: Uint8Array,
  summary: StateSummary | undefined,
): CountedKey {
  const isSeveral = summary !== undefined && summary.versions.length > 1 && bucket !== SYSTEM_BUCKET;
  const several = isSeveral
    ? { id: id.slice(), hash, versions: summary.versions, isHidden: summary.isHidden === true }
    : undefined;
  return {
    hash,
    bucket,
    end: endIn(summary),
    several,
    claimed: summary?.needsUpkeep === true ? id.slice() : undefined,
  };
}

/** The records of transactions and the pages of streams, which are no keys to users. */
const OWN_REGISTERS = [countedAs(SYSTEM_BUCKET, "consistent"), countedAs(SYSTEM_BUCKET, "ordered-consistent")];

/** The numbers of one partition. */
class Tally {
  readonly lives = new Map<string, LiveKeys>();
  /** By the id's bytes as characters. */
  readonly conflicts = new Map<string, SeveralVersions>();
  /** The ids of registers with an intent, by hash. */
  readonly claimed = new Map<bigint, Uint8Array>();

  /** The number of items with a value, expired or not, by the first 16 bits of their hashes. */
  readonly items = new Map<number, number>();

  changed(hash: bigint, bucket: string, before: ExpiryTime | undefined, after: ExpiryTime | undefined): void {
    if (before === after) return;
    if (countsItems(bucket)) {
      const block = high32(hash) >>> 16;
      const gained = Number((after ?? NO_VALUE) !== NO_VALUE) - Number((before ?? NO_VALUE) !== NO_VALUE);
      this.items.set(block, (this.items.get(block) ?? 0) + gained);
    }
    const lives = this.lives.get(bucket) ?? new LiveKeys();
    this.lives.set(bucket, lives);
    if (before !== undefined) lives.add(before, -1);
    if (after !== undefined) lives.add(after, 1);
    if (lives.isEmpty) this.lives.delete(bucket);
  }
}

export class PartitionStats {
  /** By partition, once it has been counted. */
  readonly #tallies = new Map<number, Tally>();
  /**
   * Partitions that are being counted, with the keys that changed since the count began, by hash. Of two keys with one
   * hash only the later change is kept, so that a number may be off by one until the next count.
   */
  readonly #counting = new Map<number, Map<bigint, CountedKey>>();

  /** The partitions that have had a register with an intent since {@link claimed} was last called. */
  readonly #claiming = new Set<number>();
  readonly #buckets: BucketNames;

  /** `hidden`: deleted buckets whose records are still being removed. Lists leave them out. */
  constructor(
    readonly primitives: Primitives,
    readonly hidden: ReadonlySet<string> = new Set(),
  ) {
    this.#buckets = new BucketNames(primitives);
  }

  isCounted(partition: number): boolean {
    return this.#tallies.has(partition);
  }

  /** False if the partition is known to contain no record of these buckets. */
  mayHave(partition: number, buckets: ReadonlySet<string>): boolean {
    const lives = this.#counting.has(partition) ? undefined : this.#tallies.get(partition)?.lives;
    if (lives === undefined) return true;
    for (const bucket of buckets) if (lives.has(bucket)) return true;
    return false;
  }

  /** False if the partition is known to contain no key of the bucket that will expire. */
  mayExpire(partition: number, bucket: string): boolean {
    const tally = this.#counting.has(partition) ? undefined : this.#tallies.get(partition);
    if (tally === undefined || tally.conflicts.size > 0) return true;
    return allCountedAs(bucket).some((name) => tally.lives.get(name)?.hasExpiring === true);
  }

  /**
   * Starts a count of the partition. Keys that change from now on are noted, because the count may find their old
   * state.
   */
  begin(partition: number): void {
    this.#counting.set(partition, new Map());
  }

  /** Takes the result of a count of the whole partition. */
  count(partition: number, found: Iterable<CountedKey>): void {
    const changedMeanwhile = this.#counting.get(partition) ?? new Map<bigint, CountedKey>();
    this.#counting.delete(partition);
    const tally = new Tally();
    const add = ({ hash, bucket, end, several, claimed }: CountedKey): void => {
      tally.changed(hash, bucket, undefined, end);
      if (claimed !== undefined) tally.claimed.set(hash, claimed);
      if (several !== undefined) tally.conflicts.set(textOf(several.id), several);
    };
    for (const counted of found) if (!changedMeanwhile.has(counted.hash)) add(counted);
    for (const counted of changedMeanwhile.values()) add(counted);
    this.#tallies.set(partition, tally);
    if (tally.claimed.size > 0) this.#claiming.add(partition);
  }

  /**
   * The record of a key has changed. `before` or `after` is undefined if there is no record. This is fast for writes
   * that change none of the numbers.
   */
  changed({ partition, hash, id }: KeyId, before: StateOutline | undefined, after: StateSummary | undefined): void {
    const isSimple = before?.mayConflict !== true && after?.mayConflict !== true;
    const isSameClaim = (before?.needsUpkeep === true) === (after?.needsUpkeep === true);
    if (isSimple && isSameClaim && endIn(before) === endIn(after)) return;
    const tally = this.#tallies.get(partition);
    const counting = this.#counting.get(partition);
    if (tally === undefined && counting === undefined) return;
    const bucket = this.#buckets.countedAs(id);
    const counted = countedKey(hash, bucket, id, after);
    counting?.set(hash, counted);
    if (tally === undefined) return;
    tally.changed(hash, bucket, endIn(before), counted.end);
    if (counted.claimed !== undefined) {
      tally.claimed.set(hash, counted.claimed);
      this.#claiming.add(partition);
    } else if (!isSameClaim) {
      tally.claimed.delete(hash);
    }
    if (counted.several !== undefined) tally.conflicts.set(textOf(id), counted.several);
    else if (before?.mayConflict === true) tally.conflicts.delete(textOf(id));
  }

  /** The number of live keys in the partitions for which `owned` returns true. */
  liveKeys(owned: (partition: number) => boolean, nowMs: number): number {
    let total = 0;
    for (const [, { lives }] of this.#owned(owned))
      for (const [name, bucket] of lives) if (!OWN_REGISTERS.includes(name)) total += bucket.liveAt(nowMs);
    return total;
  }

  /** Each kind of key is under a name of its own (`countedAs`). Items that a delete hides are not counted. */
  liveByBucket(owned: (partition: number) => boolean, nowMs: number): Map<string, number> {
    const totals = new Map<string, number>();
    const add = (name: string, keys: number): unknown => totals.set(name, (totals.get(name) ?? 0) + keys);
    for (const [, { lives, conflicts }] of this.#owned(owned)) {
      for (const [name, bucket] of lives) add(name, bucket.liveAt(nowMs));
      for (const { id, isHidden } of conflicts.values()) if (isHidden) add(this.#buckets.countedAs(id), -1);
    }
    for (const bucket of this.hidden) for (const name of allCountedAs(bucket)) totals.delete(name);
    return totals;
  }

  /** How many items with a value there are among the hashes that begin like `hash` (`hashesBeside`), the most first. */
  fullestBlocks(owned: (partition: number) => boolean, count: number): { hash: bigint; items: number }[] {
    let fullest: [block: number, items: number][] = [];
    for (const [, { items }] of this.#owned(owned)) {
      for (const entry of items) if (entry[1] > (fullest[count - 1]?.[1] ?? 0)) fullest.push(entry);
      fullest = fullest.sort((a, b) => b[1] - a[1]).slice(0, count);
    }
    return fullest.map(([block, items]) => ({ hash: BigInt(block) << 48n, items }));
  }

  /** All records of the partition, dead or alive. */
  recordsIn(partition: number, nowMs: number): number {
    let total = 0;
    for (const bucket of this.#tallies.get(partition)?.lives.values() ?? []) {
      total += bucket.liveAt(nowMs) + bucket.deadAt(nowMs);
    }
    return total;
  }

  /** Records of the partition that show no value any more: tombstones, and values that have expired. */
  deadIn(partition: number, nowMs: number): number {
    const lives = this.#tallies.get(partition)?.lives;
    if (lives === undefined || lives.size === 0) return 0;
    let total = 0;
    for (const bucket of lives.values()) total += bucket.deadAt(nowMs);
    return total;
  }

  /** The ids of the registers that have an intent or an outbox, by partition. An id is the same object until its record changes. */
  *claimed(): Iterable<readonly [number, readonly Uint8Array[]]> {
    for (const partition of this.#claiming) {
      const ids = [...(this.#tallies.get(partition)?.claimed.values() ?? [])];
      if (ids.length > 0) yield [partition, ids];
      else this.#claiming.delete(partition);
    }
  }

  /** Keys with several values, and with `deletes` also those with one value that raced a delete. */
  *conflicts(owned: (partition: number) => boolean, nowMs: number, deletes = false): Iterable<Conflict> {
    for (const [partition, { conflicts }] of this.#owned(owned)) {
      for (const key of conflicts.values()) {
        if (this.hidden.size > 0 && this.hidden.has(this.#buckets.of(key.id))) continue;
        const conflict = conflictAt(partition, key, nowMs);
        if (conflict.live > 1 || (deletes && conflict.live === 1 && conflict.deleted)) yield conflict;
      }
    }
  }

  conflictCount(owned: (partition: number) => boolean, nowMs: number): number {
    let count = 0;
    for (const _ of this.conflicts(owned, nowMs)) count++;
    return count;
  }

  /** The owned partitions with keys in them. Whether there are keys is asked first, since that costs less. */
  *#owned(owned: (partition: number) => boolean): Iterable<readonly [number, Tally]> {
    for (const entry of this.#tallies) if (entry[1].lives.size > 0 && owned(entry[0])) yield entry;
  }
}

/** An item's id is not UTF-8, so decoding would give different items the same text. */
function textOf(id: Uint8Array): string {
  return String.fromCharCode(...id);
}

function conflictAt(partition: number, key: SeveralVersions, nowMs: number): Conflict {
  let [live, shown, sinceMs] = [0, 0, 0];
  let isDeleted = false;
  for (const { expiresAtMs, deleted, writtenAtMs } of key.versions) {
    if (expiresAtMs <= nowMs) continue;
    if (deleted) isDeleted = true;
    else live++;
    if (++shown === 2) sinceMs = writtenAtMs;
  }
  return { partition, key, live, deleted: isDeleted, sinceMs };
}

function endIn(header: LiveHeader | undefined): ExpiryTime | undefined {
  return header && expiryOf(header);
}
