/** `check` and `reinstate`: commands that work on the files of a data directory while no node runs on it. */
import { resolve } from "node:path";
import { advice } from "@kvorum/core/checks";
import type { Log } from "@kvorum/core";
import type { CheckReport } from "@kvorum/store";
import type { Command } from "commander";
import { addCommand, type Cli } from "../cli.js";
import { exitCodes } from "../../terminal/exit.js";
import { formatBytes, plural, printable } from "../../terminal/output.js";

interface FolderOptions {
  readonly data: string;
  readonly migrate?: boolean;
  readonly json?: boolean;
}

const SHOWN_MAX = 20;

export function addFolderCommands(program: Command, cli: Cli): void {
  addCommand(
    program,
    "check",
    "check a data directory for corruption and summarize its contents; exits with 1 if anything is damaged",
  )
    .requiredOption("--data <dir>", "the data directory or backup to check; no node may be running on it")
    .option(
      "--migrate",
      "migrate the directory to the current format, if an earlier release wrote it and nothing is damaged",
    )
    .option("--json", "print the result as one JSON document")
    .action((options: FolderOptions) => check(cli, options));

  addCommand(
    program,
    "reinstate",
    "let the cluster continue from this data directory, even if it is a snapshot, an old copy or damaged",
  )
    .requiredOption("--data <dir>", "the data directory; no node may be running on it")
    .option("--json", "print the result as one JSON document")
    .addHelpText("after", `\n${advice.reinstateHelp}`)
    .action((options: FolderOptions) => reinstate(cli, options));
}

async function reinstate(cli: Cli, { data, json }: FolderOptions): Promise<void> {
  const { reinstateFolder } = await import("../../storage/offline/reinstate-folder.js");
  const result = await reinstateFolder(data, progressOn(cli));
  const isDone = result !== "fine";
  if (json === true) return await cli.printJson({ reinstated: isDone, ...(isDone && result) });
  cli.say(
    isDone
      ? `${printable(result.name)} may start on ${resolve(data)} again, with all its data; nothing else may run on a copy of it`
      : `${resolve(data)} belongs to no member yet, so there is nothing to reinstate`,
  );
}

async function check(cli: Cli, { data, migrate, json }: FolderOptions): Promise<void> {
  const { checkFolder } = await import("../../storage/offline/check-folder.js");
  const { checkMemberAtUrl, isPlace } = await import("../backups/one-member.js");
  const { FORMAT } = await import("../../storage/data-folder/format-file.js");
  let report = isPlace(data) ? await checkMemberAtUrl(cli, data) : await checkFolder(data);
  if (report.format < FORMAT && migrate === true && damageIn(report) === 0) {
    const { migrateFolder } = await import("../../storage/migration/migrate-folder.js");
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

/**
 * Creates a log that prints each event as a line on stderr. It shows the progress of work on a data directory, such as
 * a migration to the current format.
 */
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
  if (deadDamage > 0) lines.push(`${plural(deadDamage, "damaged place")} in data that is no longer used`);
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
      : `${plural(damage, "damage")} found; a running node repairs records from the other replicas`,
  );
  return `${lines.join("\n")}\n`;
}
