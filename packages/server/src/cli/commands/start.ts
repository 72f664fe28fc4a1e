/**
 * `start` runs one node in the foreground, or several with `--processes`. `config` shows the settings that `start`
 * would use.
 */
import { availableParallelism } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import type { Log } from "@kvorum/core";
import { planMemory } from "@kvorum/core/checks";
import { Option, type Command } from "commander";
import { availableMemory, checkMemory, defaultMemory } from "../../config/memory.js";
import type { ResolvedConfig } from "../../config/resolve-config.js";
import type { NodeConfig } from "../../config/node-config.js";
import { settingNames, settingOf, settings, type RawSetting, type SettingName } from "../../config/settings.js";
import { formatSize } from "../../config/size.js";
import { typedPath } from "../../config/typed-text.js";
import { addCommand, type Cli } from "../cli.js";
import { exitCodes, type ExitCode } from "../../terminal/exit.js";
import { printable } from "../../terminal/output.js";
import { columns } from "../../terminal/table.js";
import { StopRequest } from "../../terminal/stop-request.js";

export function addNodeCommands(program: Command, cli: Cli): void {
  const start = addSettings(addCommand(program, "start", "run one node in the foreground until SIGTERM"), settingNames)
    .option("--config <file>", "a TOML or JSON config file whose keys are the flag names (KVORUM_CONFIG)")
    .addOption(new Option("--exit-with-parent", "stop when stdin ends").hideHelp());
  start.addHelpText("after", precedence).action(async () => {
    const found = await configOf(cli, start);
    const stop = new StopRequest(cli.io);
    cli.io.outlivesReader = true;
    if (start.getOptionValue("exitWithParent") === true) stop.whenStdinEnds();
    const running = found.raw.has("processes") ? serveInProcesses(cli, found, stop) : serve(cli, found.config, stop);
    cli.exit = await running.finally(() => stop.dispose());
  });

  const config = addSettings(
    addCommand(program, "config", "show the settings that start would use, and where each one comes from"),
  )
    .option("--config <file>", "a TOML or JSON config file whose keys are the flag names (KVORUM_CONFIG)")
    .option("--json", "print the result as one JSON document");
  config.action(async () => {
    const raw = withMemoryDefaults(await configOf(cli, config));
    const shown = [...raw].map(
      ([name, found]) => [name, settingOf(name).secret === true ? { ...found, value: "(not shown)" } : found] as const,
    );
    const rows = shown.map(([name, { value, origin }]) => [name, printable(String(value)), printable(origin)] as const);
    if (config.getOptionValue("json") === true) await cli.printJson(Object.fromEntries(shown));
    else await cli.print(columns(cli.colours, ["setting", "value", "origin"], rows));
  });
}

/**
 * For `kvorum config`: adds the memory settings that the user has not set, with the defaults that follow from this
 * machine's memory. With `--processes`, these are the values for each of the nodes.
 */
function withMemoryDefaults({ config, raw }: ResolvedConfig): ResolvedConfig["raw"] {
  const nodes = raw.has("processes") ? Number(raw.get("processes")?.value) || availableParallelism() : 1;
  const { budgetBytes, shares } = planMemory(config.memoryBytes ?? defaultMemory(availableMemory(), nodes));
  const usual = (bytes: number): RawSetting => ({ value: formatSize(bytes), origin: "default" });
  return new Map(raw)
    .set("memory", raw.get("memory") ?? usual(budgetBytes))
    .set("order-cache-bytes", raw.get("order-cache-bytes") ?? usual(shares.order));
}

const precedence =
  "\nEach flag can also be set in the environment (KVORUM_GOSSIP_INTERVAL for\n--gossip-interval) or in the " +
  'config file (gossip-interval = "200ms"). Flags\noverride the environment, and the environment overrides the ' +
  "file.";

/**
 * Adds a flag for each setting. The flags accept any text, because the settings' schema validates their values later,
 * together with those from the environment and the config file.
 */
export function addSettings(command: Command, names: readonly SettingName[] = settingNames): Command {
  for (const name of names) {
    const { argument, help, fallback } = settingOf(name);
    const option = new Option(
      argument === undefined ? `--${name}` : `--${name} ${argument}`,
      fallback === undefined ? help : `${help} (default: ${fallback})`,
    );
    if (argument?.endsWith(",…>") === true) {
      option.argParser((value: string, before?: string) => (before ? `${before},${value}` : value));
    }
    command.addOption(option);
  }
  return command;
}

/** The settings that were given as flags on the command line, by name. */
export function givenFlags(command: Command): Map<SettingName | "config", unknown> {
  const given = new Map<SettingName | "config", unknown>();
  for (const option of command.options) {
    const name = option.name();
    if (command.getOptionValueSource(option.attributeName()) !== "cli") continue;
    // Commander, the argument parser, stores a flag such as `--no-hints` as `hints: false`. Kvorum's setting is named
    // `no-hints`, so a negated option (`negate`) gets the value true.
    if (name in settings || name === "config") {
      given.set(name as SettingName, option.negate ? true : command.getOptionValue(option.attributeName()));
    }
  }
  return given;
}

