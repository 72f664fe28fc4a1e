/** Parses the command line of the simulator. */
import { parseArgs } from "node:util";
import { LARGE_NODES_MIN, NODES_MAX, type Retried, retriedKinds } from "@kvorum/simulator";
import { describeSlowness, slowChecks, slownesses, slownessesNamed } from "@kvorum/simulator";
import type { SlowCheck, SlowChoices } from "@kvorum/simulator";
import { readBugs, ROOT } from "./bugs/bug.js";
import { ownWorlds, type OwnWorld } from "./own-worlds.js";

export interface Arguments {
  readonly mode: "help" | "plants" | "excuses" | "scenarios" | "replay" | "story" | "shrink" | "seeds";
  readonly first: number;
  /** How many seeds to run; with `minutes`, at least this many. */
  readonly seeds: number;
  readonly minutes: number | undefined;
  readonly trace: boolean;
  readonly verbose: boolean;
  /** The key that a story follows; undefined for all. */
  readonly key: string | undefined;
  readonly json: boolean;
  readonly plant: string | undefined;
  /** The size of every cluster at its founding. Undefined: each seed draws its own. */
  readonly nodes: number | undefined;
  /** In every run one member sends invalid messages. */
  readonly erring: boolean;
  /** In every run clients contend for the keys of a consistent bucket. */
  readonly contending: boolean;
  /** In every run subscriptions follow the buckets. */
  readonly subscribing: boolean;
  /** Every run is mainly about the order. */
  readonly ordering: boolean;
  /** What further clients write and retry in every run. */
  readonly retrying: Retried | undefined;
  /** Whether each run has long outages. */
  readonly longOutages: boolean;
  /** Whether each run has long outages and a lull. */
  readonly lull: boolean;
  /** The flag of a kind of run that has a world of its own, and no script. */
  readonly world: OwnWorld | undefined;
  /** What is fixed in the runs of `--slow`. */
  readonly slow: SlowChoices & { readonly check?: SlowCheck | undefined };
  readonly workers: number;
  /** The file that `--shrink` has saved. */
  readonly replay: string;
  /** Only scenarios whose name contains this text; empty for all. */
  readonly scenario: string;
}

export const USAGE = `Usage: npm run sim -- [options]

  --seeds N        run N seeds (default 200)
  --first N        from this one on (default 1)
  --minutes M      go on for so long
  --seed N         run one seed and tell it as a story
  --key carts/hot-1
                   of the requests, only those of this key, with its merges
  --trace          with every merge in it, and what the nodes log
  --verbose        with every flush as well
  --seed N --shrink
                   make its script as small as it still violates the same, and save it under .kvorum/replays/
  --replay FILE    tell what a saved script does now; with its --plant, what it did
  --scenario TEXT  play the directed scenarios whose name has TEXT in it
  --excuses        list what checkers let pass, each with its exception in SPEC.md
  --plants         list the known bugs that can be planted
  --plant NAME     plant one; the seeds stop at the first that finds it, and where none does its own scenarios are played
  --nodes N        found each cluster with this many members, 1 to ${NODES_MAX}, instead of a random number; from ${LARGE_NODES_MIN} on, some stay down
  --erring         in each run, one member sends invalid messages (otherwise in one of twelve)
  --contending     in each run, many clients use a consistent bucket, and few the available ones
  --subscribing    in each run, workers that crash and stall keep copies of the buckets through subscriptions
  --ordering       in each run, clients use ordered buckets and indexes in a small cluster; half of the runs have the real log
  --retrying WHAT  in each run, clients retry late and all members restart: ${retriedKinds.join(", ")}
  --long-outages   in each run, outages last up to half a minute (otherwise in one of nine)
  --lull           the same, and the clients pause for ten minutes in the middle, so that what was kept for retries is reaped
  --links          in each run, several clusters are linked; not with --shrink, --replay or the options from --nodes on
  --applications   in each run, five or six of fourteen applications use the typed client, and nothing may be lost, doubled or needlessly hidden; every fifth also deploys a second version; limited like --links
  --offline        in each run, users edit a list in tabs that crash, with stores that fail, and through an outage of a week; limited like --links
  --administration in each run, scripts configure, fill and delete buckets with the real client, while members pause; limited like --links
  --queries        in each run, programs compete for unique values and count in bulk with the real client, through crashes and partitions; limited like --links
  --slow           in each run, a member is slow, and no request of the real client may be; limited like --links, but takes --nodes
  --check NAME     with --slow, what is checked (default latency): ${Object.keys(slowChecks).join(", ")}
  --fault NAME     with --slow, this fault, such as hang, limp, limp:500/600 or lines-in:400
  --rate N         with --slow, each caller sends N requests a second
  --request N      with --slow and --seed, tell the messages of this request; with --trace, also all others of that time
  --workers N      threads (default 2)
  --json           one JSON document on stdout, nothing else

Exits 1 when an invariant was violated, or when the run proved nothing: of 200 seeds or more, an enabled fault that never
bit, or fewer than 200 acknowledged writes a seed.`;

