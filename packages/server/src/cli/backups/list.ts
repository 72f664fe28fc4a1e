/** `kvorum backups`: lists the backups at a destination, and how much of each can be restored. */
import { bytesOf, listBackups } from "../../backups/cluster/catalog.js";
import { lackOf } from "../../backups/cluster/choose.js";
import { isGood } from "../../backups/cluster/coverage.js";
import { Place, type Judged } from "../../backups/cluster/place.js";
import { openStore } from "../../backups/cluster/open-store.js";
import type { Cli } from "../cli.js";
import { exitCodes } from "../../terminal/exit.js";
import { formatBytes, printable } from "../../terminal/output.js";
import { columns } from "../../terminal/table.js";

export interface ListOptions {
  readonly json?: boolean;
  readonly verify?: boolean;
}

export async function showBackups(cli: Cli, address: string, { json, verify = false }: ListOptions): Promise<void> {
  const place = await Place.read(await openStore(address, cli.io.env), { verify });
  const { unreadable } = place;
  const judged: Judged[] = [];
  for (const each of place.backups) judged.push(await place.judge(each));
  // List the backups again, and drop those that another process has deleted (`backup --keep`) while we read their
  // files. Such a backup would otherwise be reported as damaged.
  const still = await listBackups(place.store);
  const backups = judged.filter(({ name }) => still.includes(name));
  const flawed = backups.filter(({ isDamaged, state }) => isDamaged || !isGood(state));
  if (verify && flawed.length + unreadable.length > 0) cli.exit = exitCodes.failed;
  const rows = backups.map(({ name, backup, state, members, missing, isDamaged }) => ({
    name,
    at: new Date(backup.at).toISOString(),
    cluster: backup.cluster,
    state,
    damaged: isDamaged,
    members,
    missing: missing.map((member) => member.name),
    bytes: bytesOf(backup),
    encrypted: backup.recipients.length > 0,
    paused: backup.paused,
  }));
  if (json === true) return await cli.printJson({ backups: rows, unreadable });
  const cells = rows.map(({ at, members, missing, bytes, encrypted, state, cluster }) => [
    at,
    formatBytes(bytes),
    printable(members.join(" ")) || "-",
    printable(missing.join(" ")) || "-",
    encrypted ? "yes" : "no",
    state,
    printable(cluster),
  ]);
  const head = ["time", "size", "members", "missing", "encrypted", "state", "cluster"];
  if (rows.length > 0) await cli.print(columns(cli.colours, head, cells));
  else if (unreadable.length === 0) cli.say(`${place.store.place}: no backups`);
  for (const each of flawed) cli.say(printable(`${each.name}: ${lackOf(each)}`));
  for (const { name, why } of unreadable) cli.say(printable(`${name} can't be restored: ${why}`));
}
