/**
 * The subscriptions that this member knows. Each has three parts, which are gossiped as the facts
 * `fact/subscription/BUCKET/NAME/PART`, so that concurrent changes of different parts do not undo each other.
 */
import { Reader } from "../../base/bytes.js";
import { ok } from "../../base/failure.js";
import { readStamp, type Stamp } from "../../base/hlc.js";
import { bucketProblem } from "../../base/names.js";
import { parseLike, unlessMalformed } from "../../base/json-shape.js";
import { NONE } from "../../base/none.js";
import type { Reply } from "../api/api.js";
import { subscriptionNameProblem } from "../api/subscriptions.js";
import type { FactStore } from "./facts/fact-store.js";
import { isKnownVersion, subscriptionPrefix } from "./facts/facts.js";
import { NewestFacts } from "./newest-facts.js";

const EXAMPLE_PARTS = {
  terms: {
    /** The timestamp of the creation. It tells the subscription from earlier ones with the same name. */
    created: 0,
    /**
     * The timestamp at which the current *pass* over the change feeds began. That is the creation, or the last time
     * that the subscription started over because the bucket had lost data.
     */
    pass: 0,
    /** The time at which the pass began. What has expired by then is no change. */
    sinceMs: 0,
    /** Whether the pass leaves out the keys that existed before it. */
    isFromNow: false as boolean,
    key: "",
    prefix: "",
    keepMs: 0,
    /** The cluster's id and the bucket's last deletion when the pass began. A later change of either is a loss. */
    cluster: "",
    deletedAt: 0,
    /** The ticket with which a worker has confirmed that it knows of the loss before this pass, if there was one. */
    toldWith: "",
  },
  /** The bucket may have lost states that this pass has delivered. */
  lost: { pass: 0, reason: "" },
  /** The subscription is over: an operator has deleted it, or no worker has run it for too long. */
  end: { created: 0, isDeleted: false as boolean, atMs: 0 },
};

type Parts = { readonly [Part in keyof typeof EXAMPLE_PARTS]: Readonly<(typeof EXAMPLE_PARTS)[Part]> };
export type SubscriptionTerms = Parts["terms"];

export interface SubscriptionName {
  readonly bucket: string;
  readonly name: string;
}

export interface Subscription extends SubscriptionName, SubscriptionTerms {
  /** Why the subscription must start over, if a member has reported a loss. */
  readonly lostReason: string | undefined;
  readonly endedAtMs: number | undefined;
}

interface SubscriptionFact extends SubscriptionName {
  readonly stamp: Stamp;
  readonly part: Partial<Parts>;
}

export function fullNameOf({ bucket, name }: SubscriptionName): string {
  return `${bucket}/${name}`;
}

export class SubscriptionFacts {
  readonly #parts = new Map<string, Partial<Parts>>();
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #liveByBucket = new Map<string, readonly Subscription[]>();
  readonly #facts: NewestFacts<SubscriptionFact>;
  /** Called after each change of a subscription. */
  readonly listeners = new Set<(changed: SubscriptionName) => void>();

  constructor(facts: FactStore, stamp: (floor: Stamp) => Stamp) {
    this.#facts = new NewestFacts({
      facts,
      stamp,
      prefix: subscriptionPrefix,
      subject: "the subscription",
      read: (key, value) => readFact(new Reader(facts.options.primitives.text, value, 1), key, value),
      apply: (fact) => this.#learn(fact),
    });
  }

  /** Whether no subscription is live, which is one that has not ended. */
  get isEmpty(): boolean {
    return this.#liveByBucket.size === 0;
  }

  /** All subscriptions that are not deleted, including those that have ended. */
  all(): Subscription[] {
    return [...this.#subscriptions.values()];
  }

  live(): Subscription[] {
    return [...this.#liveByBucket.values()].flat();
  }

  /** The live subscriptions of a bucket. The list is replaced whenever one of them changes. */
  of(bucket: string): readonly Subscription[] {
    return this.#liveByBucket.get(bucket) ?? NONE;
  }

  get(name: SubscriptionName): Subscription | undefined {
    return this.#subscriptions.get(fullNameOf(name));
  }

  /** Returns the subscription if it is live, and in this pass. */
  inPass(name: SubscriptionName & { readonly pass: number }): Subscription | undefined {
    const subscription = this.get(name);
    return subscription?.pass === name.pass && subscription.endedAtMs === undefined ? subscription : undefined;
  }

  /** How many names there are if this one is counted too, including those of deleted subscriptions. */
  namesWith(name: SubscriptionName): number {
    return this.#parts.size + Number(!this.#parts.has(fullNameOf(name)));
  }

  /** Publishes one part of a subscription, and calls `reply` when it is on this member's disk. */
  publish<Part extends keyof Parts>(
    name: SubscriptionName,
    part: Part,
    content: Parts[Part],
    reply: Reply<true>,
  ): void {
    this.#facts.publish(`${fullNameOf(name)}/${part}`, parseLike(EXAMPLE_PARTS[part], JSON.stringify(content)), reply);
  }

  /** Makes a subscription start over, unless it is about to anyway. `reason` is a sentence for its workers. */
  reportLoss(subscription: Subscription, reason: string, reply: Reply<true> = () => {}): void {
    if (subscription.lostReason !== undefined) reply(ok(true));
    else this.publish(subscription, "lost", { pass: subscription.pass, reason }, reply);
  }

  /** Makes all subscriptions start over, because they may have delivered states that no member has any more. */
  reportLostMajority(): void {
    for (const each of this.live()) this.reportLoss(each, "most replicas of a partition have lost their data");
  }

  #learn({ bucket, name, part }: SubscriptionFact): void {
    const fullName = fullNameOf({ bucket, name });
    const parts = { ...this.#parts.get(fullName), ...part };
    const { terms, lost } = parts;
    const end = parts.end?.created === terms?.created ? parts.end : undefined;
    const live = this.of(bucket).filter((each) => each.name !== name);
    this.#parts.set(fullName, parts);
    if (terms === undefined || end?.isDeleted === true) this.#subscriptions.delete(fullName);
    else {
      const lostReason = lost?.pass === terms.pass ? lost.reason : undefined;
      const subscription = { bucket, name, lostReason, endedAtMs: end?.atMs, ...terms };
      this.#subscriptions.set(fullName, subscription);
      if (end === undefined) live.push(subscription);
    }
    if (live.length > 0) this.#liveByBucket.set(bucket, live);
    else this.#liveByBucket.delete(bucket);
    for (const listener of this.listeners) listener({ bucket, name });
  }
}

function readFact(reader: Reader, key: string, value: Uint8Array): SubscriptionFact | undefined {
  const [bucket = "", name = "", part = ""] = key.slice(subscriptionPrefix.length).split("/");
  if (!isKnownVersion(key, value) || !Object.hasOwn(EXAMPLE_PARTS, part)) return undefined;
  if ((bucketProblem(bucket) ?? subscriptionNameProblem(name)) !== undefined) return undefined;
  const stamp = readStamp(reader);
  const content = unlessMalformed(() => parseLike(EXAMPLE_PARTS[part as keyof Parts], reader.string()));
  return content && { bucket, name, stamp, part: { [part]: content } };
}
