/**
 * `npm run reference` writes the pages of docs/reference from the tables that the code itself uses. With `--check` it
 * writes nothing, and exits with 1 if a page is out of date. `--folder` names another place for the pages.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import {
  failureCodes,
  limits,
  memoryShares,
  planMemory,
  type FailureCode,
  type MemoryLimits,
  type MemoryShare,
} from "@kvorum/core";
import type { Command, Option } from "commander";
import { errorOf, type KvorumErrorCode } from "../../packages/client/dist/base/errors.js";
import { Cli } from "../../packages/server/dist/cli/cli.js";
import { examples } from "../../packages/server/dist/cli/parsing/examples.js";
import { exitCodes } from "../../packages/server/dist/terminal/exit.js";
import { processIo } from "../../packages/server/dist/terminal/io.js";
import { buildProgram } from "../../packages/server/dist/cli/parsing/program.js";
import { schema } from "../../packages/server/dist/config/schema.js";
import { environmentName, settingNames, settingOf } from "../../packages/server/dist/config/settings.js";
import { formatSize } from "../../packages/server/dist/config/size.js";
import { problemKinds } from "../../packages/server/dist/api/rest/problem.js";
import { addCertificateMetrics } from "../../packages/server/dist/observability/metrics/certificate-metrics.js";
import { addDiskMetrics } from "../../packages/server/dist/observability/metrics/disk-metrics.js";
import { addLinkMetrics } from "../../packages/server/dist/observability/metrics/link-metrics.js";
import { addSubscriptionMetrics } from "../../packages/server/dist/observability/metrics/subscription-metrics.js";
import { addApiMetrics } from "../../packages/server/dist/observability/metrics/api-metrics.js";
import { addMemoryMetrics } from "../../packages/server/dist/observability/metrics/memory-metrics.js";
import { NodeMetrics } from "../../packages/server/dist/observability/metrics/node-metrics.js";
import { addPeerMetrics, addWebSocketMetrics } from "../../packages/server/dist/observability/metrics/peer-metrics.js";

const root = fileURLToPath(new URL("../..", import.meta.url));

/** Stands for a running node: the script reads the names and help texts of its tables, never a value. */
function unused(): never {
  throw new Error("the reference has no running node");
}

/** The text of all TypeScript files of the server. */
function sourceOf(): string {
  const path = join(root, "packages/server/src");
  const files = readdirSync(path, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".ts"));
  return files
    .toSorted()
    .map((file) => readFileSync(join(path, file), "utf8"))
    .join("\n");
}

/** Throws if the server's source has a name of this pattern that the page would lack. */
function demandAll(pattern: RegExp, known: readonly string[]): void {
  for (const [, name = ""] of sourceOf().matchAll(pattern))
    if (!known.includes(name)) throw new Error(`add ${name} to docs/src/reference.ts`);
}

const code = (text: string): string => `\`${text}\``;

