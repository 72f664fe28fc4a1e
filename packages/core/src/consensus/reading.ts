/**
 * Decides from the replicas' reports whether a read of a register can return a result directly, without going through
 * the proposer.
 */
import { compareBallots, type Ballot } from "./ballot.js";
import { isMajority, type Electorate } from "./majorities.js";

/**
 * What one replica reports about its state of a register, for a read.
 * - `vote`: the replica has accepted the state with this ballot from a proposer, and has written it to disk.
 * - `copy`: the replica got the state by repair, or has not fsynced its vote yet. A copy does not count toward a
 *   majority. Repair can spread a state that no majority has accepted, and a later proposer may already have gone on
 *   from a different one (figure 8 of the Raft paper).
 * - `nothing`: the replica has no record of the key, and has lost none.
 * - `silent`: the replica cannot tell, or did not respond.
 */
export type Report =
  | { readonly kind: "vote" | "copy"; readonly ballot: Ballot }
  | { readonly kind: "nothing" | "silent" };

/**
 * What the replicas' reports so far say about a read:
 * - `chosen`: a majority has accepted the state with this ballot, and had accepted no later one when the read began.
 * - `absent`: no state had been accepted by a majority when the read began.
 * - `open`: the outstanding reports may still decide.
 * - `unclear`: the reports cannot decide. The read must go to the proposer, which gets the highest state accepted and
 *   returns it.
 */
export type ReadVerdict =
  | { readonly kind: "chosen"; readonly ballot: Ballot }
  | { readonly kind: "absent" | "open" | "unclear" };

/**
 * Decides whether the replicas' reports so far are enough to respond to a read. `reports` is keyed by node name, and
 * all must have been made in the electorate's `epoch`.
 */
export function judgeRead({ epoch, readers, writers }: Electorate, reports: ReadonlyMap<string, Report>): ReadVerdict {
  const missing: string[] = [];
  for (const set of writers) for (const member of set) if (!reports.has(member)) missing.push(member);
  let isOpen = isMajority(writers, missing);
  for (const report of reports.values()) {
    // Ignore votes from an earlier epoch. The partition had different replicas then, so a majority of the present ones
    // proves nothing.
    if (report.kind !== "vote" || report.ballot.epoch !== epoch) continue;
    const { ballot } = report;
    const voters = membersWith(reports, (each) => each.kind === "vote" && compareBallots(each.ballot, ballot) === 0);
    if (isMajority(writers, voters)) return { kind: "chosen", ballot };
    isOpen ||= isMajority(writers, voters.concat(missing));
  }
  const empty = membersWith(reports, ({ kind }) => kind === "nothing");
  if (isMajority([readers], empty)) return { kind: "absent" };
  return { kind: isOpen || isMajority([readers], empty.concat(missing)) ? "open" : "unclear" };
}

function membersWith(reports: ReadonlyMap<string, Report>, matches: (report: Report) => boolean): string[] {
  const members: string[] = [];
  for (const [member, report] of reports) if (matches(report)) members.push(member);
  return members;
}
