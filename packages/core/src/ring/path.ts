/**
 * Finds the cheapest chain of moves from an overloaded to an underloaded member: augmenting paths whose steps cost 0 or
 * 1 (a 0-1 breadth-first search).
 */

/** One move: in `partition`, the member `giver` hands its replica (or its position as first owner) to `taker`. */
export interface ReplicaMove {
  readonly giver: number;
  readonly taker: number;
  readonly partition: number;
}

const UNREACHED = 0x7fff_ffff;

/**
 * One search for the cheapest chain of moves from a *source* (a member with load to give) to a *sink* (a member with
 * room for it). The graph is not stored: the search calls `offerSteps` for each member that it visits, which reports
 * the possible moves through `offer`.
 */
export class PathSearch {
  readonly #distance: Int32Array;
  readonly #reachedBy: (ReplicaMove | undefined)[];
  #now: number[] = [];
  #next: number[] = [];
  #depth = 0;
  /** The number of members to which the search has not yet found any chain of replica moves. */
  unreached: number;

  /**
   * The end of the cheapest chain of replica moves: a member with room for more load, which the search has reached at
   * the lowest possible cost. Once this is set, the search can stop.
   */
  #nearest: number | undefined;
  #isSink: (member: number) => boolean = () => false;

  /**
   * `members` is the number of members. `cheapestStep` is a lower bound for the cost of one move, which lets the search
   * stop early.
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
      // `#now` has the members that are reached at the current cost. A move of cost 0 appends to it while this loop
      // runs.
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

  /** Whether the search has found its cheapest path, so that there is no need to offer further steps. */
  get isDone(): boolean {
    return this.#nearest !== undefined;
  }

  /** Whether a step of `cost` would reach `taker` more cheaply than any so far. */
  wants(taker: number, cost: 0 | 1): boolean {
    return (this.#distance[taker] as number) > this.#depth + cost;
  }

  /**
   * Tells the search of a possible replica move from the member that it is visiting. The move is kept if it reaches its
   * receiving member more cheaply than any chain of moves found so far.
   */
  offer(step: ReplicaMove, cost: 0 | 1): void {
    // A path may use each partition only once. Each move was checked against the partition's current owners, so two
    // moves together might break its spread over zones.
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
