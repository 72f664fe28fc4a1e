/**
 * Builds the argument parser of `kvorum` from the modules of its commands, and words the errors for wrong arguments.
 */
import { Command, type CommanderError } from "commander";
import { version } from "../../base/version.js";
import type { Cli } from "../cli.js";
import { asTyped, examples } from "./examples.js";
import { meantCommand, summaries } from "./summaries.js";
import { takeAsTyped } from "./typed-arguments.js";

const exitCodesHelp = `
Exit codes: 0 done, 1 failed, 2 usage or configuration, 3 not found, 4 siblings,
5 storage fault, 6 partial backup`;

interface Group {
  readonly commands: readonly string[];
  /** Loads the module that defines `commands`, and registers them with the argument parser `program`. */
  readonly add: (program: Command, cli: Cli) => Promise<void>;
}

/** All commands, grouped by the module that defines them. Under each heading of the help, they appear in this order. */
export const groups: readonly Group[] = [
  { commands: ["dev"], add: async (to, cli) => (await import("../commands/dev.js")).addDevCommand(to, cli) },
  {
    commands: ["start", "config"],
    add: async (to, cli) => (await import("../commands/start.js")).addNodeCommands(to, cli),
  },
  {
    commands: ["put", "patch", "get", "delete"],
    add: async (to, cli) => (await import("../commands/data.js")).addDataCommands(to, cli),
  },
  {
    commands: ["transaction"],
    add: async (to, cli) => (await import("../commands/transaction.js")).addTransactionCommand(to, cli),
  },
  { commands: ["lock"], add: async (to, cli) => (await import("../commands/lock.js")).addLockCommand(to, cli) },
  {
    commands: ["keys", "conflicts"],
    add: async (to, cli) => (await import("../commands/lists.js")).addListCommands(to, cli),
  },
  {
    commands: ["entries", "range"],
    add: async (to, cli) => (await import("../commands/entries.js")).addEntryCommands(to, cli),
  },
  {
    commands: ["find", "count"],
    add: async (to, cli) => (await import("../commands/find.js")).addFindCommands(to, cli),
  },
  {
    commands: ["buckets", "bucket"],
    add: async (to, cli) => (await import("../commands/buckets.js")).addBucketCommands(to, cli),
  },
  { commands: ["watch"], add: async (to, cli) => (await import("../commands/watch.js")).addWatchCommand(to, cli) },
  {
    commands: ["resolve"],
    add: async (to, cli) => (await import("../commands/resolve.js")).addResolveCommand(to, cli),
  },
  {
    commands: ["explain"],
    add: async (to, cli) => (await import("../commands/explain.js")).addExplainCommand(to, cli),
  },
  {
    commands: ["history"],
    add: async (to, cli) => (await import("../commands/history.js")).addHistoryCommand(to, cli),
  },
  {
    commands: ["subscriptions"],
    add: async (to, cli) => (await import("../commands/subscriptions.js")).addSubscriptionsCommand(to, cli),
  },
  { commands: ["hot"], add: async (to, cli) => (await import("../commands/hot.js")).addHotCommand(to, cli) },
  {
    commands: ["status", "members", "ring"],
    add: async (to, cli) => (await import("../commands/cluster.js")).addClusterCommands(to, cli),
  },
  {
    commands: ["leave", "remove", "plan"],
    add: async (to, cli) => (await import("../commands/members.js")).addMemberCommands(to, cli),
  },
  { commands: ["health"], add: async (to, cli) => (await import("../commands/health.js")).addHealthCommand(to, cli) },
  { commands: ["repair"], add: async (to, cli) => (await import("../commands/repair.js")).addRepairCommand(to, cli) },
  { commands: ["risk"], add: async (to, cli) => (await import("../commands/risk.js")).addRiskCommand(to, cli) },
  { commands: ["link"], add: async (to, cli) => (await import("../commands/link.js")).addLinkCommand(to, cli) },
  {
    commands: ["import", "export"],
    add: async (to, cli) => (await import("../commands/bulk.js")).addBulkCommands(to, cli),
  },
  {
    commands: ["login", "logout"],
    add: async (to, cli) => (await import("../commands/login.js")).addLoginCommands(to, cli),
  },
  {
    commands: ["token", "join-token"],
    add: async (to, cli) => (await import("../commands/access.js")).addAccessCommands(to, cli),
  },
  { commands: ["certs"], add: async (to, cli) => (await import("../commands/certs.js")).addCertsCommand(to, cli) },
  {
    commands: ["backup", "backups", "backup-key", "restore"],
    add: async (to, cli) => (await import("../commands/backup.js")).addBackupCommands(to, cli),
  },
  {
    commands: ["check", "reinstate"],
    add: async (to, cli) => (await import("../commands/folders.js")).addFolderCommands(to, cli),
  },
  { commands: ["bench"], add: async (to, cli) => (await import("../commands/bench.js")).addBenchCommand(to, cli) },
  {
    commands: ["completion"],
    add: async (to, cli) => (await import("../commands/completion.js")).addCompletionCommand(to, cli),
  },
];

