/** The order in which the other members serve as fallbacks for a partition's owners, other zones first (Dynamo §4.6). */
import type { Member } from "./members.js";
import { compareTexts } from "./membership-log.js";
import { hashText, stir } from "./table.js";

interface Candidate {
  readonly member: Member;
  /**
   * Orders the members of one zone as fallbacks of a partition, lowest score first. The score is a hash of the member's
   * name and the partition, divided by the member's weight, so that members come first roughly in proportion to their
   * weights.
   */
  readonly score: number;
}

/**
 * All members that are not `owners`, each once. Members of the least used zones come first, so that the first few
 * fallbacks are spread over zones. Within a zone a hash of name and partition decides, so that a failed member's load
 * is spread over many others. Leaving members come last.
 */
export function fallbacksOf(
  partition: number,
  owners: readonly string[],
  members: readonly Member[],
): readonly string[] {
  const zoneUses = new Map<string, number>();
  const candidates: Candidate[] = [];
  for (const member of members) {
    if (owners.includes(member.name)) zoneUses.set(member.zone, (zoneUses.get(member.zone) ?? 0) + 1);
    else candidates.push({ member, score: (stir(hashText(member.name, partition + 1)) + 1) / member.weight });
  }
  candidates.sort(byScore);
  const placed = candidates.map((candidate) => {
    const round = zoneUses.get(candidate.member.zone) ?? 0;
    zoneUses.set(candidate.member.zone, round + 1);
    return { ...candidate, round };
  });
  placed.sort((a, b) => leavingLast(a, b) || a.round - b.round || byScore(a, b));
  return placed.map(({ member }) => member.name);
}

function byScore(a: Candidate, b: Candidate): number {
  return leavingLast(a, b) || a.score - b.score || compareTexts(a.member.name, b.member.name);
}

function leavingLast(a: Candidate, b: Candidate): number {
  return Number(a.member.leaving) - Number(b.member.leaving);
}
