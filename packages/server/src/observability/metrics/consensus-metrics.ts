/**
 * The counters of strongly consistent buckets, such as how often writes and transactions contend for a key, and how
 * often one member takes over as proposer or coordinator from another.
 */
import type { NodeStats } from "@kvorum/core";
import type { MetricDefinition } from "./readings.js";

/**
 * The name and help text of a metric for every field of `Stats`. A new field does not compile until it has its metric.
 */
type Counted<Stats> = Readonly<Record<keyof Stats, readonly [name: string, help: string]>>;

const ofRegisters: Counted<NodeStats["consensus"]> = {
  rounds: ["rounds", "Consensus proposals made by this node; each carries all operations that were queued for its key"],
  readRounds: ["read_rounds", "Proposals that first had to read the key from the other replicas"],
  contended: ["contended", "Operations that waited for an earlier consensus round on their key"],
  conditionsFailed: ["conditions_failed", "Conditional writes whose condition failed"],
  terms: ["terms", "Times this node became the proposer for a partition"],
  takeovers: ["takeovers", "Times this node replaced another node as the proposer; should rise only during faults"],
  outranked: ["outranked", "Prepares and proposals that failed because another node had taken over the partition"],
  writeBacks: ["write_backs", "Reads that needed a consensus round because the replicas' responses were inconclusive"],
  repeats: ["repeats", "Retries that returned the result of their first attempt"],
  unsettled: ["unsettled", "Retries that failed with outcome-unknown"],
};

const ofTransactions: Counted<NodeStats["transactions"]> = {
  committed: ["commits", "Transactions committed by this node, including read-only ones"],
  refused: ["refusals", "Transactions in which a condition failed"],
  waits: ["waits", "Times a write or a transaction waited for another transaction"],
  wounds: ["wounds", "Attempts that were aborted in favor of an older transaction or write"],
  conflicts: ["conflicts", "Writes and transactions that timed out while blocked by other transactions"],
  takeovers: ["takeovers", "Attempts that this node aborted or completed because their coordinator stopped responding"],
};

function totalsOf<Stats extends Record<keyof Stats, number>>(
  topic: string,
  counted: Counted<Stats>,
  statsIn: (now: NodeStats) => Stats,
): MetricDefinition<NodeStats>[] {
  return (Object.keys(counted) as (keyof Stats)[]).map((field) => {
    const [name, help] = counted[field];
    return [`kvorum_${topic}_${name}_total`, help, (now) => statsIn(now)[field]];
  });
}

export const consensusTotals = [
  ...totalsOf("consensus", ofRegisters, (now) => now.consensus),
  ...totalsOf("transaction", ofTransactions, (now) => now.transactions),
];