/** Outside of code spans, Markdown would take `<name>` for HTML and `*` for emphasis. */
const escaped = (text: string): string =>
  text.replaceAll(/`[^`]*`|[<*]/g, (hit) => (hit[0] === "`" ? hit : `\\${hit}`));

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => escaped(cell).replaceAll("|", "\\|").replaceAll("\n", "<br>")).join(" | ")} |`;
  return [line(head), `|${"---|".repeat(head.length)}`, ...rows.map(line)].join("\n");
}

const variables: Readonly<Record<string, string>> = {
  KVORUM_URL: "the default for `--url`",
  KVORUM_TOKEN: "the default for `--token`",
  KVORUM_LINK_TOKEN: "the default for `--link-token`",
  KVORUM_TLS: "the default for `--tls`",
  KVORUM_WRITER: "the writer name that is stored with each write (default: your user name)",
  KVORUM_CONFIG: "the default for `--config`",
  KVORUM_HTTP: "the address of the local node, used if `KVORUM_URL` is not set; useful inside the node's container",
  KVORUM_DATA:
    "the local node's data directory; if you give no URL or token, commands read the administrator token from it",
};

/** What every command takes that asks a node. */
const CLIENT_FLAGS = ["url", "token", "tls", "json"];
/** A flag that means the same in so many commands is explained once. */
const SHARED_BY_MIN = 3;

async function commandLine(): Promise<string[]> {
  demandAll(/env\["(KVORUM_\w+)"\]/g, [...Object.keys(variables), ...settingNames.map(environmentName)]);
  const services = { startCommand: ["kvorum"], untilServing: unused, runNode: unused, runBench: unused } as const;
  const program = await buildProgram(new Cli(processIo(), services));
  const help = program.createHelp();
  const rowOf = (option: Option): string[] => [code(option.flags), help.optionDescription(option)];
  const isSetting = (option: Option): boolean =>
    settingNames.some((name) => option.long === `--${name}` && option.description.startsWith(settingOf(name).help));
  const optionsOf = (command: Command): Option[] =>
    help.visibleOptions(command).filter((option) => !["help", "version"].includes(option.name()));
  const isSame = (a: Option, b: Option): boolean => a.flags === b.flags && a.description === b.description;
  const uses = program.commands.flatMap(optionsOf);
  // Other commands give some of these names another meaning, and explain that themselves.
  const common = program.commands
    .filter((command) => ["put", "get", "range"].includes(command.name()))
    .flatMap(optionsOf)
    .filter((option, at, all) => all.findIndex((each) => isSame(each, option)) === at)
    .filter((option) => uses.filter((each) => isSame(each, option)).length >= SHARED_BY_MIN);
  const isCommon = (option: Option): boolean => common.some((each) => isSame(each, option));
  const isOfClients = (option: Option): boolean => isCommon(option) && CLIENT_FLAGS.includes(option.name());

  function* sections(command: Command, name: string): Generator<string> {
    const all = optionsOf(command);
    const settings = all.filter(isSetting);
    const rows = [
      ...help.visibleArguments(command).map((each) => [code(each.name()), help.argumentDescription(each)]),
      ...all.filter((option) => !isCommon(option) && !isSetting(option)).map(rowOf),
    ].filter(([, meaning]) => meaning !== "");
    const isClient = all.filter(isOfClients).length === CLIENT_FLAGS.length;
    const further = [
      ...all
        .filter((option) => isCommon(option) && !(isClient && isOfClients(option)))
        .map(({ long = "" }) => code(long)),
      ...(isClient ? ["[client flags](#client-flags)"] : []),
      ...(settings.length > 0
        ? [`${settings.length === settingNames.length ? "all" : "most"} [settings](configuration.md)`]
        : []),
    ];
    const usage = `kvorum ${name} ${command.usage()}`.replace(" [options]", "");
    yield `### ${name}`;
    yield `${code(usage)}: ${escaped(command.description())}`;
    if (rows.length > 0) yield table(["option", "meaning"], rows);
    if (further.length > 0)
      yield `${rows.length > 0 ? "Also accepts" : "Accepts"} ${new Intl.ListFormat("en-GB").format(further)}.`;
    // An example without arguments would only repeat the line above.
    const lines = examples[name]?.filter((line) => line !== `kvorum ${name}`) ?? [];
    if (lines.length > 0) yield ["```sh", ...lines, "```"].join("\n");
    for (const inner of command.commands) yield* sections(inner, `${name} ${inner.name()}`);
  }

  const groups = [...new Set(program.commands.map((command) => command.helpGroup()))].map((heading) => ({
    heading: heading.replace(/:$/, ""),
    commands: program.commands.filter((command) => command.helpGroup() === heading),
  }));
  return [
    "# Command line",
    "This page describes every `kvorum` command. `kvorum COMMAND --help` prints the same information in your " +
      "terminal. For exit codes, see [Errors](errors.md#exit-codes).",
    table(
      ["topic", "commands"],
      groups.map(({ heading, commands }) => [heading, commands.map((c) => `[${c.name()}](#${c.name()})`).join(", ")]),
    ),
    "## Client flags",
    table(["flag", "meaning"], common.filter(isOfClients).map(rowOf)),
    "## Flags shared by several commands",
    table(["flag", "meaning"], common.filter((option) => !isOfClients(option)).map(rowOf)),
    "## Environment",
    table(
      ["variable", "meaning"],
      Object.entries(variables).map(([name, meaning]) => [code(name), meaning]),
    ),
    ...groups.flatMap(({ heading, commands }) => [
      `## ${heading}`,
      ...commands.flatMap((command) => [...sections(command, command.name())]),
    ]),
  ];
}

