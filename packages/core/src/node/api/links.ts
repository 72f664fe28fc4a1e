/**
 * What the APIs can ask of a node about links, which replicate buckets between this cluster and another one (a *site*).
 */
import type { Outcome } from "../../base/failure.js";
import type { Requester } from "../../base/requester.js";
import type { GivenNarrowing, Narrowing } from "../../links/narrowing.js";
import type { LinkDialer, LinkListener, LinkSocket, LinkTargetCheck } from "../../ports/link-transport.js";

type Reply<T> = (outcome: Outcome<T>) => void;

export const linkStates = ["waiting", "syncing", "live", "offline", "blocked", "diverged"] as const;
export type LinkState = (typeof linkStates)[number];

export interface FailedKey {
  readonly bucket: string;
  readonly key: string;
  /** The item's sort key. Empty if the bucket is not ordered. */
  readonly sort: string;
  readonly reason: string;
}

/** The state of a link to another site. Times are milliseconds since the epoch, or 0 for never. */
export interface LinkView extends Narrowing {
  readonly name: string;
  /** The other site's addresses. Empty at the site that issued the invitation, which only accepts connections. */
  readonly to: string;
  readonly buckets: readonly string[];
  readonly state: LinkState;
  readonly reason: string;
  /** The member that holds the connection to the other site. Empty if there is no connection. */
  readonly via: string;
  readonly lastContactAtMs: number;
  /** Every write that either site acknowledged before this time is now on both sites. */
  readonly syncedAtMs: number;
  /** The milliseconds since `syncedAtMs`. If the link was never in sync, the milliseconds since it got its token. */
  readonly lagMs: number;
  /**
   * The first few of the `failedCount` keys that could not be replicated: this site's own, and those that the other
   * site does not send because they are too large.
   */
  readonly failedKeys: readonly FailedKey[];
  readonly failedCount: number;
  /**
   * How many keys were sent over the current connection. `keysReceived` is the same for the other direction. `keysLeft`
   * estimates how many are still waiting at both sites, or only at this site if there is no connection.
   */
  readonly keysSent: number;
  readonly keysReceived: number;
  readonly keysLeft: number;
}

export interface Invitation extends GivenNarrowing {
  readonly buckets: readonly string[];
  /** A newly generated token (see `tokenText`), with which the invited site authenticates. */
  readonly token: string;
  readonly keepDeletesMs?: number | undefined;
}

export interface LinkOrder extends GivenNarrowing {
  /** The other site's address, or several addresses separated by commas. */
  readonly to: string;
  readonly token: string;
  readonly ca?: string | undefined;
  /** Allows addresses on other machines without TLS. */
  readonly insecure?: boolean | undefined;
  /**
   * Allows linking buckets that already have data, so that the data of both sites is merged. With `first`, that is
   * allowed only if the link is new at both sites.
   */
  readonly merge?: boolean | "first" | undefined;
  /**
   * The buckets to replicate. If they are given, the link is added without contacting the other site. Otherwise that
   * site is asked for the buckets, and for the link's key prefix and read-only flag.
   */
  readonly buckets?: readonly string[] | undefined;
  /**
   * A permission check: returns why the user who adds the link may not replicate these buckets, or undefined if the
   * user may.
   */
  readonly forbids?: (buckets: readonly string[]) => string | undefined;
}

/**
 * A request to add a link, which an application repeats each time that it starts. The link has therefore usually been
 * added already. The other site's address (`to`) has been validated, and `buckets` is sorted.
 */
export interface StandingOrder extends LinkOrder {
  readonly buckets: readonly string[];
}

/**
 * What a request to add a link would do:
 *
 * - `none`: nothing, because the link exists as requested.
 * - `renewal`: update the existing link of that name.
 * - `new`: create a link.
 * - `merging`: create a link for buckets that are already in use, so that the data of both sites is merged.
 */
export type LinkChange = "none" | "renewal" | "new" | "merging";

export interface LinkApi {
  /**
   * Opens connections to other sites. The server's runtime sets it. While it is undefined, this member connects to no
   * site.
   */
  dialer: LinkDialer | undefined;
  /**
   * Validates the address of another site. The server's runtime sets it, because only the transport knows the format of
   * an address.
   */
  checkTarget: LinkTargetCheck;
  /**
   * Authenticates an incoming connection from another site. Returns undefined if no link has this token, and otherwise
   * a function to which the socket must be passed once it is open.
   */
  admit(token: string): ((socket: LinkSocket) => LinkListener) | undefined;
  /**
   * After a restore, revokes the tokens of the invitations from before `untilMs`, except those of the links in `kept`.
   * The links stay, so that repeating an invitation continues them.
   */
  revokeInvitations(untilMs: number, kept: readonly string[], reply: Reply<true>): void;
  /** Lists the links, sorted by name, from what this node knows. No other member is asked. */
  list(): LinkView[];
  /** The cluster's time, with which `syncedAtMs` can be compared. */
  nowMs(): number;
}

export interface LinkAdminApi {
  invite(name: string, invitation: Invitation, reply: Reply<LinkView>, requester?: Requester): void;
  add(name: string, order: LinkOrder, reply: Reply<LinkView>, requester?: Requester): void;
  /**
   * Runs the checks of `add`, and reports what it would change, without changing anything. If this member already knows
   * the link, no other member is asked.
   */
  preview(name: string, order: StandingOrder, reply: Reply<LinkChange>): void;
  resync(name: string, merge: boolean, reply: Reply<LinkView>, requester?: Requester): void;
  remove(name: string, reply: Reply<true>, requester?: Requester): void;
}
