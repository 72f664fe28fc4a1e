/**
 * The memory budget that the batches of all links of a node share. A slow link holds its memory for a long time. So the
 * budget is divided into lanes by how long batches hold their memory, like a multilevel feedback queue. A batch then
 * never waits for the batches of much slower links (I1063).
 */

/** A request for memory from the budget that all links of a node share, for the states of one batch of keys. */
export interface Claim {
  readonly link: string;
  readonly bytes: number;
  /**
   * Called when the link may go ahead with its batch of keys, because `bytes` of the memory budget that all links of
   * the node share have been reserved for the batch's states.
   */
  readonly run: () => void;
  /**
   * Asks the link to free the memory that this request was granted. It is called when the link's batch has held that
   * memory for too long, and a batch of another link is waiting for it.
   */
  readonly evict: () => void;
}

interface Lane {
  readonly rule: (typeof LANES)[number];
  /**
   * A lane is one part of the memory budget that all links of a node share. These are the requests for memory that this
   * lane has granted, each with the time at which it was granted.
   */
  readonly claims: Map<Claim, number>;
  bytes: number;
  /**
   * The memory that all links share for their batches of keys is divided into lanes, each of a fixed size. A lane may
   * be overdrawn by one request, so that even a batch larger than the whole lane can be sent. This is that request, if
   * there is one. It is not counted in `bytes`.
   */
  beside: Claim | undefined;
  /**
   * True while a request for memory is waiting for space in this lane, a part of the links' memory budget. No later
   * request then gets memory that is freed in the lane, so that small requests cannot starve a large one.
   */
  isAwaited: boolean;
}

/**
 * What has been observed about how long one link's batches of keys hold the memory that they are granted. It decides
 * which lane, or part of the memory budget, the link's next batches may use.
 */
interface Habit {
  /**
   * The links' memory budget is divided into lanes, and each lane limits how long a batch of keys may hold its memory.
   * This has one size in bytes for each lane. A batch of this link with that size or more is expected to exceed the
   * lane's time limit, and so must use a lane with a longer one.
   */
  readonly limits: number[];
  /**
   * The throughput of the link's last batch of keys: its size, divided by how long it held its part of the memory that
   * all links share. Links with a higher throughput are served first in the part of that memory which is reserved for
   * quick batches. It is 0, the lowest priority, if the batch took longer than that part allows (`LANES[0].stayMs`).
   */
  bytesPerMs: number;
  /**
   * Each link may have one small request for memory that is granted at once, outside the budget that the links share.
   * This is the link's current one, if any, with the time at which it was granted.
   */
  small: { readonly claim: Claim; readonly sinceMs: number } | undefined;
}

const LANES = [
  { share: 0.25, stayMs: 1_500 },
  { share: 0.25, stayMs: 15_000 },
  { share: 0.5, stayMs: Infinity },
] as const;
/**
 * Each link may always have memory for one batch of up to this size, however much of the links' shared budget is in
 * use.
 */
const SMALL_BYTES = 16 * 1024;

