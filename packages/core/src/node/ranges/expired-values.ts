/**
 * Takes expired values of eventually consistent buckets out of the sorted index (*unlists* them) once a scan or a query
 * has had to skip them, so that the next one need not (I564).
 *
 * A value may only seem expired because this node's clock is ahead. So the index keeps a separate entry for each
 * unlisted record, sorted by expiry time, and those records are put back if the clock goes back.
 */
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { all, sleep, wait, type Task } from "../../base/task.js";
import { isRegisterBody } from "../../consensus/register.js";
import type { Storage } from "../../ports/storage.js";
import { itemEntries } from "../../ordering/item-entries.js";
import { restOf, spanUnder } from "../../ordering/span.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import { EXPIRED, expiredAt, lastExpiryMs } from "../order/listing-entries.js";
import type { OwnOrder } from "../order/own-order.js";
import { recordOf, type Decided, type Held } from "../replica/held.js";
import type { StateSummary } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";

export interface ExpiredValuesParts {
  readonly environment: Environment;
  readonly storage: Pick<Storage, "apply">;
  readonly membership: Pick<Membership, "clockDoubt">;
  readonly placements: Pick<Placements, "keyOf">;
  readonly replica: Pick<Replica, "modify">;
  readonly states: States;
  readonly order: Pick<OwnOrder, "base" | "read">;
}

/**
 * Taking an expired record out of the sorted index means writing the record again, with a flag. This limits the total
 * size of such writes in progress. Any further expired records stay in the index until another query finds them.
 */
const WRITING_BYTES_MAX = 4 * limits.pageBytesMax;
const WRITE_BYTES = 1_024;
const RELISTED_AT_ONCE = 64;
/**
 * Expired records are taken out of the sorted index so that queries need not skip them, and are put back if the clock
 * turns out to have been ahead. Both need a write. After the disk has refused one, neither is tried for this long.
 */
const PAUSE_MS = 10_000;

export class ExpiredValues {
  /**
   * An upper bound of the expiry times of all records that were taken out of the sorted index because they had expired.
   * While the clock is past this time, they are all still expired, and none needs to be put back.
   */
  #latestMs = Infinity;
  /**
   * The callbacks of the queries that wait for the running {@link check}, or undefined if none is running.
   *
   * A record that has expired loses the index entries by which queries find it, but is alive again if the clock goes
   * back. The check looks for such records. It finds them in a separate space of the sorted index, which lists them by
   * expiry time, and which queries do not read.
   */
  #waiting: ((isListed: boolean) => void)[] | undefined;
  #isRelisting = false;
  #writingBytes = 0;
  #pausedUntilMs = 0;

  constructor(
    readonly parts: ExpiredValuesParts,
    private readonly scope: Scope,
  ) {}