/** The headings of the help text, each with its commands. Commands that are not listed here appear under `OTHERS`. */
const headings: Readonly<Record<string, readonly string[]>> = {
  "Nodes:": ["dev", "start", "config"],
  "Data:": [
    "put",
    "patch",
    "get",
    "delete",
    "transaction",
    "lock",
    "keys",
    "entries",
    "range",
    "find",
    "count",
    "watch",
    "subscriptions",
    "buckets",
    "bucket",
    "history",
    "import",
    "export",
  ],
  "Conflicts:": ["conflicts", "resolve", "explain"],
  "Cluster:": ["status", "health", "members", "ring", "hot", "risk", "repair", "plan", "leave", "remove", "link"],
  "Access:": ["login", "logout", "token", "join-token", "certs"],
  "Backups and data directories:": ["backup", "backups", "backup-key", "restore", "check", "reinstate"],
};
const OTHERS = "Tools:";

/**
 * Builds the command line's parser. If `asked` names the command that will run, normally only that command's module is
 * loaded, so that the command starts faster.
 */
export async function buildProgram(cli: Cli, asked?: string): Promise<Command> {
  const program = new Command("kvorum")
    .description("Kvorum: an always-writable, masterless key-value store")
    .version(version);
  const group = groups.find(({ commands }) => commands.includes(asked ?? ""));
  // `completion` needs all modules too, because its script lists all commands.
  for (const { add } of group === undefined || asked === "completion" ? groups : [group]) await add(program, cli);
  program.addHelpText("after", exitCodesHelp);
  program
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .commandsGroup(OTHERS)
    .helpCommand("help [command]", "show a command's options and examples");
  for (const command of program.commands) {
    const [heading] = Object.entries(headings).find(([, names]) => names.includes(command.name())) ?? [OTHERS];
    command.helpGroup(heading).summary(summaries[command.name()] ?? "");
    takeAsTyped(command, cli.io);
    const lines = examples[command.name()] ?? [];
    if (lines.length > 0)
      command.addHelpText(
        "after",
        `\nFor example:\n${lines.map((line) => `  ${asTyped(line, cli.invocation)}`).join("\n")}`,
      );
  }
  for (const command of [program, ...program.commands]) intoStreams(command, cli);
  return program;
}

/**
 * Makes commander, the library that parses the arguments, write to the command's streams, and throw its errors instead
 * of printing them and ending the process. The caller prints such an error in one line.
 */
function intoStreams(command: Command, cli: Cli): void {
  command.exitOverride().configureOutput({
    writeOut: (text) => void cli.io.stdout.write(text),
    writeErr: (text) => void cli.io.stderr.write(text),
    outputError: () => undefined,
    getOutHasColors: () => false,
    getErrHasColors: () => false,
  });
}

/**
 * The error line for a wrong use of a command. The argument parser (commander) also throws after it has handled
 * `--help` or `--version`, and then the result is undefined. It is empty if the parser has printed the help in place of
 * an error, as when no command was given.
 */
export function usageMistake(error: CommanderError, name: string): string | undefined {
  if (error.exitCode === 0) return undefined;
  if (error.code === "commander.help") return "";
  if (error.code === "commander.unknownCommand") {
    const word = /'(.*)'/.exec(error.message)?.[1] ?? "";
    const meant = meantCommand(word);
    return `${name}: unknown command '${word}'${meant === undefined ? "" : ` (Did you mean ${meant}?)`}; see ${name} --help`;
  }
  const mistake = error.message
    .replace(/^error: /, "")
    .replace(/\s*\n\s*/g, " ")
    .replace(/\.$/, "");
  return `${name}: ${mistake}; see ${name} --help`;
}
