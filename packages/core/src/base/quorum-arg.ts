/**
 * The R or W of a request: a number, or `one`, `quorum` or `all`, which are turned into numbers when the request runs
 * (docs/guide/quorums.md).
 */

export type QuorumArg = number | "one" | "quorum" | "all";

/** The largest R or W that is accepted as a number. No cluster keeps that many replicas of a key. */
export const QUORUM_NUMBER_MAX = 99;
const names: ReadonlySet<unknown> = new Set<QuorumArg>(["one", "quorum", "all"]);

/** Parses `1` to `99`, `one`, `quorum` or `all`; undefined for anything else. */
export function parseQuorumArg(text: string): QuorumArg | undefined {
  if (text === "one" || text === "quorum" || text === "all") return text;
  return /^[1-9][0-9]?$/.test(text) ? Number(text) : undefined;
}

/** What is wrong with an R or W, as text for people; undefined if it is valid. `n`: the cluster's N, if it is known here. */
export function quorumArgProblem(name: string, quorum: unknown, n?: number): string | undefined {
  const isRight =
    typeof quorum === "number"
      ? Number.isInteger(quorum) && quorum >= 1 && quorum <= (n ?? QUORUM_NUMBER_MAX)
      : names.has(quorum);
  if (isRight) return undefined;
  const given = typeof quorum === "string" ? JSON.stringify(quorum) : String(quorum);
  return `${name} is 1 to ${n ?? "n"}, "one", "quorum" or "all", not ${given}`;
}

/** Why a consistent bucket refuses this quorum, if it does. */
export function quorumProblem(name: "r" | "w", quorum: QuorumArg | undefined): string | undefined {
  if (quorum === undefined || quorum === "quorum") return undefined;
  return `a consistent bucket always uses a majority of the key's replicas, so ${name} cannot be ${quorum}`;
}
