/** `dev`: a local cluster with one process for each node. When the command ends, it stops all of them. */
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { InvalidArgumentError, Option, type Command } from "commander";
import { keepOwner } from "../../storage/data-folder/owner.js";
import { formatAddress, parseAddress, type Address } from "../../config/address.js";
import { availableMemory, checkMemory, defaultMemory } from "../../config/memory.js";
import { environmentName, settingNames, settingOf } from "../../config/settings.js";
import { parseSize } from "../../config/size.js";
import { refuseWindows } from "../../storage/data-folder/refuse-windows.js";
import { quoted } from "@kvorum/core/checks";
import { addCommand, wholeNumber, type Cli } from "../cli.js";
import {
  ChildNode,
  nodeFailed,
  PORT_MAX,
  PORTS_PER_NODE,
  seedsAmong,
  type ChildNodePlan,
  type ChildNodeProcess,
} from "../processes/child-node.js";
import { exitCodes, usageError, type ExitCode } from "../../terminal/exit.js";
import { printable } from "../../terminal/output.js";
import { StopRequest } from "../../terminal/stop-request.js";
import { addSettings, givenFlags } from "./start.js";

interface DevOptions {
  readonly nodes: number;
  readonly data?: string;
  readonly portBase: number;
  /** The address of the first node's DynamoDB API. */
  readonly dynamodb?: Address;
  readonly insecure?: boolean;
  readonly partitions?: string;
  readonly replicas?: string;
}

/** The flags of `dev` as the user gave them, before `nodesOf` has derived the number of nodes from them. */
interface DevFlags extends Omit<DevOptions, "nodes"> {
  readonly nodes?: number;
  readonly memory?: string;
  readonly processes?: number | "auto";
}

const NODES_DEFAULT = 3;
const NODES_MAX = 99;
/**
 * How long `kvorum dev` waits for its nodes to stop after SIGTERM, before it kills them. That loses no acknowledged
 * write, because those are on disk already.
 */
const STOP_GRACE_MS = 15_000;
const SLOW_START_MS = 10_000;
/**
 * How long `kvorum dev` waits for its started nodes to agree on the ring, finish moving data and read with a quorum,
 * before it prints a warning and reports `ready` anyway. They may never do so, if their cluster has further members
 * that are not running.
 */
const SERVING_PATIENCE_MS = 15_000;
/**
 * The file that `dev` writes into its data directory once the cluster is bootstrapped. From then on, a node without
 * data joins the others instead of bootstrapping a second cluster.
 */
const FOUNDED = "dev.json";
/** The file to which the first node writes its administrator's token, if the cluster requires tokens. */
const ADMIN_TOKEN = join("n1", "admin-token");
const TOKEN_BYTES = 26;
/**
 * The flag with which `kvorum dev`, by default, makes its nodes treat encryption and point-in-time recovery of DynamoDB
 * tables as provided, although they provide neither. Tables then accept and report these settings, so definitions that
 * were written for production also work locally, unchanged.
 */
const ALL_PROVIDED = ["--dynamodb-provided", "encryption,recovery"];
const ALL_PROVIDED_NOTE = "DynamoDB tables accept encryption and recovery settings, which have no effect here";

/**
 * The settings that `dev` accepts as flags and passes on unchanged to every node. Those marked `own`, such as names and
 * ports, are left out, because they differ between nodes or need special handling.
 */
const handedOn = settingNames.filter((name) => settingOf(name).own !== true);
const ownVariables = settingNames.filter((name) => settingOf(name).own === true).map(environmentName);

