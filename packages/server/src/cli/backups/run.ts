/** `kvorum backup` of a whole cluster: once, or at intervals until it is told to stop. */
import { setTimeout as sleep } from "node:timers/promises";
import { parseRecipient } from "../../tools/backups/age/age-keys.js";
import { backupName, listBackups, timeOf } from "../../tools/backups/catalogue.js";
import { pruneBackups } from "../../tools/backups/prune.js";
import { openStore, type BackupStore } from "../../tools/backups/store.js";
import { takeBackup, type BackupSource } from "../../tools/backups/take-backup.js";
import type { KvorumApi } from "../api.js";
import type { Cli, ClientOptions } from "../cli.js";
import { exitCodes, messageOf, type ExitCode } from "../exit.js";
import { formatBytes, plural, printable } from "../output.js";
import { StopRequest } from "../stop-request.js";

export interface ClusterBackupOptions extends ClientOptions {
  readonly to: string;
  /** Milliseconds. */
  readonly every?: number;
  readonly keep?: number;
  readonly encryptTo?: readonly string[];
}

/** After a failure the next attempt comes this soon, or after `--every` if that is shorter. */
const RETRY_MS = 60_000;
/** The longest time that a timer of Node.js can wait is 24 days. */
const WAIT_MS_MAX = 86_400_000;

export async function backUpCluster(cli: Cli, options: ClusterBackupOptions): Promise<void> {
  const store = await openStore(options.to, cli.io.env);
  for (const key of options.encryptTo ?? []) parseRecipient(key);
  const { every } = options;
  if (every === undefined) return void (cli.exit = await backUpOnce(cli, store, options));
  const stop = new StopRequest(cli.io);
  try {
    // A process that is restarted goes on in the rhythm of the last backup.
    let dueMs = (timeOf((await listBackups(store)).at(-1) ?? "") ?? -Infinity) + every;
    while (await isDue(dueMs, stop)) {
      const startedMs = Date.now();
      const running = backUpOnce(cli, store, options).catch((error: unknown) => {
        cli.say(`${new Date().toISOString()} no backup: ${messageOf(error)}; trying again`);
        return exitCodes.failed;
      });
      const exit = await Promise.race([running, stop.requested]);
      if (exit === undefined) return;
      dueMs = exit === exitCodes.done ? startedMs + every : Date.now() + Math.min(every, RETRY_MS);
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

async function backUpOnce(cli: Cli, store: BackupStore, options: ClusterBackupOptions): Promise<ExitCode> {
  let exit: ExitCode = exitCodes.done;
  await cli.client(options, async (api) => {
    const { cluster, node, members } = await api.cluster();
    const sources = members.map((member) =>
      // Behind a tunnel or a published port, --url reaches a member whose own address does not.
      sourceOf(cli, options, api, member.name === node ? { ...member, http: new URL(api.http.url).host } : member),
    );
    const { backup, newBytes } = await takeBackup({
      store,
      cluster,
      via: node,
      members: sources,
      recipients: options.encryptTo ?? [],
    });
    const removed = options.keep === undefined ? 0 : await pruneBackups(store, options.keep);
    const { missing } = backup;
    const bytes = backup.members.flatMap(({ files }) => files).reduce((sum, file) => sum + file.bytes, 0);
    if (missing.length > 0) exit = exitCodes.failed;
    const name = backupName(backup.at);
    if (options.json === true) {
      const names = backup.members.map((member) => member.name);
      const files = backup.members.flatMap((member) => member.files).length;
      const report = { name, at: backup.at, cluster, members: names, missing, bytes, newBytes, removed };
      return await cli.printJson({ ...report, to: store.place, files });
    }
    const size = `${formatBytes(bytes)}, ${formatBytes(newBytes)} of it new`;
    cli.say(`${name}: ${plural(backup.members.length, "member")}, ${size}, in ${store.place}`);
    for (const { name: member, why } of missing) cli.say(`without ${printable(member)}: ${printable(why)}`);
  });
  return exit;
}

function sourceOf(
  cli: Cli,
  options: ClientOptions,
  api: KvorumApi,
  member: { readonly name: string; readonly http: string; readonly status: string },
): BackupSource {
  const { name, http, status } = member;
  const away = status === "down" ? "it is down" : http === "" ? "it serves no HTTP" : undefined;
  return {
    ...{ name, away },
    async snapshot(have) {
      const url = `${new URL(api.http.url).protocol}//${http}`;
      // The connection is closed when the stream ends.
      return await cli.apiOf({ ...options, url, token: cli.tokenFor(options) }, 1).backup(have);
    },
  };
}