export class Room {
  readonly #waiting = new Set<Claim>();
  readonly #lanes: Lane[] = LANES.map((rule) => ({
    rule,
    claims: new Map(),
    bytes: 0,
    beside: undefined,
    isAwaited: false,
  }));
  readonly #habits = new Map<string, Habit>();
  #isGranting = false;
  #isChanged = false;
  bytes = 0;

  constructor(
    readonly bytesMax: number,
    readonly clock: { monotonicMs(): number },
  ) {}

  /**
   * Requests memory for a link's batch, and calls `claim.run` when it is granted. First it passes a function to `keep`,
   * with which the caller later frees the memory, or cancels the request if it is still waiting.
   */
  take(claim: Claim, keep: (free: () => void) => void): void {
    this.#waiting.add(claim);
    keep(() => this.#free(claim));
    this.#place(claim, 0);
  }

  forget(link: string): void {
    this.#habits.delete(link);
  }

  /**
   * Must be called periodically. The memory budget is divided into lanes, each with a limit on how long a batch may
   * hold memory. A batch that has exceeded its lane's limit moves to a lane with a longer one. If none has space, and
   * another link is waiting for its lane, the batch is eventually evicted.
   */
  tend(): void {
    const nowMs = this.clock.monotonicMs();
    for (const [at, lane] of this.#lanes.entries())
      for (const [claim, sinceMs] of lane.claims) {
        if (nowMs - sinceMs <= lane.rule.stayMs) continue;
        this.#learn(claim, nowMs - sinceMs);
        const slower = this.#laneFor(claim, at + 1);
        const needsLane = (other: Claim): boolean => other.link !== claim.link && this.#firstLaneOf(other) === at;
        if (slower !== undefined) {
          leave(lane, claim);
          this.#enter(slower, claim, sinceMs);
          this.#grant();
        } else if (nowMs - sinceMs > 2 * lane.rule.stayMs && this.#waiting.values().some(needsLane)) claim.evict();
      }
  }

  #free(claim: Claim): void {
    const lane = this.#lanes.find(({ claims }) => claims.has(claim));
    const habit = this.#habits.get(claim.link);
    if (!this.#waiting.delete(claim)) this.bytes -= claim.bytes;
    if (habit?.small?.claim === claim) {
      this.#learn(claim, this.clock.monotonicMs() - habit.small.sinceMs);
      habit.small = undefined;
    } else if (lane !== undefined) this.#learn(claim, this.clock.monotonicMs() - leave(lane, claim));
    this.#grant();
  }

  #learn({ link, bytes }: Claim, heldMs: number): void {
    const habit = this.#habits.get(link);
    if (habit === undefined) return;
    habit.bytesPerMs = heldMs > LANES[0].stayMs ? 0 : bytes / (heldMs + 1);
    for (const [at, limit] of habit.limits.entries())
      habit.limits[at] = heldMs > (LANES[at]?.stayMs ?? 0) ? Math.min(limit, bytes / 2) : Math.max(limit, 2 * bytes);
  }

  #grant(): void {
    this.#isChanged = true;
    if (this.#isGranting) return;
    this.#isGranting = true;
    try {
      while (this.#isChanged) {
        this.#isChanged = false;
        // A link's batch of keys needs memory for its states, from a budget that all links share. Give the waiting
        // batches that memory where possible. The budget is divided into lanes, each with a fixed limit on how long a
        // batch may hold its memory (`LANES`).
        //
        // The first pass fills the lanes with long limits, in the order of arrival. The second also fills lane 0, which
        // has the shortest limit, and takes the links with the highest throughput first.
        for (const lane of this.#lanes) lane.isAwaited = false;
        for (const claim of this.#waiting) this.#place(claim, 1);
        const rate = ({ link }: Claim): number => this.#habitOf(link).bytesPerMs;
        for (const claim of [...this.#waiting].sort((a, b) => rate(b) - rate(a))) this.#place(claim, 0);
      }
    } finally {
      this.#isGranting = false;
    }
  }

  #place(claim: Claim, fromLane: number): void {
    const habit = this.#habitOf(claim.link);
    const sinceMs = this.clock.monotonicMs();
    const isSmall = habit.small === undefined && claim.bytes <= SMALL_BYTES;
    const first = this.#firstLaneOf(claim);
    const lane = isSmall ? undefined : this.#laneFor(claim, Math.max(fromLane, first));
    if (!isSmall && lane === undefined) {
      const own = this.#lanes[first] as Lane;
      own.isAwaited ||= first > 0 && claim.bytes <= own.rule.share * this.bytesMax;
      return;
    }
    if (!this.#waiting.delete(claim)) return;
    if (lane === undefined) habit.small = { claim, sinceMs };
    else this.#enter(lane, claim, sinceMs);
    this.bytes += claim.bytes;
    claim.run();
  }

  /**
   * Chooses the lane from which a link's batch of keys gets its memory, or undefined if the batch must wait. The lanes
   * are the parts of the links' memory budget. Each limits how long a batch may hold its memory, and they are sorted
   * from the shortest limit to the longest.
   *
   * The caller excludes the lanes before `fromLane`, for example because the batch is expected to be too slow for them.
   * Of the others that have room, this takes the last, so that the lanes with short limits stay free for quick batches
   * when slow ones fill the rest.
   *
   * A full lane can still accept one batch beyond its size (`beside`), but a link may use that exception in only one
   * lane at a time.
   */
  #laneFor(claim: Claim, fromLane: number): Lane | undefined {
    const isBeside = this.#lanes.some(({ beside }) => beside !== claim && beside?.link === claim.link);
    return this.#lanes.findLast(
      (lane, at) => at >= fromLane && (this.#fits(lane, claim) || (lane.beside === undefined && !isBeside)),
    );
  }

  #fits(lane: Lane, { bytes }: Claim): boolean {
    return !lane.isAwaited && lane.bytes + bytes <= lane.rule.share * this.bytesMax;
  }

  #enter(lane: Lane, claim: Claim, sinceMs: number): void {
    if (this.#fits(lane, claim)) lane.bytes += claim.bytes;
    else lane.beside = claim;
    lane.claims.set(claim, sinceMs);
  }

  #firstLaneOf({ link, bytes }: Claim): number {
    return this.#habitOf(link).limits.findIndex((limit) => bytes < limit);
  }

  #habitOf(link: string): Habit {
    const known = this.#habits.get(link);
    const habit = known ?? { limits: LANES.map(() => Infinity), bytesPerMs: 1, small: undefined };
    if (known === undefined) this.#habits.set(link, habit);
    return habit;
  }
}

/**
 * Removes a granted request for memory from its lane (a part of the memory budget), and returns the time at which it
 * was granted.
 */
function leave(lane: Lane, claim: Claim): number {
  const sinceMs = lane.claims.get(claim) as number;
  lane.claims.delete(claim);
  if (lane.beside === claim) lane.beside = undefined;
  else lane.bytes -= claim.bytes;
  return sinceMs;
}
