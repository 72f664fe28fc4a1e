/**
 * A handler's error may quote the value on which it has failed. So only the owners of that key store the error's text,
 * and each erases it when its copy of the key changes. That needs neither a worker nor a leader (I2752).
 */
import { stampMs } from "../../base/hlc.js";
import { idOf, namesOf, type KeyId, type KeyNames } from "../../base/key-id.js";
import { all, wait, type Task } from "../../base/task.js";
import type { FeedEntry, FeedNumber } from "../../feeds/feed.js";
import type { LocalRecord } from "../../replication/record.js";
import { newestStamp } from "../../versions/key-state.js";
import type { Failures } from "../../wire/leader-messages.js";
import type { FailingKey } from "../../wire/subscription-messages.js";
import type { Subscription } from "../membership/subscription-facts.js";
import { recordOf } from "../replica/held.js";
import { lossOf, type PassParts } from "./passes.js";
import type { PlacesOptions } from "./places.js";

export type ErrorTextsOptions = PlacesOptions & PassParts;

/** The problem of a failing key at a member that does not have the error's text. */
export const HANDLER_FAILED = "the handler has failed";
export const ON_EARLIER_STATE = `${HANDLER_FAILED} on an earlier state of the key`;

export function errorText(error: string): string {
  return `${HANDLER_FAILED}: ${error}`;
}

export function hasErrorText({ problem }: { readonly problem: string }): boolean {
  return problem.startsWith(errorText(""));
}

export function textOfKey({ key, sort = "" }: Omit<KeyNames, "bucket"> | FailingKey): string {
  return JSON.stringify([key, sort]);
}

/**
 * Gives a failing key the text that its owners have, unless one of them has erased it. `stored` has all that the
 * members have listed.
 */
export function withErrorText(failing: FailingKey, stored: readonly FailingKey[]): FailingKey {
  if (!failing.problem.startsWith(HANDLER_FAILED)) return failing;
  const same = stored.filter((each) => textOfKey(each) === textOfKey(failing));
  const latest = same.filter(({ failures }) => failures >= failing.failures);
  const { problem } = latest.find((each) => each.problem === ON_EARLIER_STATE) ?? latest.find(hasErrorText) ?? failing;
  return { ...failing, problem };
}

export class ErrorTexts {
  /** By bucket, the keys for which this member may have a text. */
  readonly #held = new Map<string, Set<string>>();

  constructor(readonly options: ErrorTextsOptions) {
    const { environment, feedNumbers, subscriptionFacts } = options;
    // This is called before the new state is written, so no crash can keep that state together with the text.
    feedNumbers.listeners.add((bucket, { id }) => {
      const held = this.#held.get(bucket);
      const text = held && textOfKey(namesOf(environment.primitives, id));
      if (text === undefined || !held?.delete(text)) return;
      if (held.size === 0) this.#held.delete(bucket);
      for (const each of subscriptionFacts.of(bucket)) this.#erase(each, (failing) => textOfKey(failing) === text);
    });
  }

  /**
   * Returns a leader's list as this member may store it, which the caller must do at once. The leader has read this
   * member's feed up to `after`, and cannot know of a later change. A leader of release 0.7 does not tell that number.
   */
  admit(subscription: Subscription, failures: Failures, after: FeedNumber): Task<Failures> {
    return this.#checked(subscription, failures, (record) => after === 0n || (record?.number ?? 0n) <= after);
  }

  /** Checks the texts that were loaded from disk, whose keys may have changed before this object knew of them. */
  *checkLoaded(): Task {
    const { subscriptionFacts, progress, states } = this.options;
    for (const subscription of subscriptionFacts.live()) {
      const { failures, runAtMs } = progress.of(subscription);
      if (!failures.keys.some(hasErrorText)) continue;
      const isCurrent = (record: LocalRecord | undefined): boolean =>
        record !== undefined &&
        states.outline(record.body).valued > 0 &&
        stampMs(newestStamp(states.decode(record.body))) <= runAtMs;
      const checked = yield* this.#checked(subscription, failures, isCurrent);
      const current = subscriptionFacts.inPass(subscription);
      if (current !== undefined) progress.save(current, { failures: checked });
    }
  }

  /** Erases the texts whose keys could be gone without a new entry in this member's feed. */
  review(subscription: Subscription): void {
    const isLost = lossOf(this.options, subscription) !== undefined;
    if (isLost) this.#erase(subscription, () => true);
    else this.#erase(subscription, (failing) => !this.#isOwn(this.#keyOf(subscription, failing)), HANDLER_FAILED);
  }

  *#checked(
    subscription: Subscription,
    { count, keys }: Failures,
    isCurrent: (record: LocalRecord | undefined) => boolean,
  ): Task<Failures> {
    const { environment, replica, feedNumbers } = this.options;
    const { bucket } = subscription;
    const own = keys.filter((each) => hasErrorText(each) && this.#isOwn(this.#keyOf(subscription, each)));
    const changed = new Set<string>();
    const hear = (its: string, { id }: FeedEntry): void => {
      if (its === bucket) changed.add(textOfKey(namesOf(environment.primitives, id)));
    };
    const check = (failing: FailingKey): Task =>
      wait((done) =>
        replica.read(this.#keyOf(subscription, failing), (held) => {
          if (!isCurrent(recordOf(held))) changed.add(textOfKey(failing));
          done();
        }),
      );
    feedNumbers.listeners.add(hear);
    try {
      yield* all(own.map(check));
    } finally {
      feedNumbers.listeners.delete(hear);
    }
    const isLost = lossOf(this.options, subscription) !== undefined;
    const admitted = (failing: FailingKey): FailingKey => {
      if (!own.includes(failing)) return { ...failing, problem: HANDLER_FAILED };
      if (isLost || changed.has(textOfKey(failing))) return { ...failing, problem: ON_EARLIER_STATE };
      this.#held.getOrInsert(bucket, new Set()).add(textOfKey(failing));
      return failing;
    };
    return { count, keys: keys.map((each) => (hasErrorText(each) ? admitted(each) : each)) };
  }

  #erase(subscription: Subscription, isErased: (failing: FailingKey) => boolean, problem = ON_EARLIER_STATE): void {
    const { progress } = this.options;
    const { count, keys } = progress.of(subscription).failures;
    const left = keys.map((each) => (hasErrorText(each) && isErased(each) ? { ...each, problem } : each));
    if (left.some((each, at) => each !== keys[at])) progress.save(subscription, { failures: { count, keys: left } });
  }

  #keyOf({ bucket }: Subscription, { key, sort }: FailingKey): KeyId {
    const { environment, buckets, placements } = this.options;
    return placements.keyOf(idOf(environment.primitives, bucket, key, buckets.kindOf(bucket), sort));
  }

  #isOwn({ partition }: KeyId): boolean {
    return this.options.placements.isOwner(partition);
  }
}
