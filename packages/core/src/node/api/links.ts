/** Links to other clusters, as the APIs see them. */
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
  /** Empty in a plain bucket. */
  readonly sort: string;
  readonly reason: string;
}

/** Times are milliseconds since the epoch, or 0 for never. */
export interface LinkView extends Narrowing {
  readonly name: string;
  /** Empty at the inviting site. */
  readonly to: string;
  readonly buckets: readonly string[];
  readonly state: LinkState;
  readonly reason: string;
  /** The member that holds the connection, or empty. */
  readonly via: string;
  readonly lastContactAtMs: number;
  /** Writes that either site has acknowledged before this are on both. */
  readonly syncedAtMs: number;
  /** Since `syncedAtMs`, or since the link got its token. */
  readonly lagMs: number;
  /** The first few of `failedCount` keys that do not cross: this site's, and those that the other holds back as too large. */
  readonly failedKeys: readonly FailedKey[];
  readonly failedCount: number;
  /** The states that this connection has carried, and an estimate of those that wait on both sides, or without a connection on this one. */
  readonly keysSent: number;
  readonly keysReceived: number;
  readonly keysLeft: number;
}

export interface Invitation extends GivenNarrowing {
  readonly buckets: readonly string[];
  /** A new one, made by `tokenText`. */
  readonly token: string;
  readonly keepDeletesMs?: number | undefined;
}

export interface LinkOrder extends GivenNarrowing {
  /** One address, or several with commas between them. */
  readonly to: string;
  readonly token: string;
  readonly ca?: string | undefined;
  /** Allows addresses on other machines without TLS. */
  readonly insecure?: boolean | undefined;
  /** `first`: only if the link is new, here and at the other site. */
  readonly merge?: boolean | "first" | undefined;
  /** With these, the link is added without calling. Otherwise the other site is asked for them, and for the narrowing. */
  readonly buckets?: readonly string[] | undefined;
  /** Why the caller may not link these buckets; undefined if it may. */
  readonly forbids?: (buckets: readonly string[]) => string | undefined;
}

/** An order that a program gives at each start. Its target is checked, and its buckets are sorted. */
export interface StandingOrder extends LinkOrder {
  readonly buckets: readonly string[];
}

/** What an order would do. `merging`: make a new link of buckets that are in use. */
export type LinkChange = "none" | "renewal" | "new" | "merging";

export interface LinkApi {
  /** The runtime sets this. Without it, this member calls no site. */
  dialer: LinkDialer | undefined;
  /** The runtime sets this too, since only the transport knows what an address is. */
  checkTarget: LinkTargetCheck;
  /** Undefined if no link has this token. Otherwise what takes the connection once it is open. */
  admit(token: string): ((socket: LinkSocket) => LinkListener) | undefined;
  /** By name. It asks no other member. */
  list(): LinkView[];
  /** The cluster's time, with which `syncedAtMs` can be compared. */
  nowMs(): number;
}

export interface LinkAdminApi {
  invite(name: string, invitation: Invitation, reply: Reply<LinkView>, requester?: Requester): void;
  add(name: string, order: LinkOrder, reply: Reply<LinkView>, requester?: Requester): void;
  /** The checks of `add`, without the change. For a link that this member knows, it asks no other. */
  preview(name: string, order: StandingOrder, reply: Reply<LinkChange>): void;
  resync(name: string, merge: boolean, reply: Reply<LinkView>, requester?: Requester): void;
  remove(name: string, reply: Reply<true>, requester?: Requester): void;
}
