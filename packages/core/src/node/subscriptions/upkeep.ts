/**
 * Looks after the subscriptions on every member. It ends one that no worker runs, so that its tombstones cannot fill a
 * disk, and warns before that (I1791).
 */
import { durationText } from "../../base/duration-text.js";
import { IDLE, Signal, sleep, wait, type Task } from "../../base/task.js";
import { majority } from "../../quorum/needed.js";
import { allNames, reachable, type Members } from "../admin/ask-members.js";
import { fullNameOf, type Subscription, type SubscriptionFacts } from "../membership/subscription-facts.js";
import { lossOf, type PassParts } from "./passes.js";
import { isStatusOf, type SubscriptionStatus } from "./status.js";

export interface UpkeepOptions extends Members, PassParts {
  readonly subscriptionFacts: SubscriptionFacts;
  readonly status: SubscriptionStatus;
}

const LOOK_MS = 1_000;
/** The backlogs are counted for the metrics at every so many looks. */
const COUNT_EVERY = 10;

export class SubscriptionUpkeep {
  readonly #warned = new Set<string>();

  constructor(readonly options: UpkeepOptions) {}

  *run(canServe: () => boolean): Task {
    const { environment, subscriptionFacts, status } = this.options;
    const changed = new Signal();
    subscriptionFacts.listeners.add(() => changed.wake());
    for (let looks = 0; ; looks++) {
      yield* changed.until(IDLE, () => !subscriptionFacts.isEmpty);
      yield* sleep(environment.clock, LOOK_MS, IDLE);
      const live = canServe() ? subscriptionFacts.live() : [];
      if (looks % COUNT_EVERY === 0) status.backlogs.recount(live, "unasked");
      for (const subscription of live) {
        // The members forget a bucket's deletion after a while, and a worker may come only later.
        const loss = lossOf(this.options, subscription);
        if (loss !== undefined) subscriptionFacts.reportLoss(subscription, loss);
        yield* this.#endIfAbandoned(subscription);
      }
    }
  }

  *#endIfAbandoned(subscription: Subscription): Task {
    const { environment, subscriptionFacts, status } = this.options;
    const { bucket, name, created, keepMs } = subscription;
    const { idleMs, isAbandoned } = status.statusOf(subscription);
    if (idleMs < keepMs / 2) this.#warned.delete(fullNameOf(subscription));
    else if (!this.#warned.has(fullNameOf(subscription))) {
      this.#warned.add(fullNameOf(subscription));
      const endsIn = durationText(Math.max(0, keepMs - idleMs));
      environment.log("warn", "no worker runs a subscription, which will end", { bucket, subscription: name, endsIn });
    }
    if (!isAbandoned || reachable(this.options)[0] !== environment.self) return;

    // A leader is in touch with a majority, so any majority has a member that knows of the last run.
    const statuses = [...(yield* status.gather(bucket)).values()].flat();
    const agreeing = statuses.filter((each) => isStatusOf(each, subscription) && each.isAbandoned);
    if (
      agreeing.length < majority(allNames(this.options).length) ||
      subscriptionFacts.get(subscription) !== subscription
    )
      return;
    environment.log("error", "a subscription has ended, because no worker has run it", { bucket, subscription: name });
    const end = { created, isDeleted: false, atMs: Math.floor(environment.clock.wallMs()) };
    yield* wait((done) => subscriptionFacts.publish(subscription, "end", end, done));
  }
}
