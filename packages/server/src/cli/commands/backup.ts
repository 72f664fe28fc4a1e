/** `backup`, `backups`, `backup-key`, `restore`: copies of a cluster or of one node, and the way back. */
import { resolve } from "node:path";
import type { Command } from "commander";
import type { BackupReport } from "../../tools/backup-folder.js";
import type { Retention } from "../../tools/backups/prune.js";
import type { Restored } from "../../tools/restore-folder.js";
import type { ListOptions } from "../backups/list.js";
import {
  addClientCommand,
  addCommand,
  duration,
  ofOneNode,
  wholeNumber,
  type Cli,
  type ClientOptions,
} from "../cli.js";
import { failedError, messageOf, usageError } from "../exit.js";
import { formatBytes, plural, printable } from "../output.js";
import { progressOn } from "./folders.js";

interface BackupOptions extends ClientOptions, Retention {
  readonly to: string;
  readonly data?: string;
  readonly node?: boolean;
  /** Milliseconds. */
  readonly every?: number;
  readonly encryptTo?: readonly string[];
  readonly verify?: boolean;
}

interface RestoreOptions extends ClientOptions {
  readonly bucket?: string;
  readonly table?: string;
  readonly as?: string;
  readonly replace?: boolean;
  readonly yes?: boolean;
  readonly dryRun?: boolean;
  readonly allowIncomplete?: boolean;
  readonly data?: string;
  readonly from?: string;
  readonly member?: string;
  readonly at?: string;
  readonly cluster?: string;
  readonly key?: string;
  readonly newCluster?: string;
  readonly rehearse?: boolean;
}

const PLACE = "a folder, or s3://BUCKET/FOLDER";

export function addBackupCommands(program: Command, cli: Cli): void {
  addClientCommand(program, "backup", "back up a running cluster, again and again with --every")
    .requiredOption("--to <place>", `where backups are kept: ${PLACE}`)
    .option("--every <duration>", "go on until SIGTERM, with a backup after each such time", duration)
    .option(
      "--keep <count>",
      "keep so many whole backups of this cluster, and remove older ones",
      wholeNumber(1, 1_000_000),
    )
    .option("--keep-hourly <count>", "also keep the last backup of each of so many hours", wholeNumber(1, 1_000_000))
    .option(
      "--keep-daily <count>",
      "also keep the last backup of each of so many days (UTC)",
      wholeNumber(1, 1_000_000),
    )
    .option("--encrypt-to <key,…>", "encrypt for these public keys (kvorum backup-key)", (text: string) =>
      text.split(",").map((key) => key.trim()),
    )
    .option("--verify", "first read the files of earlier backups, and store damaged ones again")
    .option("--node", "only the node at --url; --to is a new folder, a data folder that needs no restore")
    .option("--data <dir>", "only this data folder, on this machine; --to is a new folder on the same disk")
    .addHelpText("after", backupHelp)
    .action((options: BackupOptions) => backup(cli, options));

  addCommand(program, "backups", "list the backups in a place")
    .argument("<place>", PLACE)
    .option("--verify", "read every file; the exit code is 1 if a backup is damaged, torn or a fragment")
    .option("--json", "one JSON document on stdout")
    .action(async (place: string, options: ListOptions) => {
      const { showBackups } = await import("../backups/list.js");
      await showBackups(cli, place, options);
    });

  addCommand(program, "backup-key", "make a key for encrypted backups: the file keeps it, its public part is printed")
    .argument("<file>", "the file to make; without it the backups can't be read")
    .action(async (path: string) => {
      const { makeKey } = await import("../backups/keys.js");
      await cli.print(`${await makeKey(path)}\n`);
    });

  addClientCommand(program, "restore", "bring back a bucket, a table, or data folders from a backup")
    .argument("[folder]", "the --to of a backup: restores the member that was at its --url or --data")
    .option("--from <place>", `where kvorum backup keeps its backups: ${PLACE}`)
    .option("--bucket <name>", "restore this bucket with its settings into the running cluster")
    .option("--table <name>", "restore this table with its definition into the running cluster")
    .option("--as <name>", "give the restored bucket or table another name")
    .option("--replace", "make a bucket or table that has keys equal to the backup, which deletes newer keys")
    .option("--yes", "with --replace: do not ask")
    .option("--dry-run", "count what would change in the bucket or table, and change nothing")
    .option("--allow-incomplete", "restore the bucket or table also from a backup that is damaged, torn or a fragment")
    .option(
      "--data <dir>",
      "the data folder to make; with --from and without --member, a folder for those of all members",
    )
    .option("--member <name>", "with --from: only this member")
    .option("--at <time>", "with --from: a backup's name, or the newest one up to a time such as 2026-12-24T10:00:00Z")
    .option("--cluster <id>", "with --from: only backups of this cluster")
    .option("--key <file>", "with --from: the key of an encrypted backup")
    .option(
      "--new-cluster <label>",
      "members that are restored with the same label begin a new cluster, with their data",
    )
    .option(
      "--rehearse",
      "with --from: restore and start everything in a temporary folder, say what is in it, and delete it",
    )
    .addHelpText("after", restoreHelp)
    .action((folder: string | undefined, options: RestoreOptions) => restore(cli, folder, options));
}