function configuration(): string[] {
  const rows = settingNames.map((name) => {
    const { argument, help, fallback } = settingOf(name);
    // The schema refuses this text, and its message says what it allows. A path may be any text.
    const allowed = schema.shape[name].safeParse("?").error?.issues[0]?.message ?? "a path";
    // The table above has the examples, and a list's message describes one item.
    const brief = allowed.replace(/,? such as .*(?=, (from|with a port) )/, "");
    const values = argument === undefined ? "a switch" : argument.includes("…") ? `a list, each ${brief}` : brief;
    return [code(name), fallback === undefined ? "" : code(fallback), help, values];
  });
  return [
    "# Configuration",
    "You can set each option of `kvorum start` in three ways. A flag overrides an environment variable, and an " +
      "environment variable overrides the config file.\n`kvorum config` shows the effective value of each " +
      "setting and where it comes from. Settings of individual buckets are described in " +
      "[Buckets](../guide/buckets.md).",
    table(
      ["way", "example"],
      [
        ["a flag", code("--gossip-interval 2s")],
        ["an environment variable", code(`${environmentName("gossip-interval")}=2s`)],
        ["the config file given with `--config`", code('gossip-interval = "2s"')],
      ],
    ),
    "The config file is TOML or JSON, encoded as UTF-8 or UTF-16. Values can take these forms:",
    table(
      ["kind", "forms"],
      [
        [
          "duration",
          "`200ms`, `90 s`, `1h30m`, `2 days`, `1w` or `0`. Any number other than 0 needs a unit. `1M` is " +
            "rejected, because it could mean minutes or months",
        ],
        ["size", "`4096`, `512k`, `16mb`, `4MiB`, `512Mi`, `1.5 GB`. K, M, G and T are always powers of 1,024"],
        [
          "switch",
          "On the command line, the flag takes no value. Elsewhere, use `true`, `yes`, `on` or `1`, and `false`, " +
            "`no`, `off` or `0`",
        ],
        ["list", "Items separated by commas or spaces, or an array in the config file"],
        ["path", "`~/` and `$HOME/` expand to your home directory"],
      ],
    ),
    "## Settings",
    table(["setting", "default", "meaning", "values"], rows),
  ];
}

type Limit = keyof typeof limits;

/** The page's tables, with a limit from each of their rows. The other limits concern only those who read the code. */
const shownLimits: Readonly<Record<string, readonly Limit[]>> = {
  "Keys and values": [
    "bucketBytesMax",
    "keyBytesMax",
    "orderedKeyBytesMax",
    "sortKeyBytesMax",
    "valueBytesMax",
    "valueBytesCeiling",
    "sentDocumentBytesMax",
    "contentTypeBytesMax",
    "writerCharsMax",
    "ttlSecondsMax",
    "expiresAtMsMin",
    "jsonDepthMax",
  ],
  Requests: [
    "requestTimeoutMs",
    "requestTimeoutMaxMs",
    "operationMemoryMs",
    "idempotencyKeyBytesMax",
    "contextCharsMax",
    "grantCharsMax",
    "grantUserCharsMax",
    "grantSecondsMax",
    "listLimitDefault",
    "listLimitMax",
    "pageBytesMax",
    "segmentsMax",
    "batchOperationsMax",
    "batchOperationsAtOnce",
    "batchBytesMax",
    "transactionKeysMax",
    "transactionBytesMax",
    "clientTransactionTimeoutMs",
    "lockTtlSecondsMax",
    "conditionVersionsMax",
    "patchResultBytesMax",
    "watchKeptMs",
    "streamRetentionMs",
    "streamWaitMs",
    "streamPageChangesMax",
    "streamPageBytesMax",
  ],
  "Siblings and merges": [
    "siblingsMax",
    "siblingsBytesMax",
    "stateBytesMax",
    "mergeRulesBytesMax",
    "schemaBytesMax",
    "schemaStepsBase",
    "schemaStepsPerChar",
    "patternStatesMax",
    "schemaPatternStatesMax",
    "indexesMax",
    "indexPathsMax",
    "indexesBytesMax",
    "queryBytesMax",
    "filterConditionsMax",
    "filterDepthMax",
    "filterValuesMax",
    "queryPathsMax",
    "uniqueValuesMax",
    "examinedMax",
    "bulkMemoryMs",
    "indexStringBytesMax",
    "indexDocumentBytesMax",
    "workerTimeoutMs",
    "mergeViewBytesMax",
    "conflictVerdictsMax",
    "lwwHistoryMs",
    "overwrittenVersionsMax",
    "overwrittenPerMinuteMax",
    "overwrittenKeyBytesMax",
    "overwrittenBytesMax",
    "overwrittenBytesPerSecond",
  ],
  "The TypeScript client": [
    "clientCallsInFlightMax",
    "clientBatchInFlightMax",
    "clientSessionKeysMax",
    "clientOwnWritesMax",
    "clientMemoryBytes",
  ],
  "Nodes and clusters": [
    "bucketsConfiguredMax",
    "tokensMax",
    "requestsInFlightMax",
    "peerConnectionsMax",
    "httpConnectionsMax",
    "httpHeaderBytesMax",
    "httpHeadTimeoutMs",
    "httpReceiveTimeoutMs",
    "httpIdleTimeoutMs",
    "httpWatchersMax",
    "watchersMax",
    "watchedBucketsMax",
    "userRequestsMax",
    "webClientPieceBytesMax",
    "webClientPingMs",
    "webClientSilenceMs",
    "webClientWaitMs",
    "webClientProgressBytes",
    "webClientIdleMs",
    "httpEventStreamsMax",
    "hintsMax",
    "hintBytesMax",
    "suspectAfterMs",
    "downAfterMs",
    "diskStallMs",
    "clockSkewMaxMs",
    "backupCutKeptMs",
  ],
};

