/** `kvorum backup` of a whole cluster: once, or at intervals until it is told to stop. */
import { setTimeout as sleep } from "node:timers/promises";
import { parseRecipient } from "../../backups/cluster/age/age-keys.js";
import { bytesOf, filesOf } from "../../backups/cluster/catalog.js";
import { lackOf } from "../../backups/cluster/choose.js";
import { ExpiredKeysError } from "../../backups/cluster/place-errors.js";
import { Place } from "../../backups/cluster/place.js";
import { pruneBackups, prunes, type Retention } from "../../backups/cluster/prune.js";
import { openStore } from "../../backups/cluster/open-store.js";
import type { BackupStore } from "../../backups/cluster/store.js";
import { MissedMomentError, NoBackupError, takeBackup, type TakenBackup } from "../../backups/cluster/take-backup.js";
import type { Cli, ClientOptions } from "../cli.js";
import { exitCodes, messageOf, type ExitCode } from "../../terminal/exit.js";
import { formatBytes, plural, printable } from "../../terminal/output.js";
import { StopRequest } from "../../terminal/stop-request.js";
import { sourcesOf } from "./sources.js";

export interface ClusterBackupOptions extends ClientOptions, Retention {
  readonly to: string;
  /** The interval between backups, in milliseconds. */
  readonly every?: number;
  readonly encryptTo?: readonly string[];
  readonly verify?: boolean;
}

interface Destination {
  readonly store: BackupStore;
  /**
   * What this process last read from the backup destination. It serves as a cache: each backup has a catalog that lists
   * its files, and unless `--verify` is given, the next backup downloads only the catalogs that are new or have
   * changed.
   */
  earlier?: Place;
}

/**
 * With `backup --every`: the pause before the next attempt after a backup that failed, or was stored with a flaw, such
 * as a missing member. After a flawed backup, but not after a failed one, the pause doubles each time, until a backup
 * has no flaw: otherwise the flawed backups that `--keep` retains would all be from the last few minutes. The pause is
 * never longer than the interval of `--every`.
 */
const RETRY_MS = 60_000;
const ATTEMPTS_MAX = 3;
const ATTEMPT_PAUSE_MS = 1_000;
/** Longer waits are divided into steps of one day, because a timer of Node.js cannot wait 25 days or more. */
const WAIT_MS_MAX = 86_400_000;

export async function backUpCluster(cli: Cli, options: ClusterBackupOptions): Promise<void> {
  const store = await openStore(options.to, cli.io.env);
  for (const key of options.encryptTo ?? []) parseRecipient(key);
  const { every } = options;
  const destination: Destination = { store };
  if (every === undefined) return void (cli.exit = await backUpOnce(cli, destination, options));
  const stop = new StopRequest(cli.io);
  cli.io.outlivesReader = true;
  try {
    let dueMs = await Promise.race([firstDueMs(cli, destination, options, every), stop.requested]);
    if (dueMs === undefined) return;
    let partials = 0;
    while (await isDue(dueMs, stop)) {
      const startedMs = Date.now();
      const running = backUpOnce(cli, destination, options).catch((error: unknown) => {
        if (error instanceof ExpiredKeysError) throw error;
        cli.say(`${new Date().toISOString()} no backup: ${messageOf(error)}; trying again`);
        return exitCodes.failed;
      });
      const exit = await Promise.race([running, stop.requested]);
      if (exit === undefined) return;
      const pauseMs = exit === exitCodes.partial ? RETRY_MS * 2 ** partials++ : RETRY_MS;
      if (exit === exitCodes.done) partials = 0;
      dueMs = exit === exitCodes.done ? startedMs + every : Date.now() + Math.min(every, pauseMs);
    }
  } finally {
    stop.dispose();
  }
}

/** Waits until `dueMs`. Returns false if the process was told to stop. */
async function isDue(dueMs: number, stop: StopRequest): Promise<boolean> {
  let isStopped = false;
  const stopped = stop.requested.then(() => (isStopped = true));
  while (!isStopped) {
    const leftMs = dueMs - Date.now();
    if (leftMs <= 0) return true;
    await Promise.race([sleep(Math.min(leftMs, WAIT_MS_MAX)), stopped]);
  }
  return false;
}

