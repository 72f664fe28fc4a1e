/** The metrics of one node for Prometheus. Each node has a registry of its own, because a process may run several. */
import { Counter, Gauge, Registry, type Metric } from "prom-client";
import { consensusTotals } from "./consensus-metrics.js";
import { Distribution } from "./distribution.js";
import { addProcessMetrics } from "./process-metrics.js";
import { addCounters, addGauges, type MetricDefinition } from "./readings.js";
import { addStoreMetrics } from "./store-metrics.js";
import { systemClock } from "@kvorum/client/internal";
import type { LogStats } from "@kvorum/store";
import { limits, type NodeStats } from "@kvorum/core";
import { HotKeys } from "../traffic/hot-keys.js";
import { version } from "../../base/version.js";

/**
 * The operation names under which requests are counted in the metrics. The HTTP API, the peer protocol and embedded
 * nodes use the same name for the same operation.
 */
export type Operation =
  | "get"
  | "put"
  | "patch"
  | "delete"
  | "transaction"
  | "batch"
  | "list"
  | "range"
  | "find"
  | "explain"
  | "buckets"
  | "get-bucket"
  | "set-bucket"
  | "conflicts"
  | "resolve"
  | "ring"
  | "cluster"
  | "digests"
  | "repair"
  | "repair-status"
  | "jobs"
  | "risk"
  | "plan"
  | "traffic"
  | "leave"
  | "remove"
  | "tokens"
  | "links"
  | "other"
  /** The operations of the DynamoDB API have Amazon's names, such as `GetItem`. */
  | Capitalize<string>;

/**
 * The bucket bounds of the latency histogram, in seconds: from 100 microseconds, the time of a local read, to the
 * longest timeout.
 */
const SECONDS = [
  0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 120,
];
const SIBLINGS = [1, 2, 3, 4, 5, 7, 10, 25, 50, 100, 256];

export class NodeMetrics {
  readonly registry = new Registry();
  /**
   * Finds the most requested keys, from the reads and writes of single keys that the APIs report to it. Requests of the
   * DynamoDB API, and puts that the typed client sends as one batch, are not reported.
   */
  readonly hotKeys = new HotKeys(systemClock);
  /**
   * The number of requests by operation and result. It is copied into prom-client's counter only when Prometheus asks,
   * because that library's counters are too slow to update for every request.
   */
  readonly answers = new Map<Operation, Map<string, number>>();
  readonly seconds = new Distribution(
    "kvorum_request_seconds",
    "Request latency, from receiving the headers to responding, by operation",
    SECONDS,
    "op",
  );
  readonly siblings = new Distribution(
    "kvorum_siblings",
    "The number of siblings returned by each read that found its key",
    SIBLINGS,
  );

  /**
   * The node's statistics for the current scrape, or undefined until a metric needs them. All metrics of a scrape share
   * this copy, because counting keys takes time.
   */
  #stats: NodeStats | undefined;

  /**
   * `count` returns the node's statistics, and is called once for each scrape. `processMetrics` adds the metrics of
   * Node.js itself: memory, CPU, event loop and garbage collection.
   */
  constructor(count: () => NodeStats, processMetrics = true, storeStats?: () => LogStats) {
    const stats = (): NodeStats => (this.#stats ??= count());
    this.#addRequests();
    for (const distribution of [this.seconds, this.siblings]) {
      this.registry.registerMetric(distribution as unknown as Metric);
    }
    this.#addGauges(stats);
    this.#addTotals(stats);
    if (storeStats !== undefined) addStoreMetrics(this.registry, storeStats, () => stats().partitions);
    if (processMetrics) addProcessMetrics(this.registry);
  }

  /**
   * Counts one finished request. `result` must be one of a fixed set of names and never contain user input, so that the
   * number of time series is limited.
   */
  observe(operation: Operation, result: string, seconds: number): void {
    const results = this.answers.getOrInsertComputed(operation, () => new Map());
    results.set(result, (results.get(result) ?? 0) + 1);
    this.seconds.observe(seconds, operation);
  }

  /** Counts one read that found `count` versions with a value, which is 1 for a key without siblings. */
  observeSiblings(count: number): void {
    this.siblings.observe(count);
  }

  get contentType(): string {
    return this.registry.contentType;
  }

  /** The text that Prometheus reads. */
  text(): Promise<string> {
    this.#stats = undefined;
    return this.registry.metrics();
  }

  #addRequests(): void {
    const answers = this.answers;
    new Counter({
      name: "kvorum_requests_total",
      help: "Requests served through all APIs, by operation and result (ok, not-found or the error code)",
      labelNames: ["op", "result"],
      registers: [this.registry],
      collect() {
        this.reset();
        for (const [op, results] of answers) for (const [result, count] of results) this.inc({ op, result }, count);
      },
    });
  }

