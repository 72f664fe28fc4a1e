/** The status of a cross-cluster replication link, in the form in which all APIs return it. */
import { withKeyHidden, type MayList } from "../../access/rights.js";
import type { LinkState, LinkView } from "./links.js";

/**
 * The status of a link to another cluster (a *site*). Times are milliseconds since the epoch on this cluster's clock,
 * or null for never.
 */
export interface LinkStatus {
  readonly name: string;
  /**
   * The other site's addresses, separated by commas. Null at the site that issued the invitation, which only accepts
   * connections.
   */
  readonly to: string | null;
  readonly buckets: readonly string[];
  /** Only keys that begin with this prefix are replicated. Null if all keys are. */
  readonly prefix: string | null;
  /**
   * Whether changes are replicated in one direction only: from the site that issued the invitation to the site that
   * connects to it.
   */
  readonly readOnly: boolean;
  readonly state: LinkState;
  /** Why the link's state is not `live`, if that is known. */
  readonly reason: string | null;
  /** The member that holds the connection to the other site. */
  readonly via: string | null;
  readonly lastContactAt: number | null;
  /** Every write that either site acknowledged before this time is now on both sites. */
  readonly syncedAt: number | null;
  /**
   * The replication lag in seconds: the time since `syncedAt`, before which all writes are on both sites. If the link
   * was never in sync, it is the time since the link was given the token that authenticates its connections.
   */
  readonly lagSeconds: number;
  /** The first few of the `failedCount` keys that could not be replicated. The link keeps retrying them. */
  readonly failedKeys: readonly {
    readonly bucket: string;
    readonly key: string;
    readonly sort?: string | undefined;
    readonly reason: string;
  }[];
  readonly failedCount: number;
  /**
   * How many keys were sent over the current connection. `keysReceived` is the same for the other direction. `keysLeft`
   * estimates how many are still waiting at both sites, or only at this site if there is no connection.
   */
  readonly keysSent: number;
  readonly keysReceived: number;
  readonly keysLeft: number;
}

export function linkStatusOf(view: LinkView, mayList: MayList): LinkStatus {
  return {
    name: view.name,
    to: view.to || null,
    buckets: [...view.buckets],
    prefix: view.prefix || null,
    readOnly: view.readOnly,
    state: view.state,
    reason: view.reason || null,
    via: view.via || null,
    lastContactAt: view.lastContactAtMs || null,
    syncedAt: view.syncedAtMs || null,
    lagSeconds: Math.round(view.lagMs) / 1_000,
    failedKeys: view.failedKeys.map(({ bucket, key, sort, reason }) =>
      withKeyHidden({ bucket, key, ...(sort !== "" && { sort }), reason }, mayList),
    ),
    failedCount: view.failedCount,
    keysSent: view.keysSent,
    keysReceived: view.keysReceived,
    keysLeft: view.keysLeft,
  };
}
