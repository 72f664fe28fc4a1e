/**
 * A *pass* is one reading of a bucket's change feeds from their beginning. A subscription begins a new one when the
 * bucket may have lost a state that a worker has seen, because no change would tell the worker of that (I1790).
 */
import { NO_STAMP, type Stamp } from "../../base/hlc.js";
import { clusterIdText } from "../api/identity.js";
import type { Environment } from "../environment.js";
import { refusal } from "../feeds/member-calls.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { Subscription, SubscriptionTerms } from "../membership/subscription-facts.js";

export interface PassParts {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly buckets: Buckets;
}

/** The terms of a pass that begins now. Its timestamp is higher than `floor`. */
export function newPass(
  { environment, membership, buckets }: PassParts,
  bucket: string,
  floor: number = NO_STAMP,
): Pick<SubscriptionTerms, "pass" | "sinceMs" | "cluster" | "deletedAt"> {
  return {
    pass: membership.stamp(floor as Stamp),
    sinceMs: Math.floor(environment.clock.wallMs()),
    cluster: clusterIdText(environment.identity.clusterId),
    deletedAt: buckets.deletedAt(bucket),
  };
}

/** Why the subscription needs a new pass, if it does. */
export function lossOf({ environment, buckets }: PassParts, subscription: Subscription): string | undefined {
  if (subscription.cluster !== clusterIdText(environment.identity.clusterId))
    return "the cluster was restored from a backup";
  if (buckets.deletedAt(subscription.bucket) > subscription.deletedAt) return "the bucket was deleted";
  return subscription.lostReason;
}

export const CLOCK_WENT_BACK = "a clock was far ahead, so values that seemed expired are back";

export const OTHER_PASS = refusal("knows the subscription otherwise");
