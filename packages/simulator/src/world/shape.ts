/** The size and speed of a simulated world, as plain data. */
import type { LogOptions } from "@kvorum/store";
import { allHealers, type Healers } from "./healers.js";

export interface WorldShape {
  /** How many members found the cluster, named n1, n2, … */
  readonly nodes: number;
  /** All founding members get the same list of seeds, including themselves, and elect the founder. Default: n1 founds the cluster. */
  readonly sameSeeds?: boolean;
  /** The cluster's N and Q. */
  readonly replicas: number;
  readonly partitions: number;
  readonly zones: number;
  /** Nodes have the product's default settings in place of those below, connections its time limit, and only a fault makes a process slow. */
  readonly isAsShipped?: boolean;
  /** Members compare their starts in greetings, as real ones do (decision 104). Each new connection then waits for a round trip. */
  readonly hasFullGreetings?: boolean;
  readonly gossipIntervalMs: number;
  /** Which healers are enabled. */
  readonly healers: Healers;
  /** How often hints are tried, and when one goes to any owner. Default: the product's own values. */
  readonly handoffIntervalMs?: number;
  readonly hintRedirectAfterMs?: number;
  /** Default: much shorter than the product's own. */
  readonly reapIntervalMs?: number;
  /** Default: the product's own, which no run fills. */
  readonly journalBytesMax?: number;
  /** False: every request takes the general path (decision 36). */
  readonly fastPath?: boolean;
  readonly siblingsMax: number;
  /** How many client requests a member works on at once. */
  readonly requestsInFlightMax: number;
  /** The network's delay in one direction without faults, in milliseconds. */
  readonly delayMinMs: number;
  readonly delayMaxMs: number;
  /** The most bytes in flight on one connection in one direction. */
  readonly queueBytesMax: number;
  /** `log`: members use the real log engine over simulated files. `image` (the default): a faster model of a transactional store. */
  readonly engine?: "image" | "log";
  /** The sizes of that engine, where they differ from the small ones of log-disk.ts. */
  readonly logSizes?: Partial<Pick<LogOptions, "segmentBytes" | "segmentBytesMin" | "cacheBytes" | "orderBytes">>;
  /** How long a flush takes on a healthy disk, roughly. */
  readonly flushMs: number;
  /** Reads of the disk answer later instead of within the call. */
  readonly slowReads: boolean;
  /** How far wall clocks differ at the founding, and how much faster or slower they may run. */
  readonly clockErrorMs: number;
  readonly clockDrift: number;
  /** By how much the time service of all members is wrong. No healing ends that. */
  readonly clockOffsetMs?: number;
  /** The consistent bucket has a stream. */
  readonly streams?: boolean;
  /** There are two ordered buckets with an index, and in a run, clients that use them (workload/ordered/). */
  readonly ordered?: boolean;
  /** One member has a wrong clock from its very first start on; `place` 0 is the founder. */
  readonly wrongFromStart?: { readonly place: number; readonly byMs: number } | undefined;
}

/** Three healthy members: the starting point of every scenario. */
export const calmShape: WorldShape = {
  nodes: 3,
  replicas: 3,
  partitions: 64,
  zones: 1,
  gossipIntervalMs: 200,
  healers: allHealers,
  handoffIntervalMs: 500,
  siblingsMax: 256,
  requestsInFlightMax: 4096,
  delayMinMs: 0.5,
  delayMaxMs: 1.5,
  queueBytesMax: 1024 * 1024,
  flushMs: 1,
  slowReads: false,
  clockErrorMs: 0,
  clockDrift: 0,
};
