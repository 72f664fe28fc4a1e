/**
 * Keeps the reaper from wasting work on tombstones that links to other sites *hold*: they must stay, often for days,
 * until the other site has had them long enough (I661). Most of them are recognized by the times in their index
 * entries, without reading the record.
 *
 * If a pass of the reaper finds many held records in a bucket, the next passes skip that bucket, for a time in
 * proportion to the wasted work. The bucket is then said to *rest*.
 */
import { BucketNames } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { SiteLink } from "../../links/link.js";
import type { Environment } from "../environment.js";
import type { Horizon, LinkHolds } from "./link-holds.js";
import { reasons, type Waiting } from "./reap-report.js";

/**
 * For how many milliseconds the reaper skips a linked bucket for each of its tombstones that could not be removed yet.
 * That depends on the work that was wasted on the tombstone: only its index `entry` was looked at, or its record was
 * `read`.
 */
const REST_MS = { entry: 5, read: 100 };

/**
 * What one pass of the reaper has found in a linked bucket, and for how long later passes should therefore skip that
 * bucket.
 */
interface Visit {
  readonly links: readonly SiteLink[];
  readonly horizon: Horizon;
  /**
   * Whether one of the bucket's links to other sites is limited to a key prefix. `horizon`, the time up to which
   * tombstones may be removed, is that of the link that is furthest behind. With prefixes, that link may not replicate
   * a given key, so the time must be computed for each key.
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
    readonly holds: LinkHolds,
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
   * one that covers all its partitions. Only such a pass ends the skipping of a bucket, or the bucket might be skipped
   * in every one of them.
   */
  beginPass(isOverAll: boolean): void {
    const { clock, settings } = this.environment;
    for (const [bucket, visit] of this.#visits) {
      const { links, horizon, atMs, restMs } = visit;
      const hasMoved = (this.holds.horizonOf(bucket)?.writtenMs ?? 0) >= horizon.writtenMs + horizon.stepMs;
      const isOver = isOverAll && (hasMoved || clock.monotonicMs() >= atMs + restMs);
      visit.isResting = restMs > settings.reapIntervalMs && !isOver && links === this.holds.links.of(bucket);
      if (!visit.isResting) this.#visits.delete(bucket);
    }
  }

  isResting(id: Uint8Array): boolean {
    return this.#visitOf(id)?.isResting === true;
  }

  /**
   * Whether a link to another site still holds this dead record, judged from its index entry alone, so that the record
   * need not be read. `sinceMs` is when it was written, and `dueMs` when it could otherwise be reaped.
   */
  isHeld(id: Uint8Array, sinceMs: number, dueMs: number): boolean {
    const visit = this.#visitOf(id);
    if (visit === undefined || visit.isResting) return visit !== undefined;
    const horizon = visit.hasPrefixes ? this.holds.horizonOf(this.#names.of(id), id) : visit.horizon;
    if (horizon === undefined) return false;
    const { link, writtenMs, otherMs } = horizon;
    // The link still needs a record that was written after `writtenMs`, because the other site has not had it for long
    // enough. That does not apply to a timestamp in the future, which comes from a wrong clock and does not tell when
    // the record was written.
    const isRecent = sinceMs > writtenMs && sinceMs <= this.environment.clock.wallMs() + limits.clockSkewMaxMs;
    return (isRecent || dueMs > otherMs) && this.note({ id, sinceMs }, link, "entry");
  }

  /**
   * Records that a dead record cannot be reaped yet because `link` holds it. This extends the time for which its bucket
   * is skipped, and may make it the oldest record in the report to operators. Returns false if the bucket is not
   * linked.
   *
   * `link` is undefined if another owner has objected to the removal. That can happen because a link releases the
   * records of each member separately.
   */
  note(record: Waiting["record"], link: SiteLink | undefined, cost: keyof typeof REST_MS): boolean {
    const visit = this.#visitOf(record.id);
    if (visit === undefined) return false;
    this.charge(record.id, cost);
    if (record.sinceMs < (visit.oldest?.record.sinceMs ?? Infinity))
      visit.oldest = { record, why: reasons.link((link ?? visit.horizon.link).terms.name) };
    return true;
  }

  /**
   * Extends the time for which the reaper will skip the key's bucket, if it is linked, because work on this key has
   * removed nothing.
   */
  charge(id: Uint8Array, cost: keyof typeof REST_MS): void {
    const visit = this.#visitOf(id);
    if (visit !== undefined) visit.restMs += REST_MS[cost];
  }

  #visitOf(id: Uint8Array): Visit | undefined {
    const bucket = this.#names.of(id);
    const horizon = this.#visits.has(bucket) ? undefined : this.holds.horizonOf(bucket);
    if (horizon !== undefined) {
      const links = this.holds.links.of(bucket);
      const atMs = this.environment.clock.monotonicMs();
      const hasPrefixes = links.some(({ terms }) => terms.prefix !== "");
      this.#visits.set(bucket, { links, horizon, hasPrefixes, atMs, restMs: 0, isResting: false, oldest: undefined });
    }
    return this.#visits.get(bucket);
  }
}
