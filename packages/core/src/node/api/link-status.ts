/** The public form of a link's status, which all APIs give. */
import { withKeyHidden, type MayList } from "../../access/rights.js";
import type { LinkState, LinkView } from "./links.js";

/** Times are milliseconds since the epoch on this cluster's clock, or null for never. */
export interface LinkStatus {
  readonly name: string;
  /** The other site's addresses, with commas between them. Null at the inviting site. */
  readonly to: string | null;
  readonly buckets: readonly string[];
  /** Only keys that begin with it are replicated. Null for all keys. */
  readonly prefix: string | null;
  /** Whether changes go only from the inviting site to the calling one. */
  readonly readOnly: boolean;
  readonly state: LinkState;
  /** Why it is not `live`, if that is known. */
  readonly reason: string | null;
  /** The member that holds the connection. */
  readonly via: string | null;
  readonly lastContactAt: number | null;
  /** Writes that either site has acknowledged before this time are on both. */
  readonly syncedAt: number | null;
  /** Since `syncedAt`, or since the link got its token. */
  readonly lagSeconds: number;
  /** The first few of `failedCount` keys that do not cross. They are tried again. */
  readonly failedKeys: readonly {
    readonly bucket: string;
    readonly key: string;
    readonly sort?: string | undefined;
    readonly reason: string;
  }[];
  readonly failedCount: number;
  /** The keys that the present connection has carried, and an estimate of those that wait at both sites. Without a connection, this site's unsent keys. */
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
