/** Tells when the healing is over, so that the oracle reads what will stay. */
import { decodeRecord, decodeState, Reader } from "@kvorum/core";
import type { Site } from "../sites/site.js";
import { EPOCH_MS } from "../world/wall-clock.js";

/** Whether all owners at all sites have the same record of the key, and no other member has one that differs. */
export function isAtRest(sites: readonly Site[], bucket: string, key: string): boolean {
  const digests = sites.flatMap((site) => {
    const owners = site.nodes[0]?.placement(site.keyOf(bucket, key).partition).all ?? [];
    return site.standing.flatMap((member) => {
      const digest = digestAt(site, member, bucket, key);
      return digest === undefined && !owners.includes(member) ? [] : [digest];
    });
  });
  return new Set(digests).size === 1;
}

/** Undefined also if all its versions have expired, because each site reaps those at its own time. */
function digestAt(site: Site, member: string, bucket: string, key: string): unknown {
  const bytes = site.stored(member, bucket, key);
  const record = bytes && decodeRecord(site.primitives, site.keyOf(bucket, key).hash, bytes);
  if (record === undefined) return undefined;
  const { siblings } = decodeState(new Reader(site.primitives.text, record.body));
  return siblings.every(({ expiresAtMs = Infinity }) => expiresAtMs < EPOCH_MS + site.nowMs)
    ? undefined
    : record.digest;
}
