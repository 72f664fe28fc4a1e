/**
 * Spares the reaper the dead records that links hold, often for days (I661). Most are told by their entries, and not read.
 * A bucket in which a pass has found many *rests*: the next passes skip it, for a time in proportion to the wasted work.
 */
import { BucketNames } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { SiteLink } from "../../links/link.js";
import type { Environment } from "../environment.js";
import type { Horizon, LinkHolds } from "./link-holds.js";
import { reasons, type Waiting } from "./reap-report.js";

/** The rest that a held record earns, by what it has cost. */
const REST_MS = { entry: 5, read: 100 };

/** What one pass has found in a linked bucket. */
interface Visit {
  readonly links: readonly SiteLink[];
  readonly horizon: Horizon;
  /** Then the horizon of a key may be later than that of the bucket. */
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

  /** A rest ends only before a pass over all partitions, or the bucket could miss each of those. */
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

  /** Whether the times of a record's entry show that it need not be read yet. */
  isHeld(id: Uint8Array, sinceMs: number, dueMs: number): boolean {
    const visit = this.#visitOf(id);
    if (visit === undefined || visit.isResting) return visit !== undefined;
    const horizon = visit.hasPrefixes ? this.holds.horizonOf(this.#names.of(id), id) : visit.horizon;
    if (horizon === undefined) return false;
    const { link, writtenMs, otherMs } = horizon;
    // A stamp from a clock that was far ahead does not tell when the record was written.
    const isRecent = sinceMs > writtenMs && sinceMs <= this.environment.clock.wallMs() + limits.clockSkewMaxMs;
    return (isRecent || dueMs > otherMs) && this.note({ id, sinceMs }, link, "entry");
  }

  /** Without `link`, another owner has not agreed: each member's feed is released by itself. False if the bucket is not linked. */
  note(record: Waiting["record"], link: SiteLink | undefined, cost: keyof typeof REST_MS): boolean {
    const visit = this.#visitOf(record.id);
    if (visit === undefined) return false;
    this.charge(record.id, cost);
    if (record.sinceMs < (visit.oldest?.record.sinceMs ?? Infinity))
      visit.oldest = { record, why: reasons.link((link ?? visit.horizon.link).terms.name) };
    return true;
  }

  /** Counts work that has removed nothing. */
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
