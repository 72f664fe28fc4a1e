/** Decides from the owners' reports whether a read can be answered without the proposer. */
import { compareBallots, type Ballot } from "./ballot.js";
import { isMajority, type Electorate } from "./majorities.js";

/**
 * What one owner has of a key.
 * - `vote`: it has accepted the state under its promise, and that is on its disk.
 * - `copy`: it got the state by repair, or has not flushed its vote yet. A copy proves nothing: a later term may have
 *   passed the state over already (figure 8 of the Raft paper).
 * - `nothing`: it has no record, and has lost none.
 * - `silent`: it cannot tell, or did not answer.
 */
export type Report =
  | { readonly kind: "vote" | "copy"; readonly ballot: Ballot }
  | { readonly kind: "nothing" | "silent" };

/**
 * - `chosen`: this state is chosen, and no later one was when the read began.
 * - `absent`: no state was chosen when the read began.
 * - `open`: further reports may decide.
 * - `unclear`: they cannot. The proposer must have the highest state chosen, and answer with that.
 */
export type ReadVerdict =
  | { readonly kind: "chosen"; readonly ballot: Ballot }
  | { readonly kind: "absent" | "open" | "unclear" };

/** `reports` are by member, and were all made in the electorate's epoch. */
export function judgeRead({ epoch, readers, writers }: Electorate, reports: ReadonlyMap<string, Report>): ReadVerdict {
  const missing: string[] = [];
  for (const set of writers) for (const member of set) if (!reports.has(member)) missing.push(member);
  let isOpen = isMajority(writers, missing);
  for (const report of reports.values()) {
    // Votes of an earlier epoch were counted among other owners.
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