const backupHelp = `
A backup contains every write that was acknowledged before it began. Members
send only the bytes that the place does not hold yet. The exit code is 6 if a
member is missing or the backup is torn (it may hold half a transaction), and 1
if there is no backup.

With --keep, --keep-hourly or --keep-daily, a backup that none of them keeps is
removed, but never for a worse one. Backups of other clusters stay.

s3:// takes the variables, profiles and roles of the AWS command line, and
AWS_ENDPOINT_URL for other servers than Amazon's.`;

const restoreHelp = `
--bucket and --table need space in TMPDIR for the backup of all members. They
write only the keys that differ, and clients can go on working. If the command is
interrupted, run it again.

--from takes the newest backup that is whole or partial. A torn one or a fragment
is restored only if --at gives its name, and the exit code is then 6.

A lost cluster comes back with its data. On one machine, --data gets a folder for
each member. On the members' own machines, each is restored with --member, and
with the same --new-cluster everywhere.

One member of a cluster that lives comes back without --new-cluster: as a new
instance, which the others fill. The backup's data would bring back what was
deleted since.`;

async function backup(cli: Cli, options: BackupOptions): Promise<void> {
  const { data, node, every, keep, keepHourly, keepDaily, encryptTo, verify, json } = options;
  const isOne = data !== undefined || node === true;
  if (data !== undefined && (node === true || options.url !== undefined)) {
    throw usageError("--data is a folder on this machine, and --node or --url a running node: give one of the two");
  }
  if (
    isOne &&
    ([every, keep, keepHourly, keepDaily, encryptTo, verify].some((flag) => flag !== undefined) ||
      options.to.startsWith("s3:"))
  ) {
    throw usageError(
      "--every, --keep, --keep-hourly, --keep-daily, --encrypt-to, --verify and s3:// are for backups of the whole cluster: leave out --data and --node",
    );
  }
  if (!isOne) {
    const { backUpCluster } = await import("../backups/run.js");
    return await backUpCluster(cli, options);
  }
  const report = data === undefined ? await downloaded(cli, options) : await copied(data, options.to);
  if (json === true) return await cli.printJson(report);
  const { name, cluster, files, bytes } = report;
  cli.say(`${printable(name)} of cluster ${cluster}: ${plural(files, "file")}, ${formatBytes(bytes)} in ${report.to}`);
}

async function copied(data: string, to: string): Promise<BackupReport> {
  const { backupFolder } = await import("../../tools/backup-folder.js");
  return await backupFolder(data, to);
}

async function downloaded(cli: Cli, options: BackupOptions): Promise<BackupReport> {
  const { BrokenBackupError, receiveBackup } = await import("../../tools/receive-backup.js");
  const { refuseExisting } = await import("../../tools/log-folder.js");
  let report: BackupReport | undefined;
  await cli.client(ofOneNode(cli, options), async (api) => {
    // Checked first, so that the node makes no snapshot in vain.
    await refuseExisting(resolve(options.to));
    const body = await api.backup();
    try {
      report = await receiveBackup(body, options.to);
    } catch (error) {
      if (!(error instanceof BrokenBackupError) && !body.errored) throw error;
      const detail = `no backup from ${api.http.url}, and nothing was kept: ${messageOf(error)}`;
      throw failedError("broken-backup", "The backup did not come whole", detail);
    }
  });
  return report as BackupReport;
}

