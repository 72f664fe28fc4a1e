/** `check`, `reinstate`: commands that work on the files of a data folder. */
import { resolve } from "node:path";
import type { Log } from "@kvorum/core";
import type { CheckReport } from "@kvorum/store";
import type { Command } from "commander";
import { addCommand, type Cli } from "../cli.js";
import { exitCodes } from "../exit.js";
import { formatBytes, plural, printable } from "../output.js";

interface FolderOptions {
  readonly data: string;
  readonly migrate?: boolean;
  readonly json?: boolean;
}

const SHOWN_MAX = 20;

export function addFolderCommands(program: Command, cli: Cli): void {
  addCommand(program, "check", "what is in a data folder, and what of it is damaged; exit code 1 where anything is")
    .requiredOption("--data <dir>", "the data folder, or a backup; no node may run on it")
    .option("--migrate", "if an earlier release wrote the folder and nothing is damaged, migrate it now")
    .option("--json", "one JSON document on stdout")
    .action((options: FolderOptions) => check(cli, options));

  addCommand(program, "reinstate", "let a data folder that was refused as a copy start again, with all its data")
    .requiredOption("--data <dir>", "the data folder; no node may run on it")
    .option("--json", "one JSON document on stdout")
    .addHelpText("after", reinstateHelp)
    .action((options: FolderOptions) => reinstate(cli, options));
}

const reinstateHelp = `
A folder is refused with exit code 5 when another process lives, or was started
later, as the same member. Stop that process for good first: of two copies the
cluster believes the one that was reinstated last, and refuses the other. All
data is kept. If this folder is an old copy, keys that were deleted since may
come back: where the other members have the data, start with an empty folder
instead.`;

async function reinstate(cli: Cli, { data, json }: FolderOptions): Promise<void> {
  const { reinstateFolder } = await import("../../tools/reinstate-folder.js");
  const result = await reinstateFolder(data, progressOn(cli));
  const isDone = result !== "fine";
  if (json === true) return await cli.printJson({ reinstated: isDone, ...(isDone && result) });
  cli.say(
    isDone
      ? `${printable(result.name)} may start on ${resolve(data)} again, with all its data; nothing else may run on a copy of it`
      : `${resolve(data)} is not refused: there is nothing to lift`,
  );
}

async function check(cli: Cli, { data, migrate, json }: FolderOptions): Promise<void> {
  const { checkFolder } = await import("../../tools/check-folder.js");
  const { checkMemberAtUrl, isPlace } = await import("../backups/one-member.js");
  const { FORMAT } = await import("../../data-folder/format-file.js");
  let report = isPlace(data) ? await checkMemberAtUrl(cli, data) : await checkFolder(data);
  if (report.format < FORMAT && migrate === true && damageIn(report) === 0) {
    const { migrateFolder } = await import("../../migration/migrate-folder.js");
    await migrateFolder(data, progressOn(cli));
    report = await checkFolder(data);
  }
  if (report.format < FORMAT) {
    cli.say(
      `format ${report.format}, of an earlier release: start, restore and check --migrate migrate it to ${FORMAT}`,
    );
  }
  const { damagedRecords } = report;
  if (damageIn(report) > 0) cli.exit = exitCodes.failed;
  if (json === true) {
    const records = damagedRecords.map(({ partition, hash }) => ({
      partition,
      hash: hash.toString(16).padStart(16, "0"),
    }));
    return await cli.printJson({ ...report, damagedRecords: records });
  }
  await cli.print(checkText(report));
}

function damageIn({ damagedRecords, damagedFacts, problems }: CheckReport): number {
  return damagedRecords.length + damagedFacts.length + problems.length;
}

/** Shows the progress of a migration on stderr. */
export function progressOn(cli: Cli): Log {
  return (_, event, about = {}) => {
    const details = Object.entries(about).map(([name, value]) => `${name} ${String(value)}`);
    cli.say(printable(`${event}: ${details.join(", ")}`));
  };
}

function checkText(report: CheckReport): string {
  const { keys, facts, segments, bytes, liveBytes, damagedRecords, damagedFacts, problems, tornBytes, deadDamage } =
    report;
  const lines = [
    `${plural(keys, "key")} and ${plural(facts, "fact")} in ${plural(segments, "segment")}: ${formatBytes(bytes)}, ${formatBytes(liveBytes)} of it live`,
  ];
  if (tornBytes > 0)
    lines.push(`${formatBytes(tornBytes)} were left unfinished at the end, as by a process that was killed`);
  if (deadDamage > 0) lines.push(`${plural(deadDamage, "damaged place")} where nothing lives any more`);
  for (const { partition, hash } of damagedRecords.slice(0, SHOWN_MAX)) {
    lines.push(`damaged record: partition ${partition}, hash ${hash.toString(16).padStart(16, "0")}`);
  }
  if (damagedRecords.length > SHOWN_MAX)
    lines.push(`… and ${damagedRecords.length - SHOWN_MAX} more (--json lists all)`);
  for (const name of damagedFacts) lines.push(`damaged fact: ${printable(name)}`);
  for (const problem of problems) lines.push(problem);
  const damage = damageIn(report);
  lines.push(
    damage === 0
      ? "no damage"
      : `${plural(damage, "damage")} found; a running node heals records from the other owners`,
  );
  return `${lines.join("\n")}\n`;
}