function amountOf(name: Limit): string {
  const value = limits[name];
  if (name.includes("Bytes")) return formatSize(value).replace(/(?<=\d)(?=[A-Z])/, " ");
  const units = Object.entries({ h: 3_600_000, min: 60_000, s: 1_000, ms: 1 });
  const isDuration = /Ms(Min|Max)?$/.test(name) && value < limits.expiresAtMsMin;
  const unit = isDuration ? units.find(([, ms]) => value % ms === 0) : undefined;
  return unit === undefined ? value.toLocaleString("en-US") : `${value / unit[1]} ${unit[0]}`;
}

function memorySection(): string[] {
  const plans = [64, 128, 256, 512, 1024, 2048, 8192].map((budget) => planMemory(budget * 2 ** 20));
  const budgets = plans.map(({ budgetBytes }) => formatSize(budgetBytes));
  const mib = (bytes: number): string => String(Number((bytes / 2 ** 20).toFixed(bytes < 2 ** 23 ? 1 : 0)));
  const shares = Object.entries(memoryShares) as [MemoryShare, string][];
  const names = Object.keys(planMemory(0).limits) as (keyof MemoryLimits)[];
  return [
    "## Shares of memory",
    "This table shows how a node divides its `--memory` budget, in MiB. Any budget above 8 GiB is left to the " +
      "operating system's file cache.",
    table(
      ["share", "holds", ...budgets],
      shares.map(([name, what]) => [name, what, ...plans.map((plan) => mib(plan.shares[name]))]),
    ),
    "The following limits are derived from the budget, also in MiB, and are explained in " +
      "[memory-shares.ts](../../packages/core/src/base/memory-shares.ts). Some never drop below what the largest " +
      "request needs, so [large requests can exceed a small share](../../design/decisions/0080-one-budget-of-memory.md).",
    table(
      ["limit", ...budgets],
      names.map((name) => [code(name), ...plans.map((plan) => mib(plan.limits[name]))]),
    ),
  ];
}

