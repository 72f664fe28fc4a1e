/** Which replicas vote on a partition's registers, and when enough of them have agreed. */

/**
 * The replicas that vote on a partition's registers: all that its assignment names. That includes nodes which were
 * since removed from the cluster. Without them a majority would be smaller, and might not overlap with an earlier
 * majority.
 */
export interface Electorate {
  readonly epoch: number;
  /**
   * A proposer needs a majority of these replicas to win a term, and to read a key's state before its first proposal.
   */
  readonly readers: readonly string[];
  /**
   * A proposed state is chosen (committed) when a majority of each of these sets has voted for it. There are two sets,
   * the old and the new replicas, while the partition is being moved.
   */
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

/**
 * Returns the replicas that are permanently lost, if they are a majority, and otherwise undefined. A lost majority may
 * have been the only ones to store an acknowledged write (I363, I485).
 */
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
 * The state of a vote among replicas:
 * - `open`: the missing responses can still decide it either way.
 * - `won`: a majority of each set of replicas has agreed.
 * - `lost`: in some set, too few replicas are left for a majority to agree.
 */
export type PollState = "open" | "won" | "lost";

/**
 * Counts the replicas' responses to one consensus request: a prepare, a read of a key's state, or an accept. Only a
 * replica's first response counts.
 */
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

  /**
   * How many agreeing responses are needed and were received, in the set of replicas that is furthest from its
   * majority.
   */
  get count(): { readonly needed: number; readonly received: number } {
    return this.sets
      .map((set) => ({ needed: majorityOf(set), received: countIn(set, this.agreed) }))
      .reduce((a, b) => (b.needed - b.received > a.needed - a.received ? b : a));
  }
}
