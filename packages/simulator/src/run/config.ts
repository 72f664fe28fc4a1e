/** A run's configuration, drawn from its seed: each run sees the world from a corner of its own (swarm testing, Groce et al., ISSTA 2012). */
import type { QuorumArg, Rng } from "@kvorum/core";
import { faultFamilies, type FaultFamily } from "../faults/all.js";
import { REMOVALS_REPLICAS } from "../faults/removals.js";
import type { Contention } from "../workload/consistent/programs.js";
import { healerNames, type Healers } from "../world/healers.js";
import type { WorldShape } from "../world/shape.js";

export const retriedKinds = [
  "keys",
  "lax-keys",
  "documents",
  "lax-documents",
  "consistent-table",
  "available-table",
  "table-changes",
] as const;
export type Retried = (typeof retriedKinds)[number];

export interface RunConfig extends WorldShape {
  readonly families: readonly FaultFamily[];
  /** In which faults begin, from the first request on; about as long as the clients take on a fair day. */
  readonly activeMs: number;
  readonly clients: number;
  /** Steps of all clients together, and the keys that they are about. */
  readonly operations: number;
  readonly keys: number;
  /** What clients ask for unless a step says otherwise; undefined: the default, a majority. */
  readonly r: QuorumArg | undefined;
  readonly w: QuorumArg | undefined;
  /** Of the requests, how many are sloppy. */
  readonly sloppyShare?: number;
  /** Of the clients, how many have a session. */
  readonly sessionShare?: number;
  /** Of the requests, how many are about keys whose values end. */
  readonly briefShare?: number;
  /** Of the puts without a context, how many replace their client's own earlier writes. */
  readonly ownShare?: number;
  /** Of the clients, how many load new keys, several at once. */
  readonly batchShare?: number;
  /** Of the clients, how many create keys and delete them a few steps later. */
  readonly shortLivedShare?: number;
  /** How many administrators change the settings of a bucket meanwhile (workload/administrators.ts). */
  readonly administrators?: number;
  /** How many programs edit and merge documents meanwhile (workload/editors.ts). */
  readonly editors?: number;
  /** Clients that use a consistent bucket meanwhile (workload/consistent/). */
  readonly contention?: Contention;
  /** Of the writes of items, how many are read back at once (workload/ordered/collectors.ts). */
  readonly readBackShare?: number;
  /** The run is mainly about the order (run/ordering.ts). */
  readonly ordering?: boolean;
  /** What further clients write and retry, while all members restart (run/retrying.ts). */
  readonly retrying?: Retried;
  /** The most by which a fault sets a clock. Default: a year. */
  readonly skewMsMax?: number;
  /** How many clients watch keys meanwhile (workload/watchers.ts). */
  readonly watchers?: number;
  /** How many subscriptions follow the buckets meanwhile (workload/subscribers.ts). */
  readonly subscribers?: number;
  /** One member sends invalid messages to the others (run/erring.ts). */
  readonly errs?: boolean;
  /** Members are down or cut off for up to half a minute (run/long-outages.ts). */
  readonly longOutages?: boolean;
  /** The clients are silent for about ten minutes in the middle (run/lull.ts). */
  readonly lull?: boolean;
  /** How many members go down and stay so until the others have made progress without them (run/large.ts). */
  readonly absences?: number;
  /** One more member joins when the clients have finished. */
  readonly lateJoin: boolean;
}

const HOUR_MS = 3_600_000;
/** Such a run takes about a third longer. */
const CONTENTION_SHARE = 1 / 3;
const SIZES = [1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 5, 6, 7, 7];

/** For runs that are mainly about the consistent bucket. */
export const MUCH_CONTENTION: Partial<RunConfig> = {
  contention: { clients: 6, programs: 48, transactionShare: 0.4, reservingShare: 0.25 },
  operations: 60,
  editors: 0,
  errs: false,
};

export function drawConfig(rng: Rng): RunConfig {
  const config = drawAny(rng);
  const own = rng.fork("five-replicas");
  if (!config.families.includes("removals") || !own.chance(0.2)) return config;
  // Too few worlds would have five replicas and strict quorums by chance. Healers would hide a read that misses a write.
  const healers = Object.fromEntries(healerNames.map((name) => [name, own.chance(0.2)])) as Healers;
  const nodes = own.pick([5, 5, 5, 6, 7]);
  const strict = { r: undefined, w: undefined, sloppyShare: 0 };
  // After another loss, the atlas would seldom allow two more.
  const families = config.families.filter((family) => family !== "loss" || own.chance(0.3));
  return { ...config, ...strict, families, nodes, replicas: REMOVALS_REPLICAS, healers, gossipIntervalMs: 500 };
}

