/** The *followers* of a bucket are the links and subscriptions that read its change feeds. */
import type { LinkFacts } from "./link-facts.js";
import { fullNameOf, type SubscriptionFacts } from "./subscription-facts.js";

export interface Follower {
  /** Unique among all followers that the cluster has ever had. */
  readonly id: string;
  readonly kind: "link" | "subscription";
  readonly name: string;
  readonly buckets: readonly string[];
}

export class Followers {
  constructor(
    readonly links: LinkFacts,
    readonly subscriptions: SubscriptionFacts,
  ) {}

  get isEmpty(): boolean {
    return this.links.isEmpty && this.subscriptions.isEmpty;
  }

  isFollowed(bucket: string): boolean {
    return this.links.of(bucket).length > 0 || this.subscriptions.of(bucket).length > 0;
  }

  /** The followers of one bucket, or of all. */
  of(bucket?: string): Follower[] {
    const links = bucket === undefined ? this.links.all() : this.links.of(bucket);
    const subscriptions = bucket === undefined ? this.subscriptions.live() : this.subscriptions.of(bucket);
    return [
      ...links.map(({ id, terms }) => ({ id, kind: "link" as const, name: terms.name, buckets: terms.buckets })),
      ...subscriptions.map((each) => ({
        id: `${fullNameOf(each)}/${each.created}`,
        kind: "subscription" as const,
        name: each.name,
        buckets: [each.bucket],
      })),
    ];
  }

  onChange(listener: () => void): void {
    this.links.listeners.add(listener);
    this.subscriptions.listeners.add(listener);
  }
}