/** A mistake on the command line, described in one line. */
export class UsageError extends Error {}

export function readArguments(argv: readonly string[]): Arguments {
  const { values } = parse(argv);
  const seed = values.seed === undefined ? undefined : wholeNumber("seed", values.seed);
  return {
    mode: modeOf(values),
    first: seed ?? wholeNumber("first", values.first),
    seeds: seed === undefined ? wholeNumber("seeds", values.seeds) : 1,
    minutes: values.minutes === undefined ? undefined : positive("minutes", values.minutes),
    trace: values.trace || values.verbose,
    verbose: values.verbose,
    key: values.key,
    json: values.json,
    plant: values.plant === undefined ? undefined : knownPlant(values.plant),
    nodes: values.nodes === undefined ? undefined : nodeCount(values.nodes),
    erring: values.erring,
    contending: values.contending,
    subscribing: values.subscribing,
    ordering: values.ordering,
    retrying: retriedIn(values),
    longOutages: values["long-outages"],
    lull: values.lull,
    world: worldIn(values),
    slow: slowIn(values),
    workers: wholeNumber("workers", values.workers),
    replay: values.replay ?? "",
    scenario: values.scenario ?? "",
  };
}

function modeOf(values: ReturnType<typeof parse>["values"]): Arguments["mode"] {
  if (values.help) return "help";
  if (values.plants) return "plants";
  if (values.excuses) return "excuses";
  if (values.scenario !== undefined) return "scenarios";
  if (values.replay !== undefined) return "replay";
  if (values.seed === undefined) return "seeds";
  return values.shrink ? "shrink" : "story";
}

function worldIn(values: ReturnType<typeof parse>["values"]): OwnWorld | undefined {
  const kinds = Object.keys(ownWorlds) as OwnWorld[];
  const kind = kinds.findLast((name) => values[name]);
  const others = [
    "shrink",
    "replay",
    "nodes",
    "erring",
    "contending",
    "subscribing",
    "ordering",
    "retrying",
    "long-outages",
    "lull",
    ...kinds,
  ] as const;
  const isTaken = (name: string): boolean => name === kind || (name === "nodes" && kind === "slow");
  const other = others.find((name) => !isTaken(name) && (values[name] ?? false) !== false);
  if (kind !== undefined && other !== undefined) throw new UsageError(`--${kind} excludes --${other}`);
  return kind;
}

