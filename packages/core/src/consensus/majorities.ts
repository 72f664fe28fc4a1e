/** Who decides about a partition's registers, and when enough of them have agreed. */

/**
 * The owners that an assignment names, also those that were removed from the cluster: without them a majority would be
 * smaller, and need not overlap with an earlier one.
 */
export interface Electorate {
  readonly epoch: number;
  /** A promise and a read round need a majority of these. */
  readonly readers: readonly string[];
  /** A state is chosen when a majority of each set has voted for it. There are two while the partition changes owners. */
  readonly writers: readonly (readonly string[])[];
}

export function majorityOf(set: readonly string[]): number {
  return (set.length >> 1) + 1;
}

/** Whether `members` contains a majority of each set. */
export function isMajority(sets: readonly (readonly string[])[], members: readonly string[]): boolean {
  for (const set of sets) if (countIn(set, members) < majorityOf(set)) return false;
  return true;
}

/** The owners that are gone for good, if they are a majority: they alone may have voted for a write (I363, I485). */
export function lostMajority(owners: readonly string[], isGone: (owner: string) => boolean): string[] | undefined {
  const lost = owners.filter(isGone);
  return lost.length >= majorityOf(owners) ? lost : undefined;
}

function countIn(set: readonly string[], members: readonly string[]): number {
  let count = 0;
  for (const name of set) if (members.includes(name)) count++;
  return count;
}

/**
 * - `open`: the answers that are missing can still decide either way.
 * - `won`: a majority of each set has agreed.
 * - `lost`: in some set, too few are left to agree.
 */
export type PollState = "open" | "won" | "lost";

/** Counts the answers to one prepare, read round or accept. Only a member's first answer counts. */
export class Poll {
  readonly agreed: string[] = [];
  readonly refused: string[] = [];

  constructor(readonly sets: readonly (readonly string[])[]) {}

  answer(member: string, agrees: boolean): PollState {
    const isFirst = !this.agreed.includes(member) && !this.refused.includes(member);
    if (isFirst) (agrees ? this.agreed : this.refused).push(member);
    return this.state;
  }

  get state(): PollState {
    if (isMajority(this.sets, this.agreed)) return "won";
    for (const set of this.sets) if (set.length - countIn(set, this.refused) < majorityOf(set)) return "lost";
    return "open";
  }

  /** The numbers of the set that is furthest from its majority. */
  get count(): { readonly needed: number; readonly received: number } {
    return this.sets
      .map((set) => ({ needed: majorityOf(set), received: countIn(set, this.agreed) }))
      .reduce((a, b) => (b.needed - b.received > a.needed - a.received ? b : a));
  }
}
