/** The expiry of a write that edits a value: the one that the value has, unless the call gives another (I919). */
import { stampMs } from "../../base/hlc.js";
import { STAYS } from "../../base/ttl.js";
import { creationStamp } from "../../versions/creation-stamp.js";
import { isExpired, type Sibling } from "../../versions/sibling.js";
import type { FunctionInput, NewVersion } from "./versions-function.js";

export type Expiry = Pick<NewVersion, "ttlSeconds" | "expiresAtMs">;

/** Without a value to edit it is empty, so the bucket's TTL applies. */
export function keptExpiry(input: FunctionInput<unknown>, { ttlSeconds, expiresAtMs }: Expiry = {}): Expiry {
  if (ttlSeconds !== undefined || expiresAtMs !== undefined) return { ttlSeconds, expiresAtMs };
  const lastMs = editedValues(input).reduce((ms, each) => Math.max(ms, each.expiresAtMs ?? Infinity), 0);
  return lastMs === 0 ? renewed(input) : lastMs === Infinity ? { ttlSeconds: STAYS } : { expiresAtMs: lastMs };
}

/** A value that has expired between its read and its edit lives as long again. Without a TTL of the bucket, it would stay for ever. */
function renewed({ gone = [] }: FunctionInput<unknown>): Expiry {
  const lifetimesMs = gone.flatMap((each) =>
    each.expiresAtMs === undefined ? [] : each.expiresAtMs - stampMs(creationStamp(each)),
  );
  return lifetimesMs.length === 0 ? {} : { ttlSeconds: Math.max(1, Math.round(Math.max(...lifetimesMs) / 1_000)) };
}

/** What stands now may be newer than the writer's read, as after a touch. But this owner may also have missed what was read. */
function editedValues({ versions, seen, vector, nowMs }: FunctionInput<unknown>): readonly Sibling[] {
  const standing = versions.filter(({ deleted }) => !deleted);
  const read = seen?.versions?.filter((each) => !each.deleted && !isExpired(each, nowMs)) ?? [];
  return standing.length === 0 ? read : [...standing, ...read.filter(({ dot }) => !vector.covers(dot))];
}
