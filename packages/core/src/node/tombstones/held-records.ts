/**
 * Keeps the reaper from wasting work on tombstones that links to other sites *hold*, that is, keep from being removed.
 * A tombstone must stay until the other site has had it for the link's `keepDeletes` period, which is often days
 * (I661). A tombstone's index entry says when it was written, so most held ones are recognized without reading the
 * record. A subscription holds a tombstone too, until a worker has handled the delete.
 *
 * If a pass of the reaper finds many held records in a bucket, the next passes skip that bucket, for a time in
 * proportion to the wasted work. The bucket is then said to *rest*.
 */
import { BucketNames } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { idInDue } from "../../ordering/due-entries.js";
import type { Environment } from "../environment.js";
import type { Holder, Holds, Standing } from "./holds.js";
import type { Horizon } from "./link-holds.js";
import { reasons, type Waiting } from "./reap-report.js";

/**
 * For how many milliseconds the reaper skips a followed bucket for each of its tombstones that could not be removed yet.
 * That depends on the work that was wasted on the tombstone: only its index `entry` was looked at, or its record was
 * `read`.
 */
const REST_MS = { entry: 5, read: 100 };

/**
 * Tracks the work that the reaper has wasted in one bucket, on tombstones that must stay for its followers.
 * Looking again soon would find the same tombstones, so this also says for how long the reaper skips the bucket.
 */
interface Visit {
  readonly standing: Standing;
  /** Undefined if the bucket has no link. */
  readonly horizon: Horizon | undefined;
  /**
   * Whether one of the bucket's links to other sites replicates only the keys with some prefix. The field `horizon`
   * says up to which time tombstones may be removed, judging by the link that is furthest behind. If links have
   * prefixes, a key might not be replicated by that link at all, so the time is computed for each key instead.
   */
  readonly hasPrefixes: boolean;
  readonly atMs: number;
  restMs: number;
  isResting: boolean;
  oldest: Waiting | undefined;
}

export class HeldRecords {
  readonly #names: BucketNames;
  readonly #visits = new Map<string, Visit>();

  constructor(
    readonly environment: Environment,
    readonly holds: Holds,
  ) {
    this.#names = new BucketNames(environment.primitives);
  }

  get oldest(): Waiting[] {
    return [...this.#visits.values()].flatMap(({ oldest }) => oldest ?? []);
  }

  /**
   * Called when the reaper begins a *pass*, one scan of all tombstones. Decides which buckets it skips, because links
   * to other sites kept it from removing their tombstones in an earlier pass.
   *
   * Most passes cover only the partitions of which this node is the first owner. `isOverAll` is true for the occasional
   * full pass, which covers all its partitions. Only a full pass ends the skipping of a bucket. If an ordinary pass
   * could, it might find the same tombstones and have the bucket skipped again, so that no full pass ever reached the
   * bucket.
   */
  beginPass(isOverAll: boolean): void {
    const { clock, settings } = this.environment;
    for (const [bucket, visit] of this.#visits) {
      const { standing, atMs, restMs } = visit;
      const isOver = isOverAll && (standing.hasMoved() || clock.monotonicMs() >= atMs + restMs);
      visit.isResting = restMs > settings.reapIntervalMs && !isOver && !standing.hasChanged();
      if (!visit.isResting) this.#visits.delete(bucket);
    }
  }

  isResting(id: Uint8Array): boolean {
    return this.#visitOf(id)?.isResting === true;
  }

  /**
   * Whether a tombstone or an expired record must not be reaped yet because of a link to another site. This is judged
   * from its index entry alone, so that the record need not be read. `sinceMs` is when it was written, and `dueMs` when
   * it could be reaped without links.
   */
  isHeld(entry: Uint8Array, sinceMs: number, dueMs: number): boolean {
    if (this.holds.followers.isEmpty) return false;
    const id = idInDue(entry);
    const visit = this.#visitOf(id);
    if (visit === undefined || visit.isResting) return visit !== undefined;
    const horizon = visit.hasPrefixes ? this.holds.links.horizonOf(this.#names.of(id), id) : visit.horizon;
    if (horizon === undefined) return false;
    const { link, writtenMs, otherMs } = horizon;
    // A tombstone must stay until the other site has had it for the link's `keepDeletes` period. `writtenMs` is that
    // site's last reported time minus this period, so a record that was written later is too recent. That does not
    // apply to a timestamp in the future, which comes from a wrong clock and does not tell when the record was written.
    const isRecent = sinceMs > writtenMs && sinceMs <= this.environment.clock.wallMs() + limits.clockSkewMaxMs;
    return (
      (isRecent || dueMs > otherMs) && this.note({ id, sinceMs }, { kind: "link", name: link.terms.name }, "entry")
    );
  }

  /**
   * Records that a tombstone or an expired record cannot be reaped yet, because the follower `holder` still needs it.
   * This extends the time for which the reaper skips its bucket, and may make it the oldest record in the report to
   * operators. Returns false if the bucket has no follower.
   *
   * `holder` is undefined if it was another owner that objected to the removal. Each member tracks for itself which of
   * its records a follower has, so one owner may be ready before another.
   */
  note(record: Waiting["record"], holder: Holder | undefined, cost: keyof typeof REST_MS): boolean {
    const visit = this.#visitOf(record.id);
    if (visit === undefined) return false;
    this.charge(record.id, cost);
    const { kind, name } = holder ?? visit.standing.likely;
    if (record.sinceMs < (visit.oldest?.record.sinceMs ?? Infinity))
      visit.oldest = { record, why: reasons[kind](name) };
    return true;
  }

  /**
   * Call this when the reaper has worked on a key without removing it. If the key's bucket is linked to another site,
   * its tombstones may have to stay for days, and each scan would repeat that work. So the reaper skips such a bucket
   * for a time in proportion to the wasted work, and this method adds to that time.
   */
  charge(id: Uint8Array, cost: keyof typeof REST_MS): void {
    const visit = this.#visitOf(id);
    if (visit !== undefined) visit.restMs += REST_MS[cost];
  }

  #visitOf(id: Uint8Array): Visit | undefined {
    const bucket = this.#names.of(id);
    const standing = this.#visits.has(bucket) ? undefined : this.holds.standingOf(bucket);
    if (standing !== undefined) {
      this.#visits.set(bucket, {
        standing,
        horizon: this.holds.links.horizonOf(bucket),
        hasPrefixes: this.holds.followers.links.of(bucket).some(({ terms }) => terms.prefix !== ""),
        atMs: this.environment.clock.monotonicMs(),
        restMs: 0,
        isResting: false,
        oldest: undefined,
      });
    }
    return this.#visits.get(bucket);
  }
}
