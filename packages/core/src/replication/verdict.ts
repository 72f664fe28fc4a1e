/**
 * Summarizes the risk report in one sentence: whether reads and writes are working, and what to do (I301). It speaks of
 * requests with the default quorums, which fallbacks may serve (Dynamo §4.6), except in strongly consistent buckets.
 */
import { advice } from "../base/advice.js";

/** `degraded`: something is at risk, but requests still succeed. `failing`: some requests fail. */
export const verdictLevels = ["fine", "degraded", "failing"] as const;

export interface Verdict {
  readonly level: (typeof verdictLevels)[number];
  readonly summary: string;
  /**
   * What an operator should do about the risks that the risk report has found, in complete sentences. Empty if the
   * report's other lines say it already, or there is nothing to do.
   */
  readonly advice: string;
}

export interface VerdictFacts {
  readonly isAtRisk: boolean;
  /** The replication factor N. */
  readonly replicas: number;
  /** How many members a read or write needs. */
  readonly quorum: number;
  readonly hasFallbacks: boolean;
  readonly up: readonly string[];
  readonly down: readonly string[];
  /** Members that are up, and whose disk is full. */
  readonly full: readonly string[];
  /** Members that are up, and refuse new keys because their memory is full. */
  readonly outOfMemory: readonly string[];
  /** The lowest number of live and synced replicas that a partition has. */
  readonly fewest: number;
  /** Whether in every partition enough owners can vote for a consistent write. */
  readonly hasMajorities: boolean;
  /**
   * Whether every partition has enough voting owners for a strongly consistent write, counting only those whose disk is
   * not full.
   */
  readonly hasMajoritiesWithRoom: boolean;
  /** The same, counting only the owners of which neither the disk nor the memory is full. */
  readonly hasMajoritiesForNewKeys: boolean;
  /** Whether any bucket or table is strongly consistent. */
  readonly hasConsistent: boolean;
  readonly isLinkBehind: boolean;
}

export function verdictOf(facts: VerdictFacts): Verdict {
  if (!facts.isAtRisk) return { level: "fine", summary: "Nothing is at risk", advice: "" };
  const failure = failureOf(facts);
  const advice = adviceOf(facts).join(" ");
  if (failure !== undefined) return { level: "failing", summary: failure, advice };
  const { fewest, replicas } = facts;
  const lacking = fewest < replicas ? `, with only ${fewest} of ${replicas} replicas of some keys` : "";
  return { level: "degraded", summary: `Reads and writes are working${lacking}`, advice };
}

function failureOf(facts: VerdictFacts): string | undefined {
  const { quorum, hasFallbacks, hasConsistent, up, full, fewest, hasMajorities, hasMajoritiesWithRoom } = facts;
  if (up.length < quorum) return `Reads and writes fail: they need ${quorum} members, and reach only ${up.length}`;
  if (fewest < quorum && !hasFallbacks) return "Reads and writes of some keys fail: too few of their replicas are live";
  const canWrite = up.length - full.length >= quorum;
  if (hasConsistent && !hasMajorities) {
    const available = `${fewest === 0 ? "some can't be read" : "reads are working"}, and writes ${canWrite ? "are working" : "fail"}`;
    return `Reads and writes of some keys fail in consistent buckets and tables; in available ones ${available}`;
  }
  if (fewest === 0)
    return `Writes ${canWrite ? "are working" : "fail"}, and some keys can't be read: none of their replicas is live`;
  // Full disks can make strongly consistent reads fail too. Such a read has to write if no majority of the owners has
  // voted for the same state, as after a write that only some owners could store.
  if (!canWrite && hasConsistent)
    return "Writes fail, and so may reads in consistent buckets and tables: too few members have room on their disks";
  if (!canWrite) return "Reads are working, and writes fail: too few members have room on their disks";
  if (hasConsistent && !hasMajoritiesWithRoom)
    return (
      "Writes of some keys fail in consistent buckets and tables, and so may their reads: too few of their " +
      "replicas have room on their disks"
    );
  if (up.length - new Set([...full, ...facts.outOfMemory]).size < quorum)
    return "Reads, overwrites and deletes are working, and new keys are refused: too few members have free memory";
  if (hasConsistent && !facts.hasMajoritiesForNewKeys)
    return "Some new keys are refused in consistent buckets and tables: too few of their replicas have free memory";
  return undefined;
}

function adviceOf({ replicas, quorum, up, down, full, outOfMemory, fewest, isLinkBehind }: VerdictFacts): string[] {
  const steps: string[] = [];
  if (fewest > 0 && fewest < quorum && up.length >= quorum)
    steps.push("A read of these keys may miss recent writes, and strict requests and lists of keys fail.");
  if (down.length === 1) {
    steps.push(`Start ${listed(down)} again, and it catches up automatically.`);
    steps.push(advice.whileDown(1));
  } else if (down.length > 1) {
    steps.push(`Start ${listed(down)} again, and they catch up automatically.`);
    steps.push(advice.whileDown(down.length));
  }
  if (full.length > 0) steps.push(`Make room on the ${full.length === 1 ? "disk" : "disks"} of ${listed(full)}.`);
  if (outOfMemory.length > 0) steps.push(`Give ${listed(outOfMemory)} more memory, or delete keys.`);
  if (up.length + down.length < replicas) steps.push(`Add members until there are ${replicas}.`);
  if (isLinkBehind) steps.push("While a link is behind, recent writes may be at one site only.");
  return steps;
}

function listed(names: readonly string[]): string {
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}