async function restore(cli: Cli, folder: string | undefined, options: RestoreOptions): Promise<void> {
  const { data, from, member, at, cluster, key, newCluster, rehearse, json } = options;
  // `history` and others print a space between date and time, at which the shell splits a time that is pasted.
  if (/^\d{4}-\d\d-\d\d \d\d:\d\d\S*$/.test(`${at} ${folder}`) && from !== undefined)
    return await restore(cli, undefined, { ...options, at: `${at} ${folder}` });
  if ((folder === undefined) === (from === undefined)) {
    throw usageError(
      "restore takes a backup's folder, or --from with the place of a cluster's backups: one of the two",
    );
  }
  if ((options.bucket ?? options.table) !== undefined) return await restoreOne(cli, from ?? folder ?? "", options);
  const stray = flagAmong(options, ["as", "replace", "yes", "dryRun", "allowIncomplete", "url", "token", "tls"]);
  if (stray !== undefined)
    throw usageError(`${stray} is for a restore into a running cluster: give --bucket or --table with it`);
  if (folder !== undefined) {
    const { isPlace, memberAtUrl } = await import("../backups/one-member.js");
    if (isPlace(folder)) {
      const one =
        rehearse === true || member !== undefined ? {} : await memberAtUrl(cli, { from: folder, at, cluster, key });
      return await restore(cli, undefined, { ...options, from: folder, ...one });
    }
  }
  if (rehearse === true && from !== undefined && data === undefined) {
    const { rehearsed } = await import("../backups/rehearse.js");
    return await rehearsed(cli, { from, at, cluster, key, json });
  }
  if (data === undefined || rehearse === true)
    throw usageError("restore takes either --data, or --from with --rehearse, --bucket or --table");
  let restored: readonly Restored[];
  let source = {};
  if (from !== undefined) {
    const { restoreFrom } = await import("../backups/restore.js");
    ({ restored, ...source } = await restoreFrom(cli, { from, data, member, at, cluster, key, newCluster }));
  } else {
    const { restoreFolder } = await import("../../tools/restore-folder.js");
    const { staged } = await import("../../tools/staged-folder.js");
    restored = await staged([data], (stage) =>
      restoreFolder({ from: folder as string, data: stage.data, newCluster, log: progressOn(cli) }),
    );
  }
  if (json === true) {
    const made = from === undefined || member !== undefined ? restored[0] : { members: restored };
    return await cli.printJson({ ...made, ...source });
  }
  for (const each of restored) cli.say(restoredText(each));
  if (from !== undefined && member === undefined) cli.say("start all of them, at their old addresses or with --seeds");
}

async function restoreOne(cli: Cli, from: string, options: RestoreOptions): Promise<void> {
  const { bucket, table, at, key } = options;
  if (bucket !== undefined && table !== undefined) throw usageError("give --bucket or --table, one of the two");
  const stray = flagAmong(options, ["data", "member", "newCluster", "rehearse"]);
  if (stray !== undefined)
    throw usageError(`--bucket and --table restore into a running cluster, and don't go with ${stray}`);
  const { restoreLive } = await import("../backups/live/restore-live.js");
  const noun = bucket === undefined ? "table" : "bucket";
  await restoreLive(cli, { ...options, from, at, key, noun, name: bucket ?? (table as string) });
}

/** The first of these options that was given, as it is typed. */
function flagAmong(options: RestoreOptions, names: readonly (keyof RestoreOptions)[]): string | undefined {
  const given = names.find((name) => options[name] !== undefined);
  return given && `--${given.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

function restoredText({ name, cluster, data, mode }: Restored): string {
  if (mode === "new-cluster") return `${printable(name)} of the new cluster ${cluster} is in ${data}`;
  return `${printable(name)} of cluster ${cluster} is in ${data}, as a new instance without data: start it with --name ${printable(name)} --data and --seeds, and the other members fill it. If no other member has the data, restore again with --new-cluster`;
}