function slowIn(values: ReturnType<typeof parse>["values"]): Arguments["slow"] {
  const { check, fault, rate, request, nodes } = values;
  const stray = (["check", "fault", "rate", "request"] as const).find((name) => values[name] !== undefined);
  if (!values.slow && stray !== undefined) throw new UsageError(`--${stray} needs --slow`);
  if (!values.slow) return {};
  if (request !== undefined && values.seed === undefined) throw new UsageError("--request needs --seed");
  if (nodes !== undefined && nodeCount(nodes) < 3)
    throw new UsageError(`--slow needs at least 3 members, not ${nodes}`);
  if (check !== undefined && !Object.hasOwn(slowChecks, check))
    throw new UsageError(`--check is one of ${Object.keys(slowChecks).join(", ")}, not ${check}`);
  if (fault !== undefined && slownessesNamed(fault).length === 0) {
    const names = slownesses.flat().map(describeSlowness).sort().join(", ");
    throw new UsageError(`--fault is one of ${names}, or the word before a colon, not ${fault}`);
  }
  return {
    check: check as SlowCheck | undefined,
    fault,
    nodes: nodes === undefined ? undefined : nodeCount(nodes),
    rate: rate === undefined ? undefined : positive("rate", rate),
    request: request === undefined ? undefined : wholeNumber("request", request),
  };
}

function retriedIn({
  retrying,
  erring,
  contending,
  ordering,
  lull,
}: ReturnType<typeof parse>["values"]): Retried | undefined {
  if (retrying === undefined) return undefined;
  if (erring || contending || ordering || lull)
    throw new UsageError("--retrying excludes --erring, --contending, --ordering and --lull");
  const retried = retriedKinds.find((kind) => kind === retrying);
  if (retried === undefined) throw new UsageError(`--retrying is one of ${retriedKinds.join(", ")}, not ${retrying}`);
  return retried;
}

function parse(argv: readonly string[]) {
  try {
    return parseArgs({
      args: [...argv],
      options: {
        seeds: { type: "string", default: "200" },
        first: { type: "string", default: "1" },
        minutes: { type: "string" },
        seed: { type: "string" },
        trace: { type: "boolean", default: false },
        verbose: { type: "boolean", default: false },
        key: { type: "string" },
        shrink: { type: "boolean", default: false },
        replay: { type: "string" },
        scenario: { type: "string" },
        plants: { type: "boolean", default: false },
        excuses: { type: "boolean", default: false },
        plant: { type: "string" },
        nodes: { type: "string" },
        erring: { type: "boolean", default: false },
        subscribing: { type: "boolean", default: false },
        contending: { type: "boolean", default: false },
        "long-outages": { type: "boolean", default: false },
        ordering: { type: "boolean", default: false },
        retrying: { type: "string" },
        lull: { type: "boolean", default: false },
        links: { type: "boolean", default: false },
        applications: { type: "boolean", default: false },
        offline: { type: "boolean", default: false },
        administration: { type: "boolean", default: false },
        queries: { type: "boolean", default: false },
        slow: { type: "boolean", default: false },
        check: { type: "string" },
        fault: { type: "string" },
        rate: { type: "string" },
        request: { type: "string" },
        workers: { type: "string", default: "2" },
        json: { type: "boolean", default: false },
        help: { type: "boolean", default: false },
      },
    });
  } catch (error) {
    throw new UsageError((error as Error).message, { cause: error });
  }
}

function wholeNumber(name: string, text: string): number {
  const value = Number(text);
  if (/^\d+$/.test(text) && value >= 1 && value <= 0xffff_ffff) return value;
  throw new UsageError(`--${name} is a whole number from 1 to 4294967295, not ${text}`);
}

function nodeCount(text: string): number {
  if (/^[1-9]\d*$/.test(text) && Number(text) <= NODES_MAX) return Number(text);
  throw new UsageError(`--nodes is a whole number from 1 to ${NODES_MAX}, not ${text}`);
}

function positive(name: string, text: string): number {
  const value = Number(text);
  if (value > 0 && Number.isFinite(value)) return value;
  throw new UsageError(`--${name} is a number above 0, not ${text}`);
}

function knownPlant(name: string): string {
  const names = readBugs(ROOT).map((bug) => bug.name);
  if (names.includes(name)) return name;
  throw new UsageError(`no plant is named ${name}; there are ${names.join(", ")}`);
}
