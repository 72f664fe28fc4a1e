/**
 * A search for the cheapest way to shift load from an overloaded member to an underloaded one, while a new ring is
 * computed. In a *move*, one member hands its replica of a partition, or its place as first owner, to another. If no
 * single move will do, a chain may: a gives a replica to b, and b gives another to c.
 *
 * A move of a replica costs 1 if it adds a data transfer, and 0 if not, as when that replica has to be copied anyway.
 * So this is a 0-1 breadth-first search for an augmenting path.
 */

/** One move: in `partition`, the member `giver` hands its replica (or its position as first owner) to `taker`. */
export interface ReplicaMove {
  readonly giver: number;
  readonly taker: number;
  readonly partition: number;
}

const UNREACHED = 0x7fff_ffff;

/**
 * One search for the cheapest way to shift load from a *source* (a member with too much) to a *sink* (a member with
 * room). The result is a chain of moves, in each of which one member hands a replica, or its place as first owner, to
 * the next. A move costs 0 or 1, and the cost of a replica's move is the number of data transfers that it adds.
 *
 * The possible moves are not stored. The search calls `offerSteps` for each member that it visits, which reports that
 * member's moves through `offer`.
 */
export class PathSearch {
  readonly #distance: Int32Array;
  readonly #reachedBy: (ReplicaMove | undefined)[];
  #now: number[] = [];
  #next: number[] = [];
  #depth = 0;
  /**
   * This class searches for a chain of members that each hand a replica to the next, beginning at an overloaded member.
   * This is the number of members to which it has not found any such chain yet.
   */
  unreached: number;

  /**
   * This class searches for a chain of members that each hand a replica to the next, from an overloaded member to one
   * with room, with the fewest data transfers. This is the member at the end of that chain, once it is certain that no
   * chain needs fewer. The search can then stop.
   */
  #nearest: number | undefined;
  #isSink: (member: number) => boolean = () => false;

  /**
   * Prepares a search for the cheapest chain of moves, in each of which one member hands load to the next. `members` is
   * the number of members. `cheapestStep` is the lowest cost that a move can have: 0 if some need no data transfer, and
   * 1 if all cost the same. The search stops as soon as a move of that cost reaches a member with room for more load.
   */
  constructor(
    members: number,
    readonly cheapestStep: 0 | 1,
  ) {
    this.#distance = new Int32Array(members).fill(UNREACHED);
    this.#reachedBy = Array.from({ length: members }, () => undefined);
    this.unreached = members;
  }

  /**
   * The cheapest chain of replica moves from any of the members in `sources` to a member for which `isSink` is true, or
   * undefined if there is none. The chain has at most one move in each partition. `offerSteps` must report a member's
   * possible moves by calling {@link offer}.
   */
  find(
    sources: readonly number[],
    isSink: (member: number) => boolean,
    offerSteps: (giver: number) => void,
  ): readonly ReplicaMove[] | undefined {
    this.#isSink = isSink;
    for (const source of sources) this.#distance[source] = 0;
    this.unreached -= sources.length;
    this.#next = [...sources];
    for (this.#depth = 0; this.#next.length > 0; this.#depth++) {
      this.#now = this.#next;
      this.#next = [];
      // This is a breadth-first search from the overloaded members, in which handing a replica to another member costs
      // 1 if it adds a data transfer, and otherwise 0. `#now` has the members that are reached at the total cost
      // `#depth`, and `#next` those that cost one more. So a move of cost 0 appends to `#now` while this loop runs.
      for (let i = 0; i < this.#now.length; i++) {
        const member = this.#now[i] as number;
        if (this.#distance[member] !== this.#depth) continue;
        if (isSink(member)) return this.#pathTo(member);
        offerSteps(member);
        if (this.#nearest !== undefined) return this.#pathTo(this.#nearest);
      }
    }
    return undefined;
  }

  /**
   * Whether this search has found the chain of replica moves that relieves an overloaded member with the fewest data
   * transfers. If so, the caller need not report further possible moves to {@link offer}.
   */
  get isDone(): boolean {
    return this.#nearest !== undefined;
  }

  /**
   * This class searches for chains of members that each hand a replica to the next, with few data transfers. This tells
   * whether handing one from the member that is being visited to the member `taker`, which adds `cost` transfers, would
   * give a chain to `taker` with fewer transfers than any found so far.
   */
  wants(taker: number, cost: 0 | 1): boolean {
    return (this.#distance[taker] as number) > this.#depth + cost;
  }

  /**
   * Reports that the member being visited could hand a replica to another member (`step`), which would add `cost` data
   * transfers. This class searches for the chain of such moves that relieves an overloaded member with the fewest
   * transfers. It keeps the move if that reaches the receiving member with fewer than any chain found so far.
   */
  offer(step: ReplicaMove, cost: 0 | 1): void {
    // The search builds chains of moves, in each of which one member hands its replica of a partition to the next. A
    // chain may have only one move in each partition. Each move was checked against the partition's current owners, so
    // two together might put too many of its replicas into one zone.
    if (!this.wants(step.taker, cost) || this.#uses(step.giver, step.partition)) return;
    if (this.#distance[step.taker] === UNREACHED) this.unreached--;
    this.#distance[step.taker] = this.#depth + cost;
    this.#reachedBy[step.taker] = step;
    if (cost === this.cheapestStep && this.#isSink(step.taker)) this.#nearest = step.taker;
    (cost === 0 ? this.#now : this.#next).push(step.taker);
  }

  #uses(member: number, partition: number): boolean {
    let step = this.#reachedBy[member];
    while (step !== undefined && step.partition !== partition) step = this.#reachedBy[step.giver];
    return step !== undefined;
  }

  #pathTo(member: number): readonly ReplicaMove[] {
    const path: ReplicaMove[] = [];
    for (let step = this.#reachedBy[member]; step !== undefined; step = this.#reachedBy[step.giver]) path.push(step);
    return path.reverse();
  }
}

/** The member with the highest score, the first among equals. Undefined when all scores are -Infinity. */
export function highest(members: number, score: (member: number) => number): number | undefined {
  let best: number | undefined;
  let bestScore = -Infinity;
  for (let member = 0; member < members; member++) {
    const own = score(member);
    if (own > bestScore) {
      best = member;
      bestScore = own;
    }
  }
  return best;
}