function limitsPage(): string[] {
  const source = readFileSync(join(root, "packages/core/src/base/limits.ts"), "utf8");
  // A comment describes the lines that follow it directly.
  const groups = [...source.matchAll(/^ +\/\*\*((?:(?!\*\/)[^])*)\*\/\n((?: +\w+: .*\n)+)/gm)].map(
    ([, comment = "", lines = ""]) => ({
      meaning: comment.replaceAll(/\s*\n\s*\*?\s*/g, " ").trim(),
      names: [...lines.matchAll(/^ +(\w+):/gm)].map(([, name]) => name as Limit),
    }),
  );
  const described = new Set<string>(groups.flatMap(({ names }) => names));
  const bare = Object.keys(limits).filter((name) => !described.has(name));
  if (bare.length > 0) throw new Error(`limits.ts has no comment above ${bare.join(", ")}`);
  const rowOf = (limit: Limit): string[] => {
    const { names = [], meaning = "" } = groups.find((group) => group.names.includes(limit)) ?? {};
    return [names.map(code).join("\n"), names.map(amountOf).join("\n"), meaning];
  };
  return [
    "# Limits",
    "This page lists the default limits. You can change some of them with [settings](configuration.md). Limits " +
      "reject only client requests: repairs and data transfers between nodes never drop data because of a " +
      "limit.\n\nSee [Sizing](../guide/sizing.md) for how much memory and disk a node needs. Limits that " +
      "concern one feature are in its guide. Internal limits, such as the pace of repair, are explained in " +
      "[limits.ts](../../packages/core/src/base/limits.ts).",
    ...Object.entries(shownLimits).flatMap(([heading, shown]) => [
      `## ${heading}`,
      table(["limit", "value", "meaning"], shown.map(rowOf)),
    ]),
    ...memorySection(),
  ];
}

function metrics(): string[] {
  const { registry } = new NodeMetrics(unused, false, unused);
  addCertificateMetrics(registry, unused);
  addLinkMetrics(registry, () => []);
  addSubscriptionMetrics(registry, () => []);
  addDiskMetrics(registry, "");
  addPeerMetrics(registry, unused, 0);
  addWebSocketMetrics(registry, unused);
  addMemoryMetrics(registry, unused);
  addApiMetrics(registry, "http", { count: 0, bytes: 0, cut: 0 }, 0);
  // prom-client's types lack the labels, and our own histograms have neither those nor a type.
  const all = registry.getMetricsAsArray() as unknown as {
    name: string;
    help: string;
    type?: string;
    labelNames?: string[];
    label?: string;
  }[];
  demandAll(
    /(?:name: |\[\s*)"(kvorum_\w+)"/g,
    all.map(({ name }) => name),
  );
  const rows = all
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, help, type = "histogram", label, labelNames = label === undefined ? [] : [label] }) => [
      code(labelNames.length === 0 ? name : `${name}{${labelNames.join(",")}}`),
      type,
      help,
    ]);
  return [
    "# Metrics",
    "Every node serves these Prometheus metrics at `/metrics`, along with the standard Node.js metrics " +
      "`process_*` and `nodejs_*`. A node that runs with `--engine lmdb` has no `kvorum_store_*` metrics.\nFor " +
      "recommended alerts, see [Monitoring](../guide/observability.md#monitoring-and-alerts).",
    table(["metric", "type", "meaning"], rows),
  ];
}

/** This does not compile while a code of the client is missing. */
const clientErrors: Readonly<Record<Exclude<KvorumErrorCode, FailureCode>, readonly [string, string]>> = {
  timeout: ["TimeoutError", "The call timed out; `waitedFor` names the step it was waiting for"],
  unreachable: ["UnreachableError", "No node accepted the request"],
  closed: ["ClosedError", "The client was closed before the response arrived"],
  conflict: [
    "ConflictError",
    "The resolver left the conflict for a person to resolve; the error contains `siblings` and `context`",
  ],
  "context-used": ["ValidationError", "A different save has already used this context"],
  "resolver-failed": ["ResolverError", "The resolver threw or returned undefined; the siblings remain"],
  unresolved: ["KvorumError", "The application read `value` from a bucket that has no resolver"],
  "session-not-met": ["KvorumError", "No reachable replica has all the versions that the session has already seen"],
  "subscription-restarted": [
    "KvorumError",
    "The bucket may have lost data, so all keys come again; a subscription's `onError` gets this",
  ],
  "lock-lost": [
    "KvorumError",
    "The lock could not be renewed in time, or its key was changed; this is the abort reason of the lock's " +
      "`signal`. `lock` and `tryLock` also throw it if acquiring the lock takes as long as its `ttl`",
  ],
  "cluster-changed": [
    "KvorumError",
    "The nodes now belong to a different cluster, for example after a restore; connect again",
  ],
  protocol: ["KvorumError", "The client could not understand the node's response"],
};