export function addDevCommand(program: Command, cli: Cli): void {
  const dev = addCommand(
    program,
    "dev",
    "run a local development cluster, one process per node, until Ctrl-C; shows warnings and errors, or the " +
      "nodes' full logs with --log-level info",
  )
    .option("--nodes <count>", `the number of nodes (default: ${NODES_DEFAULT})`, wholeNumber(1, NODES_MAX))
    .addOption(
      new Option(
        "--processes <count>",
        `the same as --nodes, but also accepts auto: one node per CPU core, and at least ${NODES_DEFAULT}`,
      )
        .argParser(countOrAuto)
        .conflicts("nodes"),
    )
    .option("--data <dir>", "keep the data in this directory (default: a temporary directory that is deleted on exit)")
    .option(
      "--port-base <port>",
      "the first node's HTTP port; its peer and DynamoDB API ports are the next two, and each further node adds 10",
      wholeNumber(1, PORT_MAX),
      7400,
    )
    .option(
      "--dynamodb <host:port>",
      "the address of the first node's DynamoDB API, such as 127.0.0.1:8000; each further node adds 10 to the port",
      addressWithPort,
    )
    .option(
      "--insecure",
      "allow a --dynamodb address that is not on loopback, so that other machines and containers can connect",
    )
    .option("--partitions <count>", "the number of partitions in the ring; applies only to a new cluster")
    .option("--replicas <count>", "the number of replicas of each key; applies only to a new cluster");
  addSettings(dev, handedOn).action(async (given: DevFlags) => {
    refuseWindows();
    const options = { ...given, nodes: nodesOf(given, availableParallelism()) };
    checkPorts(options);
    // `--memory` is each node's budget for caches and buffers. Warn if all budgets together leave too little of the
    // machine's memory for Node.js and the indexes of keys; a node can check only its own budget. Fail if one budget
    // alone exceeds that memory. A malformed size is left for the nodes to refuse.
    const memoryBytes = parseSize(given.memory ?? cli.io.env["KVORUM_MEMORY"] ?? "");
    const shortage = memoryBytes === undefined ? undefined : checkMemory(memoryBytes, availableMemory(), options.nodes);
    if (shortage !== undefined) cli.say(shortage);
    const args = handedOnArgs(dev);
    if (options.insecure === true) args.push("--insecure");
    const providesAll = !args.includes("--dynamodb-provided") && !cli.io.env[environmentName("dynamodb-provided")];
    if (providesAll) args.push(...ALL_PROVIDED);
    cli.exit = await runDev(cli, options, args, providesAll);
  });
}

function addressWithPort(text: string): Address {
  const address = parseAddress(text.trim());
  if (address !== undefined && address.port > 0) return address;
  throw new InvalidArgumentError(`It is HOST:PORT such as 127.0.0.1:8000, with a port from 1 to ${PORT_MAX}.`);
}

function checkPorts({ nodes, portBase, dynamodb }: DevOptions): void {
  const span = PORTS_PER_NODE * (nodes - 1);
  const last = Math.max(portBase + 2, dynamodb?.port ?? 0) + span;
  if (last > PORT_MAX)
    throw usageError(`${nodes} nodes from port ${Math.max(portBase, dynamodb?.port ?? 0)} need ports up to ${last}`);
  if (dynamodb === undefined) return;
  const distances = [portBase, portBase + 1].map((port) => Math.abs(dynamodb.port - port));
  if (distances.some((distance) => distance <= span && distance % PORTS_PER_NODE === 0))
    throw usageError(
      `--dynamodb ${formatAddress(dynamodb)} overlaps with the nodes' other ports: change it, or --port-base`,
    );
}

function countOrAuto(text: string): number | "auto" {
  try {
    return text.trim().toLowerCase() === "auto" ? "auto" : wholeNumber(1, NODES_MAX)(text);
  } catch {
    throw new InvalidArgumentError(`It is auto, or a whole number from 1 to ${NODES_MAX}.`);
  }
}

/**
 * How many nodes to run. If `dev` has used the data directory before, at least as many must run as did then, because
 * they hold replicas.
 * @throws CliError if the flags ask for fewer
 */
export function nodesOf({ nodes, processes, data }: Omit<DevFlags, "portBase">, cores: number): number {
  const founded = data === undefined ? 0 : foundedNodes(data);
  const asked = nodes ?? processes;
  if (asked === undefined) return founded > 0 ? founded : NODES_DEFAULT;
  if (asked === "auto") return Math.max(founded, NODES_DEFAULT, Math.min(cores, NODES_MAX));
  if (asked >= founded) return asked;
  throw usageError(`${data} has ${founded} nodes: leave ${nodes === undefined ? "--processes" : "--nodes"} out`);
}

function foundedNodes(data: string): number {
  const file = join(data, FOUNDED);
  if (!existsSync(file)) return 0;
  return (JSON.parse(readFileSync(file, "utf8")) as { readonly nodes: readonly unknown[] }).nodes.length;
}

function handedOnArgs(dev: Command): string[] {
  const args: string[] = [];
  for (const [name, value] of givenFlags(dev)) {
    if (!(handedOn as readonly string[]).includes(name)) continue;
    args.push(`--${name}`, ...(value === true ? [] : [String(value)]));
  }
  return args;
}

