/** The interface through which the APIs run and inspect subscriptions (decision 114). */
import { refusalOf, refusalText, type Caller } from "../../access/rights.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import type { Hangup } from "../../ports/hangup.js";
import type { FailingKey, SubscriptionRequest, SubscriptionSaid } from "../../wire/subscription-messages.js";

export const subscriptionLimits = {
  /** How long a subscription outlives its last worker, unless it names another time. */
  keepMs: 7 * 24 * 3_600_000,
  keepMinMs: 1_000,
  keepMaxMs: 365 * 24 * 3_600_000,
  /** The most subscriptions of a cluster, including those that have ended and are not deleted yet. */
  subscriptionsMax: 256,
  /** The most names that a cluster's subscriptions may ever have. Each stays in the members' gossip. */
  namesMax: 4_096,
  /** A worker that is silent about a change for this long loses it to another worker. */
  leaseMs: 10_000,
  /** The most changes in one response. */
  changesMax: 256,
  /** The most tickets in each list of a request. */
  ticketsMax: 1_024,
  /** The longest text of a handler's error that a request may carry. */
  problemCharsMax: 300,
  /** While this many keys are failing, a subscription takes no further ones, because the handler is the likely cause. */
  failingMax: 10_000,
  failingShown: 10,
} as const;

/**
 * Returns the request as a node may serve it for this caller, or its refusal. Running a subscription needs the
 * permissions of a watch. A grant is refused, because a subscription holds the cluster's disks, and its workers take
 * changes from each other.
 */
export function subscriptionRequestOf<Request extends SubscriptionRequest>(
  caller: Caller | undefined,
  request: Request,
): Outcome<Request> {
  if (caller?.isGrant === true && caller.isValid)
    return fail("forbidden", "a subscription needs a token, and is not open to a grant; use watch or live");
  const needs = request.kind === "delete-subscription" ? "configure" : "read";
  const refusal = refusalOf(caller, needs, request.bucket);
  if (refusal !== undefined) return fail(refusal, refusalText(refusal, needs, caller));
  return ok({ ...request, lacksList: refusalOf(caller, "list", request.bucket) !== undefined });
}

export function subscriptionNameProblem(name: string): string | undefined {
  if (typeof name === "string" && /^(?!\.+$)[A-Za-z0-9._-]{1,64}$/.test(name)) return undefined;
  return `a subscription's name is 1-64 of A-Z a-z 0-9 . _ -, and not only dots, such as "mailer"`;
}

/** What operators see of a subscription. Times are in milliseconds since the epoch. */
export interface SubscriptionView {
  readonly bucket: string;
  readonly name: string;
  /** The keys that it follows, as in a watch. An empty text is no restriction. */
  readonly key: string;
  readonly prefix: string;
  /** `running` while a worker runs it, `idle` without one, and `ended` when it has been idle for `keepMs`. */
  readonly state: "running" | "idle" | "ended";
  /** How many keys have a change that no handler has finished. */
  readonly backlog: number;
  /** Whether `backlog` and `ageMs` are estimates, as for a long backlog or while a member does not respond. */
  readonly isEstimate: boolean;
  /** How long the oldest of those changes has waited. */
  readonly ageMs: number;
  readonly failing: number;
  /** The first few of the failing keys. */
  readonly failingKeys: readonly FailingKey[];
  readonly keepMs: number;
  /** For how long no worker has run it, and when one last did. */
  readonly idleMs: number;
  readonly lastRunAtMs: number;
  /** When it ends if no worker comes, or when it has ended. */
  readonly endsAtMs: number;
  /** The members that have not responded. Without them, the backlog may be too low. */
  readonly unreached: readonly string[];
}

export interface SubscriptionApi {
  /**
   * Serves a worker's request, which it validates. It does not check permissions, apart from the request's field
   * `lacksList`. `hangup` ends a wait for changes.
   */
  serve(request: SubscriptionRequest, reply: (outcome: Outcome<SubscriptionSaid>) => void, hangup?: Hangup): void;
  /** Lists the subscriptions of a bucket, or of all buckets, from the responses of all members. */
  list(bucket: string | undefined, reply: (outcome: Outcome<readonly SubscriptionView[]>) => void): void;
  /** What this member knows by itself, at most some seconds old. The members' backlogs add up to the whole. */
  own(): readonly SubscriptionView[];
}