function drawAny(rng: Rng): RunConfig {
  const clients = rng.pick([3, 5, 8]);
  const nodes = rng.pick(SIZES);
  return {
    nodes,
    sameSeeds: nodes > 1 && rng.fork("seeds").chance(0.25),
    replicas: rng.pick([1, 2, 3, 3, 3, 3, 3, 3, 5]),
    // The log costs half as much again.
    engine: rng.fork("engine").chance(0.12) ? "log" : "image",
    // Memtables of about five, twenty and sixty entries.
    logSizes: { orderBytes: rng.fork("order-bytes").pick([2_048, 4_096, 8_192]) },
    partitions: rng.fork("partitions").pick([64, 64, 64, 64, 64, 64, 64, 64, 128, 256]),
    zones: rng.pick([1, 1, 2, 3, 5]),
    families: faultFamilies.filter((family) => rng.fork(family).chance(0.5)),
    ...drawMachines(rng.fork("machines"), nodes),
    clients,
    activeMs: rng.pick([3_000, 5_000, 8_000]),
    operations: rng.pick([265, 305, 355]),
    keys: rng.pick([40, 80, 160]),
    ...rng.pick<Pick<RunConfig, "r" | "w">>([
      ...Array.from({ length: 6 }, () => ({ r: undefined, w: undefined })),
      { r: "one", w: "all" },
      { r: "all", w: "one" },
    ]),
    sloppyShare: rng.fork("sloppy").pick([0, 0, 0.5, 1]),
    sessionShare: rng.fork("sessions").pick([0, 0, 0.5]),
    briefShare: rng.fork("brief").pick([0, 0, 0.1, 0.3]),
    ownShare: rng.fork("own").pick([0, 0, 0.5, 1]),
    batchShare: rng.fork("batches").pick([0, 0, 0.3]),
    administrators: rng.fork("administrators").pick([0, 0, 0, 1, 3]),
    editors: rng.fork("editors").pick([0, 0, 0, 3]),
    ...drawContention(rng.fork("contention")),
    watchers: rng.fork("watchers").pick([0, 0, 0, 4]),
    ordered: rng.fork("ordered").chance(0.25),
    readBackShare: rng.fork("read-back").pick([0, 1, 1]),
    lateJoin: rng.chance(0.2),
  };
}

function drawContention(rng: Rng): Pick<RunConfig, "contention" | "streams"> {
  if (!rng.chance(CONTENTION_SHARE)) return {};
  return {
    contention: { clients: 4, programs: 16, transactionShare: rng.pick([0, 0.3, 0.6]), reservingShare: 0.25 },
    streams: rng.chance(0.5),
  };
}

/** How quick everything is, and how tight its limits are. */
function drawMachines(rng: Rng, nodes: number): Omit<WorldShape, "nodes" | "replicas" | "partitions" | "zones"> {
  const delayMinMs = rng.pick([0.1, 0.5, 1, 5]);
  return {
    // Many members gossip much, and a run is to be short.
    gossipIntervalMs: nodes > 5 ? 500 : rng.pick([200, 400, 500]),
    healers: drawHealers(rng),
    handoffIntervalMs: rng.fork("handoff").pick([200, 1_000]),
    hintRedirectAfterMs: rng.fork("ttl").pick([1_500, 30_000, 3 * 3_600_000]),
    siblingsMax: rng.pick([256, 256, 24]),
    requestsInFlightMax: rng.pick([4_096, 4_096, 6]),
    delayMinMs,
    delayMaxMs: delayMinMs * rng.pick([1.5, 4, 20]),
    queueBytesMax: rng.pick([64 * 1024, 1024 * 1024]),
    flushMs: rng.pick([0.2, 1, 4]),
    slowReads: rng.chance(0.3),
    clockErrorMs: rng.pick([0, 5, 500, 20_000]),
    clockDrift: rng.pick([0, 0.0001, 0.01]),
    ...drawWrongClock(rng.fork("wrong-clock"), nodes),
  };
}

/** In some runs one member, more often than not the founder, has a clock that is far off until it is set right. */
function drawWrongClock(rng: Rng, nodes: number): Pick<WorldShape, "wrongFromStart"> {
  if (!rng.chance(0.15)) return {};
  const byMs = rng.pick([-1, 1]) * rng.pick([2 * HOUR_MS, 365 * 24 * HOUR_MS]);
  return { wrongFromStart: { place: rng.chance(0.6) ? 0 : rng.below(nodes), byMs } };
}

/** Healers hide each other's bugs. So in some runs only one of them works, and in a few none. */
function drawHealers(rng: Rng): Healers {
  return Object.fromEntries(healerNames.map((name) => [name, rng.chance(0.85)])) as Healers;
}
