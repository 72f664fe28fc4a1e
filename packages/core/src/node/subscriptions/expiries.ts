/**
 * No write announces that a value of an eventually consistent key has expired. So in a bucket with subscriptions, each
 * member then moves the key to the end of its change feed (I1788).
 */
import { idOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { all, IDLE, Signal, wait, type Task } from "../../base/task.js";
import { cutInLane, dueEntry, dueIn, idInDue, lanes } from "../../ordering/due-entries.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Placements } from "../membership/placement/placements.js";
import type { SubscriptionFacts } from "../membership/subscription-facts.js";
import type { OwnOrder } from "../order/own-order.js";
import { Pacing } from "../replica/pacing.js";
import type { Replica } from "../replica/replica.js";
import type { SubscriptionProgress } from "../tombstones/subscription-progress.js";
import { CLOCK_WENT_BACK } from "./passes.js";

export interface ExpiriesOptions {
  readonly environment: Environment;
  readonly buckets: Buckets;
  readonly placements: Placements;
  readonly order: OwnOrder;
  readonly replica: Replica;
  readonly subscriptionFacts: SubscriptionFacts;
  readonly progress: SubscriptionProgress;
}

const LOOK_MS = 500;
const PACE = { records: 256, bytes: Infinity };

export class FeedExpiries {
  readonly #pacing: Pacing;

  constructor(readonly options: ExpiriesOptions) {
    this.#pacing = new Pacing(options.environment.clock, PACE);
  }

  *run(canServe: () => boolean): Task {
    const { subscriptionFacts } = this.options;
    const changed = new Signal();
    subscriptionFacts.listeners.add(() => changed.wake());
    for (;;) {
      yield* changed.until(IDLE, () => !subscriptionFacts.isEmpty);
      yield* this.#pacing.rest(LOOK_MS, IDLE);
      for (const bucket of new Set(subscriptionFacts.live().map((each) => each.bucket)))
        if (canServe()) yield* this.#announce(bucket);
    }
  }

  *#announce(bucket: string): Task {
    const { environment, subscriptionFacts, progress } = this.options;
    const nowMs = Math.floor(environment.clock.wallMs());
    const subscriptions = subscriptionFacts.of(bucket);
    for (const each of subscriptions) {
      if (progress.of(each).expiredMs > Math.max(each.sinceMs, nowMs + limits.clockSkewMaxMs))
        subscriptionFacts.reportLoss(each, CLOCK_WENT_BACK);
    }
    const afterMs = Math.min(nowMs, ...subscriptions.map((each) => progress.of(each).expiredMs));
    let lastMs = 0;
    for (const lane of [lanes.soon, lanes.late, lanes.kept]) {
      const laneMs = yield* this.#renumber(bucket, lane, afterMs, nowMs);
      if (laneMs === undefined) return;
      lastMs = Math.max(lastMs, laneMs);
    }
    for (const each of subscriptions) {
      const current = subscriptionFacts.inPass(each);
      if (current !== undefined && lastMs > progress.of(current).expiredMs)
        progress.saveSoon(current, { expiredMs: lastMs });
    }
    if (subscriptionFacts.of(bucket).length > 0) progress.announcedMs.set(bucket, nowMs);
  }

  /**
   * Renumbers the keys whose values in this lane expire after `afterMs` and up to `untilMs`. Returns the last of those
   * times, 0 if there is none, or undefined if this member could not read its index or write a record.
   */
  *#renumber(bucket: string, lane: number, afterMs: number, untilMs: number): Task<number | undefined> {
    const { environment, buckets, placements, order, replica } = this.options;
    const id = idOf(environment.primitives, bucket, "", buckets.kindOf(bucket));
    const inLane = dueEntry({ id, partition: 0, hash: 0n }, { lane, atMs: 0, traits: 0, sinceMs: 0 });
    const whole = { from: cutInLane(inLane, afterMs + 1), to: cutInLane(inLane, untilMs + 1), reverse: false };
    const walk = this.#pacing.inOrder(whole, (span, limit, done) => order.read(order.base, span, limit, done));
    let lastMs = 0;
    for (let step; (step = yield* walk.next());) {
      const keys = step.entries.map((entry) => placements.keyOf(idInDue(entry)));
      lastMs = Math.max(lastMs, ...step.entries.map((entry) => dueIn(entry).atMs));
      const kept = yield* all(keys.map((key) => wait<boolean>((done) => replica.renumber(key, "expiry", done))));
      if (kept.includes(false)) return undefined;
    }
    return walk.isRead ? lastMs : undefined;
  }
}
