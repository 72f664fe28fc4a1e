/** Finds the backup that `kvorum restore --from` is to use, and restores data directories from it. */
import type { KeyObject } from "node:crypto";
import { advice } from "@kvorum/core/checks";
import { ConfigError } from "../../config/config-error.js";
import { bytesOf, type Backup } from "../../backups/cluster/catalog.js";
import { findBackup, verdictOf, type Found, type Wish } from "../../backups/cluster/choose.js";
import { isGood } from "../../backups/cluster/coverage.js";
import { Place, type Judged } from "../../backups/cluster/place.js";
import { restoreBackup, type RestoreBackupOptions } from "../../backups/cluster/restore-backup.js";
import { openStore } from "../../backups/cluster/open-store.js";
import type { BackupStore } from "../../backups/cluster/store.js";
import type { Restored } from "../../backups/node/restore-folder.js";
import { progressBar } from "../../terminal/progress.js";
import type { Cli } from "../cli.js";
import { exitCodes, usageError } from "../../terminal/exit.js";
import { formatBytes, printable } from "../../terminal/output.js";
import { readKeys } from "./keys.js";
import { timeWished } from "./time.js";

export interface ChoiceOptions {
  readonly from: string;
  readonly at: string | undefined;
  readonly cluster?: string | undefined;
  readonly key: string | undefined;
}

export interface RestoreFromOptions extends ChoiceOptions {
  readonly data: string;
  readonly member: string | undefined;
  readonly newCluster: string | undefined;
}

export interface Choice extends Found {
  readonly store: BackupStore;
  readonly identities: readonly KeyObject[];
}

export interface RestoredFrom extends Pick<Judged, "state" | "missing">, Pick<Backup, "paused"> {
  readonly restored: readonly Restored[];
  /** The name of the backup. */
  readonly backup: string;
}

/**
 * Chooses the backup to restore among those at the backup destination (`--from`), and reads the decryption keys. It
 * tells the user which newer backups it skips as unusable. Unless the options name a backup or a cluster, it also tells
 * which other clusters have usable backups there.
 */
export async function chosen(cli: Cli, options: ChoiceOptions, wish: Pick<Wish, "orFlawed"> = {}): Promise<Choice> {
  const { from, at, cluster, key } = options;
  const identities = await readKeys(key);
  const store = await openStore(from, cli.io.env);
  const place = await Place.read(store);
  const listed = [...place.backups, ...place.unreadable].map(({ name }) => name);
  const time = at === undefined ? {} : timeWished(cli, at, listed);
  const choice = await findBackup(place, { ...wish, ...time, cluster });
  const { found, skipped, others } = choice;
  for (const { name, why } of skipped) cli.say(printable(`skipping ${name}: ${why}`));
  if (others.length > 0) {
    const clusters = [found, ...others].map(
      ({ name, backup }) => `${backup.cluster} (${name}, ${formatBytes(bytesOf(backup))})`,
    );
    const text = `${store.place} has backups of the clusters ${clusters.join(" and ")}`;
    // After all disks were lost, an empty cluster may have started in place of the old one, and taken the newest
    // backups. So if another cluster's backup is more than twice as large as the one that was found, the user must
    // choose, with `--cluster` or `--at`.
    if (at === undefined && others.some(({ backup }) => bytesOf(backup) > 2 * bytesOf(found.backup))) {
      throw usageError(`${text}. The newest is much smaller than an older one: choose with --cluster`);
    }
    cli.say(printable(`${text}. Taking the first; --cluster chooses another`));
  }
  return { ...choice, store, identities };
}

export async function restoreFrom(cli: Cli, options: RestoreFromOptions): Promise<RestoredFrom> {
  const { data, member, newCluster } = options;
  // A member that is restored into its running cluster starts empty, and copies its data from the other members. So it
  // needs no data from the backup, only the cluster's id, which even an incomplete backup has.
  const isJoining = member !== undefined && newCluster === undefined;
  const choice = await chosen(cli, options, { orFlawed: isJoining });
  const { name, state, missing, isDamaged, backup } = choice.found;
  const target = { data, member, newCluster };
  const restored = isJoining ? await restoreBackup({ ...choice, ...target }) : await fetched(cli, choice, target);
  if (member === undefined) {
    for (const each of missing) {
      cli.say(`${printable(each.name)} is not in this backup: ${advice.notInBackup}`);
    }
    // A backup that the user chose with `--at` may have been damaged since the user saw it listed. So the exit code
    // reports that some of its members could not be restored, even if the others have enough replicas of each
    // partition.
    if (isDamaged && options.at !== undefined) cli.exit = exitCodes.partial;
  }
  if (!isJoining && !isGood(state)) cli.exit = exitCodes.partial;
  return { restored, backup: name, state, missing, paused: backup.paused };
}

type Target = Pick<RestoreBackupOptions, "data" | "member" | "newCluster">;

/** Tells the user which backup is being restored and what it lacks, and restores its data. */
export async function fetched(cli: Cli, choice: Choice, target: Target): Promise<readonly Restored[]> {
  const { found } = choice;
  const { at, cluster } = found.backup;
  cli.say(`restoring the backup of ${new Date(at).toISOString()}, of cluster ${printable(cluster)}`);
  if (found.state !== "whole") cli.say(printable(`it is ${verdictOf(found)}`));
  return await fetchedMembers(cli, choice, target);
}

/**
 * Restores the members' data directories from a backup, with a progress bar.
 * @throws ConfigError if the backup is encrypted and no key was given
 */
export async function fetchedMembers(cli: Cli, choice: Choice, target: Target): Promise<readonly Restored[]> {
  const { found, identities } = choice;
  const { recipients, members } = found.backup;
  if (recipients.length > 0 && identities.length === 0) {
    throw new ConfigError(`the backup is encrypted for ${recipients.join(", ")}: give --key with its secret key`);
  }
  const wanted = members.filter(({ name }) => found.members.includes(name) && name === (target.member ?? name));
  const bar = progressBar(cli.io.stderr, bytesOf({ ...found.backup, members: wanted }));
  let current: string | undefined;
  const onFetched = (member: string, bytes: number): void => {
    // Without a terminal there is no progress bar, so print one line for each member.
    if (member !== current && cli.io.stderr.isTTY !== true) cli.say(`fetching ${printable(member)}`);
    current = member;
    bar.advance(bytes, () => printable(member));
  };
  return await restoreBackup({ ...choice, ...target, onFetched }).finally(() => bar.clear());
}