  #addGauges(stats: () => NodeStats): void {
    new Gauge({
      name: "kvorum_build_info",
      help: "Always 1; the label holds the Kvorum version",
      labelNames: ["version"],
      registers: [this.registry],
    }).set({ version }, 1);
    new Gauge({
      name: "kvorum_members",
      help: "Nodes of the cluster by status, as seen by this node and including itself",
      labelNames: ["status"],
      registers: [this.registry],
      collect() {
        for (const [status, count] of Object.entries(stats().members)) this.set({ status }, count);
      },
    });
    new Gauge({
      name: "kvorum_member_slow",
      help: "1 while the node in the label responds much later than the others, as seen by this node",
      labelNames: ["member"],
      registers: [this.registry],
      collect() {
        this.reset();
        for (const [member, isSlow] of stats().slowByMember) this.set({ member }, Number(isSlow));
      },
    });
    addGauges(this.registry, stats, [
      ["kvorum_keys", "Live keys that this node stores as a primary replica", (now) => now.liveKeys],
      [
        "kvorum_conflicts",
        "Keys on this node that have concurrent versions (siblings), or a change concurrent with a delete",
        (now) => now.conflicts,
      ],
      ["kvorum_watchers", "Watchers that are waiting for changes on this node", (now) => now.watch.watchers],
      [
        "kvorum_users",
        "Users with grants who are connected to this node, or have just used it",
        (now) => now.shares.users,
      ],
      [
        "kvorum_user_requests_waiting",
        "Requests that wait because their user is over their share",
        (now) => now.shares.waiting,
      ],
      [
        "kvorum_watch_buffer_bytes",
        "Memory used to track changed keys in watched buckets",
        (now) => now.watch.bufferBytes,
      ],
      [
        "kvorum_tombstones",
        "Tombstones and expired values that this node stores as a primary replica",
        (now) => now.tombstones,
      ],
      [
        "kvorum_tombstone_oldest_timestamp_seconds",
        "When the oldest tombstone that this node must garbage-collect was written; 0 if there is none",
        (now) => now.oldestTombstoneMs / 1_000,
      ],
      [
        "kvorum_settled",
        "1 if all reachable nodes agree on the ring and no partition is being moved",
        (now) => Number(now.settled),
      ],
      [
        "kvorum_background_bytes_per_second",
        "The current rate limit for background work; it drops while client requests are slow",
        (now) => now.backgroundBytesPerSecond,
      ],
      ["kvorum_background_waiting", "Background tasks waiting in the queue", (now) => now.backgroundWaiting],
      ["kvorum_requests_in_flight", "Requests that this node is currently processing", (now) => now.requestsInFlight],
      [
        "kvorum_disk_stalled_seconds",
        "How long pending disk writes have gone without any of them becoming durable",
        (now) => now.diskStalledMs / 1_000,
      ],
      [
        "kvorum_clock_ahead_seconds",
        "How far this machine's clock is ahead of the majority of nodes; 0 while it agrees with them",
        (now) => now.clockAheadMs / 1_000,
      ],
      [
        "kvorum_order_built_ratio",
        "The fraction of the sorted index and the secondary indexes that this node has built",
        (now) => now.orderBuilt,
      ],
      [
        "kvorum_hints_pending",
        "Hints that this node stores for nodes that missed a write (hinted handoff)",
        (now) => now.hintsPending,
      ],
      [
        "kvorum_journal_bytes",
        "Bytes of deduplication records in the journal, without the overhead of the storage engine",
        (now) => now.journalBytes,
      ],
      [
        "kvorum_journal_kept_seconds",
        "How far back the journal's deduplication records are complete; 600 unless some were lost",
        (now) => now.journalKeptMs / 1_000,
      ],
      ["kvorum_hints_pending_bytes", "Bytes of data waiting for hinted handoff", (now) => now.hintBytes],
      ["kvorum_hints_oldest_seconds", "Age of the oldest hint", (now) => now.oldestHintAgeMs / 1_000],
    ]);
  }

  #addTotals(stats: () => NodeStats): void {
    const totals: readonly MetricDefinition<NodeStats>[] = [
      ["kvorum_read_repairs_total", "Replicas updated by read repair", (now) => now.readRepairs],
      ["kvorum_antientropy_bytes_sent_total", "Bytes sent by anti-entropy", (now) => now.antiEntropyBytesSent],
      [
        "kvorum_antientropy_keys_repaired_total",
        "Keys on this node that anti-entropy has repaired",
        (now) => now.antiEntropyKeysRepaired,
      ],
      ["kvorum_gossip_bytes_sent_total", "Bytes of gossip sent", (now) => now.gossipBytesSent],
      ["kvorum_transfer_keys_total", "Keys that this node received from other replicas", (now) => now.transferKeys],
      [
        "kvorum_hints_replayed_total",
        "Hints that were delivered to a replica and acknowledged",
        (now) => now.hintsReplayed,
      ],
      [
        "kvorum_hints_refused_total",
        "Hints that were rejected because there was no room for them",
        (now) => now.hintsRefused,
      ],
      [
        "kvorum_hints_lost_total",
        "Hints whose data was corrupted before it could be delivered",
        (now) => now.hintsLost,
      ],
      [
        "kvorum_tombstones_reaped_total",
        "Tombstones and expired values removed by garbage collection",
        (now) => now.tombstonesReaped,
      ],
      ["kvorum_damaged_records_total", "Records whose checksum failed", (now) => now.damagedRecords],
      [
        "kvorum_scrubbed_records_total",
        "Records read by the background scrub, which looks for corruption",
        (now) => now.scrubbedRecords,
      ],
      ["kvorum_healed_records_total", "Corrupted records that were repaired", (now) => now.healedRecords],
      ["kvorum_lost_records_total", "Corrupted records that no other replica had", (now) => now.lostRecords],
      ["kvorum_tree_mismatches_total", "Merkle trees that did not match the stored data", (now) => now.treeMismatches],
      [
        "kvorum_divergent_states_total",
        "Versions that had the same ID (dot) but different contents",
        (now) => now.divergentStates,
      ],
      ["kvorum_sibling_warnings_total", "Writes that left a key with too many siblings", (now) => now.siblingWarnings],
      [
        "kvorum_uncertain_retries_total",
        "Possible retries that were executed although too few replicas could rule out an earlier attempt",
        (now) => now.uncertainRetries,
      ],
      [
        "kvorum_merged_updates_total",
        "Document updates that were merged with a concurrent write instead of being run again",
        (now) => now.mergedUpdates,
      ],
      [
        "kvorum_index_lists_cut_total",
        `Arrays that an index truncated at ${limits.indexDocumentBytesMax / 2 ** 20} MiB of entries, during a write or an ` +
          "index build. Queries do not find the remaining elements",
        (now) => now.indexListsCut,
      ],
      [
        "kvorum_retired_actors_total",
        "Actors pruned from vector clocks that grew too long",
        (now) => now.retiredActors,
      ],
      ["kvorum_watch_changes_total", "Changes that this node has sent to watchers", (now) => now.watch.changesSent],
      [
        "kvorum_watch_reads_total",
        "Reads of changed keys on behalf of watchers; the watchers on a node share them",
        (now) => now.watch.reads,
      ],
      [
        "kvorum_watch_resets_total",
        "Times a watcher was reset and had to list the keys again",
        (now) => now.watch.resets,
      ],
      [
        "kvorum_user_requests_delayed_total",
        "Requests that had to wait because their user was over their share",
        (now) => now.shares.delayed,
      ],
      ...consensusTotals,
    ];
    new Counter({
      name: "kvorum_faults_total",
      help: "Errors on this node that clients did not cause, by kind; see the log for details",
      labelNames: ["kind"],
      registers: [this.registry],
      collect() {
        this.reset();
        for (const [kind, count] of Object.entries(stats().faults)) this.inc({ kind }, count);
      },
    });
    new Counter({
      name: "kvorum_user_refusals_total",
      help: "Connections, watches and requests that were rejected because their user's share was used up; the log names the user",
      labelNames: ["share"],
      registers: [this.registry],
      collect() {
        this.reset();
        for (const [share, count] of Object.entries(stats().shares.refused)) this.inc({ share }, count);
      },
    });
    addCounters(this.registry, stats, totals);
  }
}
