/**
 * Tells a leader where this member's change feed lists its copies of some keys. Every replica lists each change, and so
 * does a member that gets the key later. With these places, the leader delivers it only once.
 */
import type { KeyId } from "../../base/key-id.js";
import { all, wait, type Task } from "../../base/task.js";
import { compareBallots, NO_BALLOT } from "../../consensus/ballot.js";
import { isRegisterBody, versionIn } from "../../consensus/register.js";
import { causeOf, type FeedNumber } from "../../feeds/feed.js";
import type { LocalRecord } from "../../replication/record.js";
import { newestStamp } from "../../versions/key-state.js";
import { identityOf, type AskPlaces, type Place } from "../../wire/leader-messages.js";
import type { Message } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import { DISK_FULL } from "../feeds/member-calls.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Subscription, SubscriptionFacts } from "../membership/subscription-facts.js";
import { listedAs, type FeedNumbers } from "../replica/feed-numbers.js";
import { recordOf, type Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import type { SubscriptionProgress } from "../tombstones/subscription-progress.js";
import { OTHER_PASS } from "./passes.js";

export interface PlacesOptions {
  readonly environment: Environment;
  readonly placements: Placements;
  readonly replica: Replica;
  readonly states: States;
  readonly feedNumbers: FeedNumbers;
  readonly subscriptionFacts: SubscriptionFacts;
  readonly progress: SubscriptionProgress;
}

/** Also for a void purge, and for a damaged copy, which gets a new place in the feed when it is repaired. */
const NO_PLACE: Place = { digest: 0n, expiredAtMs: 0, isOld: false, hasValue: false };
const READS_AT_ONCE = 16;

/** Whether a member had the state with this number before its feed reached `since`, when a subscription was created. */
export function isBefore(since: FeedNumber | undefined, number: FeedNumber | undefined): boolean {
  return since !== undefined && (number === undefined || number <= since || causeOf(number) === "backfill");
}

export class Places {
  constructor(readonly options: PlacesOptions) {}

  *serve(ask: AskPlaces): Task<Message> {
    const { placements, replica, subscriptionFacts } = this.options;
    const subscription = subscriptionFacts.inPass(ask);
    if (subscription === undefined) return OTHER_PASS;
    const keys = ask.keys.map(({ id }) => placements.keyOf(id.slice()));
    const reads = keys.map((key) => this.#read(subscription, key));
    const places = yield* all(reads, READS_AT_ONCE);
    const repeats = keys.flatMap((key, at) => {
      const unless = ask.keys[at]?.repeatUnless;
      const isRepeated = unless !== undefined && unless !== identityOf(places[at] as Place);
      return isRepeated ? wait<boolean>((done) => replica.renumber(key, "repeat", done)) : [];
    });
    return (yield* all(repeats)).includes(false) ? DISK_FULL : { kind: "feed-places-said", places };
  }

  #read(subscription: Subscription, key: KeyId): Task<Place> {
    return wait((done) =>
      this.options.replica.read(key, (held: Held) => {
        const record = recordOf(held);
        done(record === undefined ? NO_PLACE : this.#placeOf(subscription, key, record));
      }),
    );
  }

  #placeOf(subscription: Subscription, key: KeyId, { body, digest, number }: LocalRecord): Place {
    const { environment, states, feedNumbers, progress } = this.options;
    const { sinceMs, created } = subscription;
    const version = isRegisterBody(body) ? versionIn(body) : undefined;
    if (version !== undefined && compareBallots(version, NO_BALLOT) === 0) return NO_PLACE;
    if (version === undefined && states.isVoid(body)) return NO_PLACE;
    const expiredAtMs = feedNumbers.expiredAtMs(body);
    return {
      digest: listedAs(environment.primitives, key, body, digest).digest,
      number,
      expiredAtMs: expiredAtMs > sinceMs ? expiredAtMs : 0,
      // The timestamp guards against a write that this member took while it had not yet heard of the subscription.
      isOld: isBefore(progress.of(subscription).since, number) && newestStamp(states.decode(body)) <= created,
      hasValue: states.liveCount(body, Math.max(sinceMs, environment.clock.wallMs())) > 0,
      version,
    };
  }
}
