/**
 * A site that has lost records may lack keys that it has already confirmed to linked sites. So it counts such losses.
 * Its greeting on each link has a count of *resyncs*, which includes them. When the other site sees that count rise, it
 * offers all its keys again (I662). Likewise, a subscription may have delivered what is lost, and starts over (I1790).
 */
import type { Outcome } from "../../base/failure.js";
import { IDLE, noteFailure, Signal, sleep, wait, type Task } from "../../base/task.js";
import type { MetaWrite, ReadOutcome, Storage } from "../../ports/storage.js";
import { membersAfter } from "../../ring/members.js";
import type { Ring } from "../../ring/ring.js";
import type { Reply } from "../api/api.js";
import type { Environment } from "../environment.js";
import { YES } from "../membership/facts/facts.js";
import type { Followers } from "../membership/followers.js";
import type { MemberTable } from "../membership/members/member-table.js";

/**
 * A flag on disk that says that this member has lost records, which linked sites must send again. It is removed once
 * the member has incremented each link's counter of losses, which makes the other site offer all its keys again.
 */
export const UNCOUNTED_LOSS: MetaWrite = { name: "uncounted-loss", value: YES };

const RETRY_MS = 100;
/**
 * When this member finds that it has lost records, it increments a counter for each link, which makes the other site
 * offer all its keys again. This is the minimum time between two such increments. Damage is often found one record at a
 * time, and offering all keys is expensive.
 */
const PAUSE_MS = 60_000;

export class FeedLosses {
  #isDue = false;
  readonly #found = new Signal();
  #departures: { readonly ring: Ring; readonly count: number } | undefined;

  constructor(
    readonly environment: Environment,
    readonly storage: Storage,
    readonly followers: Followers,
    readonly memberTable: MemberTable,
  ) {}

  /**
   * Whenever this member has lost records, increments each link's counter of losses, which makes the other site offer
   * all its keys again. It waits while `canServe` is false, because this member may then have missed facts, and may not
   * know the counters' current values.
   */
  *run(canServe: () => boolean): Task {
    const { clock, self } = this.environment;
    const { links, subscriptions } = this.followers;
    const { kind } = yield* wait<ReadOutcome>((done) => this.storage.getMeta(UNCOUNTED_LOSS.name, done));
    this.#isDue ||= kind !== "absent";
    for (;;) {
      if (!this.#isDue) {
        yield* this.#found.wait(IDLE);
        yield* sleep(clock, 0, "its turn");
      }
      while (!canServe()) yield* sleep(clock, RETRY_MS, "this member to catch up with the others");
      this.#isDue = false;
      const reason = `${self} has lost data, or was started from an older copy`;
      const reports = [
        ...links.all().map(
          ({ id, losses = 0 }) =>
            (done: Reply<true>) =>
              links.publish(id, "losses", losses + 1, done),
        ),
        ...subscriptions.live().map((each) => (done: Reply<true>) => subscriptions.reportLoss(each, reason, done)),
      ];
      for (const report of reports) {
        const kept = yield* wait<Outcome<true>>(report);
        this.#isDue ||= !kept.ok;
        if (!kept.ok) yield* noteFailure(kept.failure.detail);
      }
      if (!this.#isDue) this.storage.apply({ meta: [{ ...UNCOUNTED_LOSS, value: undefined }] }, () => {});
      yield* sleep(clock, PAUSE_MS, "the end of its pause after a loss");
    }
  }

  /** Reports that this member has lost records, of which no other member may have a copy. */
  found(): void {
    if (this.followers.isEmpty || this.#isDue) return;
    this.#isDue = true;
    this.storage.apply({ meta: [UNCOUNTED_LOSS] }, () => {});
    this.#found.wake();
  }

  /**
   * How often this site has needed all keys of the link to be sent again (a resync). It sends this count in its
   * greeting. It is the number of resyncs that an operator asked for, plus the losses of records, plus the members that
   * were wiped or removed without handing their data over.
   */
  resyncsOf({
    terms,
    losses = 0,
  }: {
    readonly terms: { readonly resyncs: number };
    readonly losses?: number | undefined;
  }): number {
    const { ring } = this.memberTable;
    if (this.#departures?.ring !== ring) {
      const lost = [...membersAfter(ring.events).retired].filter((each) => !this.memberTable.hasLeftByItself(each));
      this.#departures = { ring, count: lost.length };
    }
    return terms.resyncs + losses + this.#departures.count;
  }
}
