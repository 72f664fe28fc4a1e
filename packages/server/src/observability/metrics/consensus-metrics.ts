/** The counters of consistent buckets: how often writers and transactions meet at a key, and how often one member takes over from another. */
import type { NodeStats } from "@kvorum/core";
import type { Reading } from "./readings.js";

/** It does not compile while a field of the statistics has no metric. */
type Counted<Stats> = Readonly<Record<keyof Stats, readonly [name: string, help: string]>>;

const ofRegisters: Counted<NodeStats["consensus"]> = {
  rounds: ["rounds", "Proposals of this node; each carries all operations that waited for its key"],
  readRounds: ["read_rounds", "Proposals that had to ask the other owners for the key first"],
  contended: ["contended", "Operations that waited for an earlier round of their key"],
  conditionsFailed: ["conditions_failed", "Writes whose condition did not hold"],
  terms: ["terms", "How often this node became the proposer of a partition"],
  takeovers: ["takeovers", "How often it replaced another member as the proposer; it should rise only around faults"],
  outranked: ["outranked", "Prepares and proposals that failed because another member had taken the partition over"],
  writeBacks: ["write_backs", "Reads that needed a round, because the owners' answers did not decide them"],
  repeats: ["repeats", "Retries that got the answer of their first attempt"],
  unsettled: ["unsettled", "Retries that were answered with outcome-unknown"],
};

const ofTransactions: Counted<NodeStats["transactions"]> = {
  committed: ["commits", "Transactions that this node has committed, also read-only ones"],
  refused: ["refusals", "Transactions in which a condition failed"],
  waits: ["waits", "Times that a write or a transaction waited for another transaction"],
  wounds: ["wounds", "Attempts that were aborted for an older transaction or write"],
  conflicts: ["conflicts", "Writes and transactions that other transactions blocked until their timeout"],
  takeovers: ["takeovers", "Attempts that this node aborted or finished for a silent coordinator"],
};

function totalsOf<Stats extends Record<keyof Stats, number>>(
  topic: string,
  counted: Counted<Stats>,
  statsIn: (now: NodeStats) => Stats,
): Reading<NodeStats>[] {
  return (Object.keys(counted) as (keyof Stats)[]).map((field) => {
    const [name, help] = counted[field];
    return [`kvorum_${topic}_${name}_total`, help, (now) => statsIn(now)[field]];
  });
}

export const consensusTotals = [
  ...totalsOf("consensus", ofRegisters, (now) => now.consensus),
  ...totalsOf("transaction", ofTransactions, (now) => now.transactions),
];