  /**
   * Checks whether the sorted index still lists every live record. It may not: records are taken out of it when they
   * have expired, and are alive again if the clock then goes back. `done` gets true if no live record is missing from
   * the index. Otherwise it gets false, and a background task puts the missing records back.
   */
  check(done: (isListed: boolean) => void): void {
    const { order } = this.parts;
    const nowMs = this.#earliestMs;
    if (nowMs >= this.#latestMs || this.#isRelisting) return done(nowMs >= this.#latestMs);
    if (this.#waiting !== undefined) return void this.#waiting.push(done);
    const waiting = (this.#waiting = [done]);
    const from = expiredAt(nowMs + 1);
    order.read(order.base, restOf(spanUnder(EXPIRED), from), RELISTED_AT_ONCE, (entries) => {
      this.#waiting = undefined;
      if (entries?.length === 0) this.#latestMs = nowMs;
      else if (entries !== undefined && !this.#isPaused) this.scope.start(this.#relistAll(entries, from.length));
      for (const each of waiting) each(entries?.length === 0);
    });
  }

  /**
   * Returns whether all values of the record have expired, and if so has the record taken out of the sorted index. A
   * node that has not been able to compare its clock with another member's does not trust it for that. It then returns
   * false, so that the coordinator finds out by reading the key.
   */
  unlistIfExpired(key: KeyId, body: Uint8Array): boolean {
    const { membership, states } = this.parts;
    if (isRegisterBody(body) || membership.clockDoubt?.isAlone === true) return false;
    const outline = states.outline(body);
    if (lastExpiryMs(outline) > this.#earliestMs) return false;
    this.met(key, outline, body.length);
    return true;
  }

  /**
   * Called when a scan or a query has skipped a record whose values have all expired. Writes the record again with the
   * flag `unlisted`, which removes its entries from the sorted index, so that later queries need not skip it. It does
   * nothing if too many such writes are running.
   */
  met(key: KeyId, outline: StateSummary, bytes: number): void {
    const { replica, states } = this.parts;
    if (!this.#mayUnlist(lastExpiryMs(outline)) || this.#writingBytes > WRITING_BYTES_MAX) return;
    this.#writingBytes += bytes + WRITE_BYTES;
    const end = (isRefused: boolean): undefined => {
      this.#writingBytes -= bytes + WRITE_BYTES;
      if (isRefused) this.#pause();
    };
    const decide = (held: Held): Decided => {
      if (held.kind !== "state") return end(false);
      const expiryMs = lastExpiryMs(states.outline(held.record.body));
      if (!this.#mayUnlist(expiryMs)) return end(false);
      this.#latestMs = Math.max(this.#latestMs, expiryMs);
      return { ...held.record, unlisted: true };
    };
    replica.modify(key, decide, (status) => end(status !== "durable"));
  }

  get #earliestMs(): number {
    const { environment, membership } = this.parts;
    return Math.min(environment.clock.wallMs(), membership.clockDoubt?.earliestMs ?? Infinity);
  }

  get #isPaused(): boolean {
    return this.scope.isStopped || this.parts.environment.clock.monotonicMs() < this.#pausedUntilMs;
  }

  #pause(): void {
    this.#pausedUntilMs = this.parts.environment.clock.monotonicMs() + PAUSE_MS;
    this.scope.noteFailure("the disk has refused a write");
  }

  /**
   * Whether a record that expires at `expiryMs` may be taken out of the sorted index now. It must have expired even by
   * the slowest member's clock.
   *
   * No record is taken out while {@link check} is running, which looks for records that were taken out earlier but are
   * alive again because the clock has gone back. That check has already begun to read its list of such records, and
   * might miss one that is added now.
   */
  #mayUnlist(expiryMs: number): boolean {
    return expiryMs <= this.#earliestMs && this.#waiting === undefined && !this.#isRelisting && !this.#isPaused;
  }

  /**
   * Puts one batch of records back into the sorted index, which were taken out as expired while the clock was ahead. It
   * then calls {@link check}, which finds the next batch.
   */
  *#relistAll(entries: readonly Uint8Array[], idStart: number): Task {
    const { environment, placements } = this.parts;
    this.#isRelisting = true;
    yield* all(entries.map((entry) => this.#relist(placements.keyOf(entry.slice(idStart)), entry)));
    this.#isRelisting = false;
    yield* sleep(environment.clock, 0, "the next step of its scan");
    if (!this.#isPaused) this.check(() => {});
  }

  *#relist(key: KeyId, entry: Uint8Array): Task {
    const { storage, replica } = this.parts;
    const isStored = yield* wait<boolean>((done) => {
      const decide = (held: Held): Decided => {
        const record = recordOf(held);
        if (record?.unlisted === true) return { ...record, unlisted: false };
        // This record was taken out of the sorted index as expired, but is alive again because the clock has gone back.
        // Normally it is put back by rewriting it without its flag `unlisted`. But the flagged record is no longer
        // there to rewrite: it is damaged, or was replaced after damage. So change the index entries directly, to make
        // queries find the key again. If the added entries turn out to be stale, the next query that finds them removes
        // them.
        storage.apply({ entries: { removed: [entry], added: itemEntries(key) } }, (error) => done(error === undefined));
        return undefined;
      };
      replica.modify(key, decide, (status) => done(status === "durable"));
    });
    if (!isStored) this.#pause();
  }
}
