/** `backup`, `backups`, `backup-key` and `restore`: back up a cluster or one node, and restore from those backups. */
import { resolve } from "node:path";
import type { Command } from "commander";
import { UnwritableError } from "../../storage/data-folder/unwritable.js";
import type { BackupReport } from "../../backups/node/backup-folder.js";
import type { Retention } from "../../backups/cluster/prune.js";
import type { Restored } from "../../backups/node/restore-folder.js";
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
import { failedError, messageOf, usageError } from "../../terminal/exit.js";
import { formatBytes, plural, printable } from "../../terminal/output.js";
import { progressOn } from "./folders.js";

interface BackupOptions extends ClientOptions, Retention {
  readonly to: string;
  readonly data?: string;
  readonly node?: boolean;
  /** The interval between backups, in milliseconds. */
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
  readonly keepTokens?: readonly string[];
  readonly data?: string;
  readonly from?: string;
  readonly member?: string;
  readonly at?: string;
  readonly cluster?: string;
  readonly key?: string;
  readonly newCluster?: string;
  readonly rehearse?: boolean;
}

const PLACE = "a directory, or s3://BUCKET/FOLDER";

export function addBackupCommands(program: Command, cli: Cli): void {
  addClientCommand(program, "backup", "back up a running cluster, once or on a schedule")
    .requiredOption("--to <destination>", `the backup destination: ${PLACE}`)
    .option("--every <duration>", "keep running until SIGTERM, and take a backup at this interval", duration)
    .option(
      "--keep <count>",
      "keep this many complete backups of the cluster, and delete older ones",
      wholeNumber(1, 1_000_000),
    )
    .option(
      "--keep-hourly <count>",
      "also keep the last backup of each hour, for this many hours",
      wholeNumber(1, 1_000_000),
    )
    .option(
      "--keep-daily <count>",
      "also keep the last backup of each day (UTC), for this many days",
      wholeNumber(1, 1_000_000),
    )
    .option(
      "--encrypt-to <key,…>",
      "encrypt the backup with these public keys (see kvorum backup-key)",
      (text: string) => text.split(",").map((key) => key.trim()),
    )
    .option("--verify", "verify the files of earlier backups first, and store damaged ones again")
    .option(
      "--node",
      "back up only the node at --url; --to becomes a new data directory that a node can start from without a " +
        "restore",
    )
    .option("--data <dir>", "back up only this local data directory; --to must be a new directory on the same disk")
    .addHelpText("after", backupHelp)
    .action((options: BackupOptions) => backup(cli, options));

  addCommand(program, "backups", "list the backups at a backup destination")
    .argument("<destination>", PLACE)
    .option("--verify", "read and verify every file; exits with 1 if a backup is damaged or is marked torn or fragment")
    .option("--json", "print the result as one JSON document")
    .action(async (place: string, options: ListOptions) => {
      const { showBackups } = await import("../backups/list.js");
      await showBackups(cli, place, options);
    });

  addCommand(
    program,
    "backup-key",
    "generate a key pair for encrypted backups: saves the private key to a file and prints the public key",
  )
    .argument("<file>", "the key file to create; the backups cannot be decrypted without it")
    .action(async (path: string) => {
      const { makeKey } = await import("../backups/keys.js");
      await cli.print(`${await makeKey(path)}\n`);
    });

  addClientCommand(program, "restore", "restore a bucket, a table or data directories from a backup")
    .argument(
      "[dir]",
      "a copy of a data directory, or the directory that a backup wrote with --to; from a backup, restores the node that was at its --url or --data",
    )
    .option("--from <destination>", `the backup destination to restore from: ${PLACE}`)
    .option("--bucket <name>", "restore this bucket with its settings into the running cluster")
    .option("--table <name>", "restore this table with its definition into the running cluster")
    .option("--as <name>", "restore the bucket or table under this name")
    .option(
      "--replace",
      "overwrite a non-empty bucket or table so that it matches the backup; this deletes keys that were added later",
    )
    .option("--yes", "with --replace: do not ask for confirmation")
    .option("--dry-run", "count what would change in the bucket or table, without changing anything")
    .option(
      "--allow-incomplete",
      "restore the bucket or table even if the backup is damaged or is marked torn or fragment",
    )
    .option(
      "--data <dir>",
      "the data directory to create; with --from but no --member, the parent of every node's data directory",
    )
    .option("--member <name>", "with --from: restore only this node")
    .option(
      "--at <time>",
      "with --from: the name of a backup, or a time such as 2026-12-24T10:00:00Z to use the newest backup up to then",
    )
    .option("--cluster <id>", "with --from: consider only backups of this cluster")
    .option("--key <file>", "with --from: the key file that decrypts the backup")
    .option("--new-cluster <label>", "start a new cluster from the restored data; use the same label for every node")
    .option(
      "--keep-tokens <name,…>",
      "keep these tokens of the backup valid, or all of them with `all`; the others are revoked",
      (names) => names.split(",").map((name) => name.trim()),
    )
    .option(
      "--rehearse",
      "with --from: test the backup by restoring and starting it in a temporary directory, report its " +
        "contents, then clean up",
    )
    .addHelpText("after", restoreHelp)
    .action((folder: string | undefined, options: RestoreOptions) => restore(cli, folder, options));
}

const backupHelp =
  "\nA backup contains every write that was acknowledged before it began. Backups are\nincremental: nodes send " +
  "only data that the destination does not have yet. The\ncommand exits with 6 if a node is missing or the " +
  "backup is torn (it may contain\nhalf of a transaction), and with 1 if no backup was made.\n\nWith --keep, " +
  "--keep-hourly or --keep-daily, backups that none of these rules\nkeep are deleted, but never in favor of a " +
  "less complete backup. Backups of other\nclusters are left alone.\n\ns3:// uses the same environment " +
  "variables, profiles and roles as the AWS CLI.\nSet AWS_ENDPOINT_URL to use an S3-compatible service.";