/**
 * When the first backup of `--every` is due, in ms since the epoch. A restarted process keeps the schedule of this
 * cluster's last backup, if that one is `whole` (it has all members, as of one moment) and is not dated in the future.
 * Otherwise a backup is due at once.
 */
async function firstDueMs(cli: Cli, destination: Destination, options: ClientOptions, every: number): Promise<number> {
  const place = (destination.earlier = await Place.read(destination.store));
  const api = cli.apiOf(options, 1);
  const view = await api.cluster().catch(() => undefined);
  api.http.close();
  const last = place.backups.findLast(({ backup }) => backup.cluster === view?.cluster);
  if (last === undefined || last.backup.at > Date.now() || (await place.judge(last)).state !== "whole") return 0;
  return last.backup.at + every;
}

/**
 * Takes a backup. If the members' snapshots were not taken at one common moment, or a reachable or new member was left
 * out of that moment, it retries with a fresh list of members. The last attempt is stored even then: it may lack
 * members or contain half of a transaction, but is better than no backup.
 */
async function attempted(cli: Cli, destination: Destination, options: ClusterBackupOptions): Promise<TakenBackup> {
  const { encryptTo: recipients = [], verify = false } = options;
  for (let attempt = 1; ; attempt++) {
    const api = cli.apiOf(options, 1);
    const sources = await sourcesOf(api).finally(() => api.http.close());
    try {
      return await takeBackup({ ...sources, ...destination, recipients, verify, canRepeat: attempt < ATTEMPTS_MAX });
    } catch (error) {
      if (!(error instanceof MissedMomentError)) throw error;
      cli.say(printable(`${error.message}; trying again`));
      await sleep(attempt * ATTEMPT_PAUSE_MS);
    }
  }
}

async function backUpOnce(cli: Cli, destination: Destination, options: ClusterBackupOptions): Promise<ExitCode> {
  const { store } = destination;
  const { place, taken, faults, newBytes } = await attempted(cli, destination, options);
  destination.earlier = place;
  const { name, backup, state, members, missing } = taken;
  const { at, cluster, paused } = backup;
  if (state === "lost") throw new NoBackupError(`${name} was written, but can't be restored: ${lackOf(taken)}`);
  const bytes = bytesOf(backup);
  if (options.json !== true) {
    const size = `${formatBytes(bytes)}, ${formatBytes(newBytes)} of it new`;
    cli.say(`${name}: ${plural(members.length, "member")}, ${size}, in ${store.place}`);
    for (const { name: member, why } of missing) cli.say(`without ${printable(member)}: ${printable(why)}`);
  }
  if (state !== "whole") cli.say(verdicts[state]);
  if (faults.length > 0) {
    cli.say(
      printable(
        `earlier backups have lost ${plural(faults.length, "file")}, which this one does not need: ${faults[0]}`,
      ),
    );
  }
  for (const each of place.unreadable) cli.say(printable(`${each.name} can't be restored, and stays: ${each.why}`));
  const others = new Set(place.backups.map((each) => each.backup.cluster).filter((each) => each !== cluster));
  if (prunes(options) && others.size > 0) {
    cli.say(printable(`this is cluster ${cluster}; --keep leaves the backups of ${[...others].join(", ")} alone`));
  }
  const removed = await pruneBackups(place, cluster, options);
  if (options.json === true) {
    const report = { name, at, cluster, state, members, missing, bytes, newBytes, paused, removed };
    await cli.printJson({ ...report, to: store.place, files: filesOf(backup).length });
  }
  return state === "whole" ? exitCodes.done : exitCodes.partial;
}

const verdicts = {
  partial: "the backup is partial, but has enough replicas of each partition",
  torn: "the backup is torn, and may contain parts of transactions: restore uses it only if you name it with --at",
  fragment:
    "the backup is a fragment, with too few replicas of some partitions: restore uses it only if you name it " +
    "with --at",
};
