/**
 * Takes expired values of eventually consistent buckets out of the sorted index (*unlists* them) once a reader has had
 * to skip them, so that the next reader need not (I564).
 *
 * The clock may have been wrong. So the index keeps a separate entry for each such record, sorted by expiry time, and
 * the records are listed again if the clock goes back.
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
 * The most bytes of expired records that are being rewritten at one time to take them out of the index. Any further
 * records are left for a later reader.
 */
const WRITING_BYTES_MAX = 4 * limits.pageBytesMax;
const WRITE_BYTES = 1_024;
const RELISTED_AT_ONCE = 64;
/** How long no record is taken out of the index, or put back, after the disk has refused a write. */
const PAUSE_MS = 10_000;

export class ExpiredValues {
  /**
   * An upper bound of the expiry times of all records that were taken out of the index. While the clock is past it,
   * none needs to be put back.
   */
  #latestMs = Infinity;
  /**
   * The callbacks of the readers that wait for the running `check` to read the sorted index. Undefined if no check is
   * running.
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
   * Checks that no record which was taken out of the index as expired may be alive again, as it would be after the
   * clock went back. `done` gets true if so. Otherwise it gets false, and a background task puts those records back.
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
   * Returns whether all values of the record have expired, and if so takes it out of the index. A node that knows no
   * other member's clock does not trust its own for that. It returns false, which leaves the decision to a read of the
   * key.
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
   * Called when a reader has skipped a record whose values have all expired. Flags the record as `unlisted`, which
   * removes its index entries, unless too many such writes are running.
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
   * Whether a record that expires at `expiryMs` may be taken out of the index now. That is not allowed while `check` is
   * reading the index, because that read might miss the record's new entry.
   */
  #mayUnlist(expiryMs: number): boolean {
    return expiryMs <= this.#earliestMs && this.#waiting === undefined && !this.#isRelisting && !this.#isPaused;
  }

  /**
   * Puts one batch of wrongly expired records back into the index. It then calls `check`, which finds the next batch.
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
        // The record is damaged, or has replaced a damaged one, so fix its entries directly. If the added entries turn
        // out to be stale, a reader removes them.
        storage.apply({ entries: { removed: [entry], added: itemEntries(key) } }, (error) => done(error === undefined));
        return undefined;
      };
      replica.modify(key, decide, (status) => done(status === "durable"));
    });
    if (!isStored) this.#pause();
  }
}
