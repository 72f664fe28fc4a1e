/** The arguments of `npm run bench` and of its subcommands. Invalid ones end the process with code 2 and one line. */
import { parseArgs, type ParseArgsConfig } from "node:util";
import { workloadNames } from "../../packages/server/dist/cli/bench/workloads.js";
import { rowNames, rows, type RowName } from "./rows.js";

export const subcommands =
  "repair backups migration growth size frames compare flood storm tail shares secure consistent ranges queue indexes queries dynamodb links poor-links subscriptions yjs offline".split(
    " ",
  );

const ownSystems = ["null", "null-memory", "kvorum", "kvorum-http", "bare-http"] as const;
export type OwnSystem = (typeof ownSystems)[number];

const MEMBERS_MAX = 50;
const matrix = rowNames.filter((name) => name !== "mostly-read" && name !== "modify");

export interface BenchArguments {
  /** The measured seconds of each round, and the seconds of load before the first round of a row. */
  readonly seconds: number;
  readonly warmupSeconds: number;
  /** In each round every system runs once; the result is the median of the rounds. */
  readonly rounds: number;
  readonly concurrencies: readonly number[];
  /** Operations per second of the row `half` in an open loop. */
  readonly rates: readonly number[];
  readonly rows: readonly RowName[];
  readonly records: number;
  readonly valueBytes: number;
  readonly members: number;
  readonly systems: readonly OwnSystem[];
  /** Whether to run the other stores; "ready": those whose server and client are both installed. */
  readonly peers: boolean | "ready";
  /** Exit with 1 when a goal is missed. */
  readonly check: boolean;
  /** The file for the results as JSON; default bench/results/<date>.json. */
  readonly out: string | undefined;
}

const usage = `usage: npm run bench -- [flags], or npm run bench -- SUBCOMMAND (bench/README.md)
  subcommands: ${subcommands.join(", ")}

  --rows ${matrix.join()}
                              these by default; also mostly-read and modify
  --workloads a,b,c,w,f       YCSB's names for half, mostly-read, read, put and modify
  --systems ${ownSystems.join()}
  --peers, --no-peers         Redis Cluster, NATS, etcd, MongoDB and PostgreSQL; a run of the
                              whole matrix has those whose server and client are installed
  --members 3                 of Kvorum and of the null
  --concurrency 64            requests in flight; with a list, a line for each
  --rates 500,2000            the row half again, so many requests a second also while
                              answers are slow; latency counts from when each was due
  --rounds 7                  the median is shown
  --seconds 1 --warmup 15     counted seconds a round, and full load before a row
  --records 100000 --value-size 1024
  --quick                     one round of 2 seconds with 10,000 records
  --check                     exit 1 when a goal is missed
  --out FILE                  where the JSON goes (default bench/results/<date>.json)`;

export function parseArguments(args: string[]): BenchArguments {
  const values = flagsOf(args);
  if (values.help) {
    console.log(usage);
    process.exit(0);
  }
  const { quick, workloads } = values;
  const chosen = [
    ...list(values.rows).map((name) => oneOf("--rows", name, rowNames)),
    ...list(workloads?.toLowerCase()).flatMap((text) => {
      const workload = oneOf("--workloads", text, workloadNames);
      return rowNames.filter((name) => rows[name].isPlain && rows[name].workload === workload);
    }),
  ];
  const systems = ownSystems.filter((name) => name !== (workloads === undefined ? "null-memory" : "bare-http"));
  const members = whole("--members", values.members ?? "3");
  if (members < 3 || members > MEMBERS_MAX) refuse(`--members: from 3 to ${MEMBERS_MAX}, not ${members}`);
  if (values.peers && members !== 3) refuse("--peers: the other stores run only beside 3 members");
  const isWhole = chosen.length === 0 && values.systems === undefined && !quick && members === 3;
  return {
    seconds: positive("--seconds", values.seconds ?? (quick ? "2" : "1")),
    warmupSeconds: positive("--warmup", values.warmup ?? (quick ? "1" : "15")),
    rounds: whole("--rounds", values.rounds ?? (quick ? "1" : "7")),
    concurrencies: wholes("--concurrency", values.concurrency ?? "64"),
    rates: wholes("--rates", values.rates),
    rows: chosen.length === 0 ? matrix : [...new Set(chosen)],
    records: whole("--records", values.records ?? (quick ? "10000" : "100000")),
    valueBytes: whole("--value-size", values["value-size"] ?? "1024"),
    systems: list(values.systems ?? systems.join()).map((name) => oneOf("--systems", name, ownSystems)),
    peers: !values["no-peers"] && (values.peers ?? (isWhole && "ready")),
    members,
    check: values.check ?? false,
    out: values.out,
  };
}

function flagsOf(args: string[]) {
  const text = { type: "string" } as const;
  const flag = { type: "boolean" } as const;
  const options = {
    seconds: text,
    warmup: text,
    rounds: text,
    concurrency: text,
    rates: text,
    rows: text,
    workloads: text,
    records: text,
    "value-size": text,
    members: text,
    systems: text,
    out: text,
    peers: flag,
    "no-peers": flag,
    quick: flag,
    check: flag,
    help: flag,
  };
  try {
    return parseArgs({ args, options }).values;
  } catch (error) {
    return refuse((error as Error).message);
  }
}

/** The flags of a subcommand. `texts`: those that take a value, with their defaults. `--help` prints the usage and ends the process. */
export function subcommandFlags<Text extends string, Switch extends string>(
  usageText: string,
  texts: Readonly<Record<Text, string>>,
  switches: readonly Switch[],
): Readonly<Record<Text, string> & Partial<Record<Switch, boolean>>> {
  const options: NonNullable<ParseArgsConfig["options"]> = {};
  for (const [name, text] of Object.entries<string>(texts)) options[name] = { type: "string", default: text };
  for (const name of [...switches, "help"]) options[name] = { type: "boolean" };
  try {
    const { values } = parseArgs({ options });
    if (values["help"] !== true) return values as Record<Text, string> & Partial<Record<Switch, boolean>>;
    console.log(usageText);
    return process.exit(0);
  } catch (error) {
    return refuse(`${(error as Error).message}\n${usageText}`);
  }
}

export function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

export function oneOf<T extends string>(what: string, text: string, names: readonly T[]): T {
  return names.find((name) => name === text) ?? refuse(`${what}: ${text} is none of ${names.join(", ")}`);
}

/** The names in the list `text`, in the order of `names`. */
export function someOf<T extends string>(what: string, text: string, names: readonly T[]): T[] {
  const chosen = new Set(text.split(",").map((each) => oneOf(what, each, names)));
  return names.filter((each) => chosen.has(each));
}

export function positive(what: string, text: string): number {
  const value = Number(text);
  return value > 0 && Number.isFinite(value) ? value : refuse(`${what}: a number above 0, not ${text}`);
}

export function whole(what: string, text: string): number {
  const value = positive(what, text);
  return Number.isInteger(value) ? value : refuse(`${what}: a whole number, not ${text}`);
}

export function wholes(what: string, text: string | undefined): number[] {
  return [...new Set(list(text).map((part) => whole(what, part)))];
}

function list(text = ""): string[] {
  return text === "" ? [] : text.split(",").map((part) => part.trim());
}