/**
 * Collects and validates the node's settings. The settings' schema is imported only when this runs, so that code which
 * merely needs this module's flags, such as `kvorum --help`, does not load it and its validation library.
 */
async function configOf(cli: Cli, command: Command): Promise<ResolvedConfig> {
  const { checkedConfig, givenSettings } = await import("../../config/resolve-config.js");
  const raw = givenSettings({ flags: givenFlags(command), env: cli.io.env });
  const data = raw.get("data")?.value;
  if (!raw.has("name") && typeof data === "string") {
    const name = await nameIn(typedPath(data));
    if (name !== undefined) raw.set("name", { value: name, origin: `the data directory ${data}` });
  }
  return checkedConfig(raw);
}

/**
 * Reads the member's name from a data directory, so that a restart needs no `--name`. Undefined if the directory is
 * new, uses a storage engine other than `log`, or has no readable identity. If file permissions prevent the read, it
 * throws instead.
 */
async function nameIn(data: string): Promise<string | undefined> {
  const { createPrimitives, logFolderOf, ownerOf } = await import("../../storage/offline/log-folder.js");
  try {
    return (await ownerOf(await logFolderOf(data), await createPrimitives()))?.name;
  } catch (error) {
    // Report missing file permissions now. Otherwise the start would fail with "name is missing", which hides the real
    // cause: the name is in the data directory, but cannot be read.
    if (error instanceof (await import("../../storage/data-folder/denied.js")).DeniedError) throw error;
    // After any other problem, such as a directory that does not exist yet, the name stays unknown, so the user has to
    // give it.
    return undefined;
  }
}

async function logOf(cli: Cli, { logFormat: format, logLevel: level, name: node }: NodeConfig): Promise<Log> {
  const { createLog } = await import("../../runtime/log.js");
  return createLog({ format, level, node, write: (line) => cli.say(line) });
}

/**
 * `start --processes`: runs several members, each in a process of its own.
 * @throws CliError if one of them does not start, or ends for a reason that a restart cannot fix
 */
async function serveInProcesses(cli: Cli, found: ResolvedConfig, stop: StopRequest): Promise<ExitCode> {
  const { foundedFile, processPlans } = await import("../processes/process-plans.js");
  const { Supervisor } = await import("../processes/supervisor.js");
  const { data, name, logFormat, zone } = found.config;
  const log = await logOf(cli, found.config);
  const plans = processPlans(found, cli.io.env, availableParallelism());
  if (plans.length > 1 && found.raw.get("zone")?.origin !== "default") {
    log("info", "two replicas of a key can be on this machine unless there are as many zones as replicas", { zone });
  }
  const { memoryBytes } = found.config;
  const shortage = memoryBytes === undefined ? undefined : checkMemory(memoryBytes, availableMemory(), plans.length);
  if (shortage !== undefined) log("warn", shortage);
  const options = { plans, foundedFile: foundedFile(data, name), log, isJson: logFormat === "json", stop };
  return await new Supervisor(cli, options).run();
}

/**
 * If the command is told to stop while its node is still starting: how long it waits for the node to finish its start
 * and stop cleanly, before the process ends anyway.
 */
const START_GRACE_MS = 2000;

/**
 * Runs the node until it is told to stop, has left the cluster, or fails.
 * @throws the error with which the node has failed, during its start or later
 */
async function serve(cli: Cli, config: NodeConfig, stop: StopRequest): Promise<ExitCode> {
  const log = await logOf(cli, config);
  const starting = cli.services.runNode(config, log);
  const node = await Promise.race([starting, stop.requested]);
  if (node === undefined) {
    // The node is still starting, perhaps waiting for its seeds. Wait only briefly for it to stop. Ending it abruptly
    // loses no acknowledged write, because those are on disk.
    const stopped = starting.then((late) => late.stop());
    await Promise.race([stopped.catch(() => undefined), sleep(START_GRACE_MS, undefined, { ref: false })]);
    return exitCodes.done;
  }
  const scheme = node.isSecure ? "https" : "http";
  const dynamodb = node.dynamodbAddress === undefined ? "" : ` dynamodb ${scheme}://${node.dynamodbAddress}`;
  const ending = Promise.race([node.failed, node.departed, stop.requested]);
  if (await Promise.race([node.built.then(() => true), ending.then(() => false)]))
    await cli.print(`ready ${config.name} ${scheme}://${node.httpAddress} peer ${node.peerAddress}${dynamodb}\n`);
  const end = await ending;
  if (end instanceof Error) throw end;
  await node.stop();
  if (end === "departed") cli.say(`${config.name} has left the cluster; its data is with the other members`);
  return exitCodes.done;
}
