/**
 * Tells the reaper which follower *holds* a tombstone or an expired record, that is, keeps it from being removed. A link
 * holds one until the other site has had it for long enough (I648), and a subscription until a worker has handled the
 * delete (I1788).
 */
import { hasPassed, type FeedNumber } from "../../feeds/feed.js";
import type { Follower, Followers } from "../membership/followers.js";
import type { LinkHolds } from "./link-holds.js";
import type { SubscriptionProgress } from "./subscription-progress.js";

export type Holder = Pick<Follower, "kind" | "name">;

/** A bucket's followers at one moment. */
export interface Standing {
  /** The follower that is likely to hold the oldest records. */
  readonly likely: Holder;
  /** Whether a follower has come, gone or changed its terms since. */
  readonly hasChanged: () => boolean;
  /** Whether the followers have released further records since. */
  readonly hasMoved: () => boolean;
}

export class Holds {
  constructor(
    readonly followers: Followers,
    readonly links: LinkHolds,
    readonly progress: SubscriptionProgress,
  ) {}

  /** `number` is the record's number in the change feed, and `dueMs` when it could be reaped without followers. */
  holderOf(id: Uint8Array, number: FeedNumber | undefined, dueMs: number): Holder | undefined {
    const link = this.links.holderOf(id, number, dueMs);
    if (link !== undefined) return { kind: "link", name: link.terms.name };
    const subscription = this.progress.holderOf(id, number, dueMs);
    return subscription && { kind: "subscription", name: subscription.name };
  }

  /** Returns undefined if the bucket has no follower. */
  standingOf(bucket: string): Standing | undefined {
    const { followers, progress } = this;
    if (!followers.isFollowed(bucket)) return undefined;
    const links = followers.links.of(bucket);
    const subscriptions = followers.subscriptions.of(bucket);
    const horizon = this.links.horizonOf(bucket);
    const { end } = progress.options.feedNumbers;
    return {
      likely: horizon ? { kind: "link", name: horizon.link.terms.name } : (followers.of(bucket)[0] as Follower),
      hasChanged: () => links !== followers.links.of(bucket) || subscriptions !== followers.subscriptions.of(bucket),
      hasMoved: () =>
        horizon === undefined
          ? subscriptions.every((each) => hasPassed(progress.of(each).cursor, end))
          : (this.links.horizonOf(bucket)?.writtenMs ?? 0) >= horizon.writtenMs + horizon.stepMs,
    };
  }
}