const restoreHelp =
  "\n--bucket and --table need enough space in TMPDIR for the backups of all nodes.\nThey write only the keys " +
  "that differ, and clients can keep working meanwhile. If\nthe command is interrupted, run it again.\n\n--from " +
  "uses the newest backup that is marked whole or partial. To restore one\nthat is marked torn or fragment, name " +
  "it with --at; the exit code is then 6.\n\nTo recover a lost cluster on one machine, give --data, which gets a " +
  "directory\nfor each node. On separate machines, restore each node with --member, and use\nthe same " +
  "--new-cluster label for all of them.\n\nTo replace one node of a running cluster, omit --new-cluster. The " +
  "node starts\nempty and copies its data from the other nodes, because the data in the backup\nwould bring back " +
  "keys that were deleted since.";

async function backup(cli: Cli, options: BackupOptions): Promise<void> {
  const { data, node, every, keep, keepHourly, keepDaily, encryptTo, verify, json } = options;
  const isOne = data !== undefined || node === true;
  if (data !== undefined && (node === true || options.url !== undefined)) {
    throw usageError(
      "--data backs up a local directory, while --node and --url back up a running node: use one or the other",
    );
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
  const { backupFolder } = await import("../../backups/node/backup-folder.js");
  return await backupFolder(data, to);
}

async function downloaded(cli: Cli, options: BackupOptions): Promise<BackupReport> {
  const { BrokenBackupError, receiveBackup } = await import("../../backups/node/receive-backup.js");
  const { refuseExisting } = await import("../../storage/offline/log-folder.js");
  let report: BackupReport | undefined;
  await cli.client(ofOneNode(cli, options), async (api) => {
    // Check first that nothing exists at `--to` yet, so that the node takes no snapshot in vain.
    await refuseExisting(resolve(options.to));
    const body = await api.backup();
    try {
      report = await receiveBackup(body, options.to);
    } catch (error) {
      // A failure to write the local files also ends the download's stream with an error. Such a failure is rethrown
      // unchanged, so that it is not blamed on the node.
      if (error instanceof UnwritableError || (!(error instanceof BrokenBackupError) && !body.errored)) throw error;
      const detail = `the backup from ${api.http.url} failed, and nothing was saved: ${messageOf(error)}`;
      throw failedError("broken-backup", "The backup is incomplete", detail);
    }
  });
  return report as BackupReport;
}

async function restore(cli: Cli, folder: string | undefined, options: RestoreOptions): Promise<void> {
  const { data, from, member, at, cluster, key, newCluster, rehearse, json } = options;
  // `history` and other commands print a space between date and time. If such a time is pasted unquoted after `--at`,
  // the shell splits it, and its second half arrives as `folder`. Join the two again.
  if (/^\d{4}-\d\d-\d\d \d\d:\d\d\S*$/.test(`${at} ${folder}`) && from !== undefined)
    return await restore(cli, undefined, { ...options, at: `${at} ${folder}` });
  if ((folder === undefined) === (from === undefined)) {
    throw usageError("restore needs either a backup's directory or --from with a backup destination, but not both");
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
    const { restoreFolder } = await import("../../backups/node/restore-folder.js");
    const { staged } = await import("../../backups/node/staged-folder.js");
    restored = await staged([data], (stage) =>
      restoreFolder({ from: folder as string, data: stage.data, newCluster, log: progressOn(cli) }),
    );
  }
  const tokens = await (await import("../backups/tokens.js")).settleTokens(cli, restored, options.keepTokens);
  if (json === true) {
    const made = from === undefined || member !== undefined ? restored[0] : { members: restored };
    return await cli.printJson({ ...made, ...source, tokens });
  }
  for (const each of restored) cli.say(restoredText(each));
  if (from !== undefined && member === undefined) cli.say("start all of them, at their old addresses or with --seeds");
}

async function restoreOne(cli: Cli, from: string, options: RestoreOptions): Promise<void> {
  const { bucket, table, at, key } = options;
  if (bucket !== undefined && table !== undefined) throw usageError("use either --bucket or --table, not both");
  const stray = flagAmong(options, ["data", "member", "newCluster", "keepTokens", "rehearse"]);
  if (stray !== undefined)
    throw usageError(`--bucket and --table restore into a running cluster, and cannot be combined with ${stray}`);
  const { restoreLive } = await import("../backups/restore-live.js");
  const noun = bucket === undefined ? "table" : "bucket";
  await restoreLive(cli, { ...options, from, at, key, noun, name: bucket ?? (table as string) });
}

/**
 * The first of these options that the user has given, as its flag, such as `--dry-run`. It is for the error that
 * refuses an option of another kind of restore.
 */
function flagAmong(options: RestoreOptions, names: readonly (keyof RestoreOptions)[]): string | undefined {
  const given = names.find((name) => options[name] !== undefined);
  return given && `--${given.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

function restoredText({ name, cluster, data, mode }: Restored): string {
  if (mode === "new-cluster") return `${printable(name)} of the new cluster ${cluster} is in ${data}`;
  return (
    `${printable(name)} of cluster ${cluster} is in ${data}, as a new instance without data: start it with ` +
    `--name ${printable(name)} --data and --seeds, and it will copy its data from the other nodes. If no other ` +
    "node has the data, restore again with --new-cluster"
  );
}