async function runDev(cli: Cli, options: DevOptions, args: readonly string[], providesAll: boolean): Promise<ExitCode> {
  const stop = new StopRequest(cli.io);
  cli.io.outlivesReader = true;
  // `npm start` passes SIGTERM on to its shell, which ends without passing it to this process. So stop when that shell
  // ends.
  if (cli.io.env["npm_lifecycle_event"] === "start") stop.whenParentEnds();
  const temporary = options.data === undefined ? mkdtempSync(join(tmpdir(), "kvorum-dev-")) : undefined;
  const data = resolve(options.data ?? (temporary as string));
  if (temporary !== undefined) cli.say(`data in ${temporary}, removed at the end; keep it with --data DIR`);
  const made = mkdirSync(data, { recursive: true });
  if (made !== undefined) keepOwner(made);
  const nodes: ChildNode[] = [];
  const command = startCommand(cli, args, options.nodes);
  try {
    for (const plan of plansOf(options, data, args)) {
      // A line of `--log-format json` gets no prefix: it names its node itself, and must stay valid JSON.
      const say = (line: string): void =>
        cli.say(line.startsWith('{"time":') ? line : `${plan.name} | ${printable(line)}`);
      nodes.push(new ChildNode(plan, command, say));
    }
    return await watch(cli, nodes, { data, stop, again: plansOf(options, data, args, true), providesAll });
  } finally {
    await stopAll(cli, nodes);
    stop.dispose();
    if (temporary !== undefined) rmSync(temporary, { recursive: true, force: true });
  }
}

/** The arguments of each node: its name, data directory and addresses, and the seeds through which it joins. */
export function plansOf(
  options: DevOptions,
  data: string,
  args: readonly string[],
  founded = existsSync(join(data, FOUNDED)),
): ChildNodePlan[] {
  const at = Array.from({ length: options.nodes }, (_, index) => {
    const port = options.portBase + PORTS_PER_NODE * index;
    const on = (offset: number): string => `127.0.0.1:${port + offset}`;
    const { dynamodb: first } = options;
    const dynamodb = first ? formatAddress({ host: first.host, port: first.port + PORTS_PER_NODE * index }) : on(2);
    return { name: `n${index + 1}`, http: on(0), peer: on(1), dynamodb };
  });
  const founding = [
    ...(options.partitions === undefined ? [] : ["--partitions", options.partitions]),
    ...(options.replicas === undefined ? [] : ["--replicas", options.replicas]),
  ];
  const peers = at.map(({ peer }) => peer);
  return at.map((node, index) => {
    const asked = seedsAmong(peers, index, founded);
    const seeds = asked.length === 0 ? [] : ["--seeds", asked.join(",")];
    const own = ["--name", node.name, "--data", join(data, node.name), "--http", node.http, "--listen", node.peer];
    return { ...node, args: [...own, "--dynamodb", node.dynamodb, ...seeds, ...founding, ...args] };
  });
}

/**
 * The command and environment that start each node. Variables that are meant for a single node, such as `KVORUM_NAME`
 * and `KVORUM_CONFIG`, are removed, because all nodes would get the same value.
 */
function startCommand(cli: Cli, handed: readonly string[], nodes: number): ChildNodeProcess {
  const env = Object.fromEntries(Object.entries(cli.io.env).filter(([name]) => !ownVariables.includes(name)));
  delete env["KVORUM_CONFIG"];
  // By default, the nodes log only warnings and errors, to keep the terminal readable. If the user has chosen a log
  // format, the log is probably read by a program, so the usual log level stays.
  if (!handed.includes("--log-format") && !env["KVORUM_LOG_FORMAT"]) env["KVORUM_LOG_LEVEL"] ||= "warn";
  if (!env["KVORUM_MEMORY"]?.trim()) env["KVORUM_MEMORY"] = String(defaultMemory(availableMemory(), nodes));
  // All nodes get the same new join token. If the first node bootstraps a cluster that requires tokens, it registers
  // this one, and the other nodes authenticate with it when they join.
  env["KVORUM_JOIN_TOKEN"] = `kvorum_${randomBytes(TOKEN_BYTES).toString("hex")}`;
  const [command, ...args] = cli.services.startCommand;
  return { command, args: [...args, "--exit-with-parent"], env };
}

interface Watching {
  readonly data: string;
  readonly stop: StopRequest;
  /**
   * The arguments of each node for the `kvorum start` command that `dev` suggests when that node has ended. Each node
   * has the others as seeds, so that a node with an empty data directory joins them instead of bootstrapping a cluster.
   */
  readonly again: readonly ChildNodePlan[];
  /**
   * Whether `dev` by itself has told the nodes to accept DynamoDB's encryption and recovery settings
   * ({@link ALL_PROVIDED}). It then prints a note that these have no effect.
   */
  readonly providesAll: boolean;
}

