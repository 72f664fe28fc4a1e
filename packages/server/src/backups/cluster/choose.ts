/** Chooses the backup that a restore uses. That is not always the newest one, which may be incomplete or damaged. */
import { DataFolderError } from "../../storage/data-folder/errors.js";
import { backupName } from "./catalog.js";
import { isGood } from "./coverage.js";
import type { Judged, Place, Trouble } from "./place.js";

export interface Wish {
  /**
   * Use the newest backup up to this time, in ms since the epoch, that has enough replicas of each partition and whose
   * snapshots show one moment (see `orFlawed` for when there is none). A backup of exactly this time need not meet
   * those two conditions, as long as one of its members can be restored.
   */
  readonly at?: number | undefined;
  /** Fail if there is no backup of exactly the time `at`, instead of using an older one. */
  readonly isExact?: boolean;
  readonly cluster?: string | undefined;
  /**
   * Allows a flawed backup if there is no other, where the search would otherwise fail. It then uses the newest whose
   * snapshots are not of one moment (`torn`), or else the newest with too few replicas of some partitions (`fragment`).
   */
  readonly orFlawed?: boolean;
}

export interface Found {
  readonly found: Judged;
  /** The backups that are newer than `found` and could not be used, newest first, each with the reason. */
  readonly skipped: readonly Trouble[];
  /**
   * If the destination also has backups of other clusters: the newest of each that has enough replicas and shows one
   * moment, so that the user can be told that `found` may be of the wrong cluster. Empty if the caller has named a
   * backup or a cluster.
   */
  readonly others: readonly Judged[];
}

/**
 * Chooses the backup to restore: the newest that fits `wish`, shows one moment, and has all members (`whole`) or enough
 * replicas of each partition (`partial`). A worse one is chosen only if `wish` names its exact time, or sets
 * `orFlawed`.
 * @throws DataFolderError if there is none, with the reason
 */
export async function findBackup(place: Place, wish: Wish = {}): Promise<Found> {
  const { at = Infinity, cluster } = wish;
  const refusal = (why: string): Error => new DataFolderError(`${place.store.place}: ${why}`);
  const ofCluster = place.backups.filter(({ backup }) => cluster === undefined || backup.cluster === cluster);
  const name = at === Infinity ? undefined : backupName(at);
  const unreadable = place.unreadable.filter((each) => name === undefined || each.name <= name).toReversed();
  const exact = ofCluster.find((each) => each.name === name);
  if (exact !== undefined) {
    const found = await place.judge(exact);
    if (found.state === "lost") throw refusal(`${found.name} can't be restored: ${lackOf(found)}`);
    return { found, skipped: [], others: [] };
  }
  if (name !== undefined && unreadable[0]?.name === name) throw refusal(unreadable[0].why);
  if (wish.isExact === true) throw refusal(`there is no backup ${name}${cluster ? ` of cluster ${cluster}` : ""}`);

  const passed: Judged[] = [];
  const best = new Map<string, Judged>();
  for (const each of ofCluster.filter(({ backup }) => backup.at <= at).toReversed()) {
    if (best.has(each.backup.cluster)) continue;
    const judged = await place.judge(each);
    if (isGood(judged.state)) best.set(each.backup.cluster, judged);
    else if (best.size === 0) passed.push(judged);
  }
  const flawed = passed.find(({ state }) => state === "torn") ?? passed.find(({ state }) => state === "fragment");
  const [found = wish.orFlawed === true ? flawed : undefined, ...others] = best.values();
  const newer = found === undefined || found !== flawed ? passed : passed.slice(0, passed.indexOf(found));
  const skipped = [
    ...newer.map((each) => ({ name: each.name, why: lackOf(each) })),
    ...unreadable.filter((each) => found === undefined || each.name > found.name),
  ].toSorted((a, b) => (a.name < b.name ? 1 : -1));
  if (found !== undefined) return { found, skipped, others };

  if (flawed !== undefined) {
    throw refusal(
      `no backup is whole or partial. ${flawed.name} is ${verdictOf(flawed)}. To restore it anyway, give --at ` +
        `${flawed.name}`,
    );
  }
  if (skipped[0] !== undefined) throw refusal(`no backup can be restored. ${skipped[0].name}: ${skipped[0].why}`);
  if (ofCluster[0] !== undefined) throw refusal(`the oldest backup is from ${ofCluster[0].name}`);
  const clusters = [...new Set(place.backups.map(({ backup }) => backup.cluster))].join(", ");
  throw refusal(`there is no backup${clusters === "" ? "" : ` of cluster ${cluster}, only of ${clusters}`}`);
}

const TORN =
  "its members' snapshots are not of one moment, so transactions, streams and changes of tables may be restored in part";

/** Describes a backup that is not `whole`, for a message: its rating, such as `partial`, followed by what is wrong. */
export function verdictOf(judged: Judged): string {
  return `${judged.state === "fragment" ? "a fragment" : judged.state}: ${lackOf(judged)}`;
}

/**
 * Says for a message what is wrong with a backup that is not rated `whole`: which members it lacks, and what that means
 * for its partitions, or that its snapshots are not of one moment.
 */
export function lackOf({ state, missing, partitions }: Judged): string {
  const members = `it lacks ${missing.map(({ name, why }) => `${name} (${why})`).join(", ")}`;
  if (state === "torn") return missing.length === 0 ? TORN : `${members}, and ${TORN}`;
  if (state !== "fragment") return members;
  if (partitions === undefined) return `${members}, so keys may be absent or old`;
  const { all, short, absent } = partitions;
  const none = absent === 0 ? "" : `, and has nothing of ${absent}`;
  return `${members}, so it may miss writes in ${short} of ${all} partitions${none}`;
}