const exits: Readonly<Record<keyof typeof exitCodes, string>> = {
  done: "Done",
  failed: "Failed",
  usage: "Invalid usage or configuration",
  notFound: "Not found",
  siblings: "The key has concurrent versions (siblings)",
  storage:
    "The [data directory](runbooks.md#exit-code-5-the-data-directory-is-rejected) was rejected, or its " +
    "storage failed",
  partial:
    "A [backup](../guide/backups.md#backup-states) is missing nodes or is torn (it may contain " +
    "half of a transaction), or `repair --wait` could not reach every node",
};

/** The ports that do not serve the HTTP API send these, so its table of problems lacks them. */
const WRONG_PORT_CODES = ["peer-port", "wrong-port"];

function errors(): string[] {
  const ofClient = Object.entries(clientErrors);
  const ofCluster = Object.entries(problemKinds)
    .toSorted(([, a], [, b]) => a.status - b.status)
    .map(([name, { status, title }]) => {
      const failure = failureCodes.find((each) => each === name);
      const thrown =
        failure === undefined
          ? ofClient.find(([each]) => each === name)?.[1][0]
          : errorOf({ code: failure, detail: "", effect: "none" }).name;
      return [code(name), String(status), thrown === undefined ? "" : code(thrown), title];
    });
  // The commands have no table of these: each names its own where it fails.
  const found = sourceOf().matchAll(/(?:failedError\(\s*"|type: "urn:kvorum:)([\w-]+)",\s*(?:title: )?"([^"]+)"/g);
  const ofCommands = new Map([...found].map(([, name = "", title = ""]) => [name, title]));
  ofCommands.set("cluster-changed", "The nodes now belong to a different cluster");
  return [
    "# Errors",
    "Error codes never change, so your code can rely on them. Error messages may change between " +
      "releases.\n\nOver HTTP, and on the command line with `--json`, an error is a problem document (RFC 9457). " +
      "Its `type` is `urn:kvorum:CODE`, and its `detail` explains what to do. The TypeScript client throws a " +
      "`KvorumError` with the same `code`.",
    "The error of a failed write also has an `effect`. If it is `none`, nothing was written. If it is " +
      "`unknown`, the write may still take effect, so retry it with the same idempotency key.",
    "## From the cluster",
    "Codes that have no class in the client occur only over HTTP. An HTTP request to the wrong port of a node " +
      `fails with ${WRONG_PORT_CODES.map(code).join(" or ")}.`,
    table(["code", "HTTP status", "class in the client", "meaning"], ofCluster),
    "## From the TypeScript client",
    table(
      ["code", "class", "meaning"],
      ofClient
        .filter(([name]) => !(name in problemKinds))
        .map(([name, [thrown, meaning]]) => [code(name), code(thrown), meaning]),
    ),
    "## From the command line",
    table(
      ["code", "meaning"],
      [...ofCommands.keys()]
        .filter((name) => !(name in problemKinds) && !WRONG_PORT_CODES.includes(name))
        .toSorted()
        .map((name) => [code(name), ofCommands.get(name) ?? ""]),
    ),
    "## Exit codes",
    table(
      ["code", "meaning"],
      Object.entries(exitCodes).map(([name, exit]) => [String(exit), exits[name as keyof typeof exits]]),
    ),
  ];
}

const { values: flags } = parseArgs({
  options: { check: { type: "boolean" }, folder: { type: "string", default: join(root, "docs/reference") } },
});
const pages = {
  "command-line.md": await commandLine(),
  "configuration.md": configuration(),
  "limits.md": limitsPage(),
  "metrics.md": metrics(),
  "errors.md": errors(),
};
for (const [name, parts] of Object.entries(pages)) {
  const path = join(flags.folder, name);
  const text = `<!-- Generated by \`npm run reference\`: change the code, not this page. -->\n${parts.join("\n\n")}\n`;
  if (flags.check !== true) writeFileSync(path, text);
  else if (!existsSync(path) || readFileSync(path, "utf8") !== text) {
    console.error(`docs/reference/${name} is out of date: run \`npm run reference\``);
    process.exitCode = 1;
  }
}