/**
 * Waits until the nodes are ready, and prints their addresses. It fails if a node ends before that. Then it runs until
 * the command is told to stop, or until the last node has ended.
 */
async function watch(cli: Cli, nodes: readonly ChildNode[], watching: Watching): Promise<ExitCode> {
  const { data, stop, again, providesAll } = watching;
  const allReady = Promise.all(nodes.map(({ ready }) => ready)).then(() => untilServing(cli, nodes, data));
  const firstEnd = Promise.race(nodes.map((node) => node.ended.then((end) => ({ node, end }))));
  const slow = setTimeout(() => cli.say("still waiting for every node to be ready"), SLOW_START_MS);
  const first = await Promise.race([allReady, firstEnd, stop.requested]).finally(() => clearTimeout(slow));
  if (first === undefined) return exitCodes.done;
  if (first !== "ready") {
    const { node, end } = first;
    throw nodeFailed(node.plan.name, " before it was ready", end);
  }
  const addresses = nodes.map(({ plan: { name, http, peer } }) => ({ name, http, peer }));
  writeFileSync(join(data, FOUNDED), `${JSON.stringify({ nodes: addresses })}\n`);
  keepOwner(join(data, FOUNDED));
  const lines = nodes.map(
    ({ plan, pid }) => `${plan.name} http://${plan.http} peer ${plan.peer} dynamodb http://${plan.dynamodb} pid ${pid}`,
  );
  await cli.print(`${lines.join("\n")}\n`);
  if (providesAll) cli.say(ALL_PROVIDED_NOTE);
  cli.say(`console http://${addresses[0]?.http}/`);
  const token = join(data, ADMIN_TOKEN);
  if (existsSync(token))
    cli.say(`sign in with ${cli.command("login")} --url http://${addresses[0]?.http} < ${quoted(token)}`);
  await cli.print("ready\n");
  return await untilStopped(cli, nodes, { stop, again });
}

/**
 * Waits until the nodes agree on the ring, move no data, and can read with a quorum, before `dev` prints `ready`. That
 * may be later than the nodes' own `ready` lines, because they have to find each other first. If it takes too long,
 * this prints a warning and returns anyway.
 */
async function untilServing(cli: Cli, nodes: readonly ChildNode[], data: string): Promise<"ready"> {
  const urls = nodes.map(({ plan }) => `http://${plan.http}`);
  const path = join(data, ADMIN_TOKEN);
  const token = existsSync(path) ? readFileSync(path, "utf8").trim() : undefined;
  if (!(await cli.services.untilServing(urls, SERVING_PATIENCE_MS, token, cli.io.env))) {
    cli.say("every node is running, but some cannot reach a read quorum yet: members that run elsewhere may be down");
  }
  return "ready";
}

/**
 * Waits until `kvorum dev` is told to stop, or until all its nodes have ended. Meanwhile it reports each node that
 * ends, with the command to restart it. The others keep running, so that the user can see how the cluster copes with
 * the loss.
 */
async function untilStopped(
  cli: Cli,
  nodes: readonly ChildNode[],
  { stop, again }: Pick<Watching, "stop" | "again">,
): Promise<ExitCode> {
  let stopping = false;
  const ends = nodes.map(async ({ plan, ended }, index) => {
    const { how } = await ended;
    if (stopping) return;
    cli.say(
      `${plan.name} ended (${how}); the other nodes keep running. Start it again with\n  ` +
        `${cli.command("start")} ${again[index]?.args.map(quoted).join(" ")}`,
    );
  });
  const allEnded = Promise.all(ends).then(() => "all ended" as const);
  const why = await Promise.race([allEnded, stop.requested]);
  stopping = true;
  if (why === undefined) return exitCodes.done;
  cli.say("no node is left");
  return exitCodes.failed;
}

async function stopAll(cli: Cli, nodes: readonly ChildNode[]): Promise<void> {
  for (const node of nodes) node.kill("SIGTERM");
  const allEnded = Promise.all(nodes.map(({ ended }) => ended));
  const late = await Promise.race([allEnded, sleep(STOP_GRACE_MS, "late" as const, { ref: false })]);
  if (late !== "late") return;
  cli.say(`killing what has not stopped within ${STOP_GRACE_MS / 1000} seconds`);
  for (const node of nodes) node.kill("SIGKILL");
  await allEnded;
}
