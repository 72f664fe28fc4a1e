/**
 * The expiry of a write that edits a value. The value keeps the expiry that it has, unless the call sets one (I919).
 *
 *     the versions expire at   the call has   the new version expires
 *     12:00 and 13:00          nothing        at 13:00
 *     12:00 and never          nothing        never
 *     12:00 and 13:00          a TTL of 60    in 60 seconds
 */
import { stampMs } from "../../base/hlc.js";
import { STAYS } from "../../base/ttl.js";
import { creationStamp } from "../../versions/creation-stamp.js";
import { isExpired, type Sibling } from "../../versions/sibling.js";
import type { FunctionInput, NewVersion } from "./versions-function.js";

export type Expiry = Pick<NewVersion, "ttlSeconds" | "expiresAtMs">;

/**
 * The expiry for a write that edits a value: the one that the call sets, or else the latest of the edited versions. If
 * there is no value to edit, the result is normally empty, so that the bucket's TTL applies.
 */
export function keptExpiry(input: FunctionInput<unknown>, { ttlSeconds, expiresAtMs }: Expiry = {}): Expiry {
  if (ttlSeconds !== undefined || expiresAtMs !== undefined) return { ttlSeconds, expiresAtMs };
  const lastMs = editedValues(input).reduce((ms, each) => Math.max(ms, each.expiresAtMs ?? Infinity), 0);
  return lastMs === 0 ? renewed(input) : lastMs === Infinity ? { ttlSeconds: STAYS } : { expiresAtMs: lastMs };
}

/**
 * The expiry for an edit of a value that has expired since the writer read it. The edited value gets the TTL that the
 * expired one was created with, counted from now. In a bucket without a TTL, it would otherwise never expire.
 */
function renewed({ gone = [] }: FunctionInput<unknown>): Expiry {
  const lifetimesMs = gone.flatMap((each) =>
    each.expiresAtMs === undefined ? [] : each.expiresAtMs - stampMs(creationStamp(each)),
  );
  return lifetimesMs.length === 0 ? {} : { ttlSeconds: Math.max(1, Math.round(Math.max(...lifetimesMs) / 1_000)) };
}

/**
 * The versions from which an edit takes over its expiry. These are the key's present values, which may have a newer
 * expiry than the writer has read, for example after a touch. This replica may also have missed versions that the
 * writer has read, so those are included.
 */
function editedValues({ versions, seen, vector, nowMs }: FunctionInput<unknown>): readonly Sibling[] {
  const standing = versions.filter(({ deleted }) => !deleted);
  const read = seen?.versions?.filter((each) => !each.deleted && !isExpired(each, nowMs)) ?? [];
  return standing.length === 0 ? read : [...standing, ...read.filter(({ dot }) => !vector.covers(dot))];
}
