/**
 * Decides whether to apply an update of a document from a client of release 0.3 that has not read the key first. Such a
 * client starts from a *remembered* version, which an earlier request returned to it (decision 84, I900).
 *
 * That version may be long outdated. The update is then declined, and the client runs its change again on the current
 * value. But if the declined request was a retry, the update's first attempt may still take effect somewhere, and the
 * change would be made twice.
 *
 * So that a coordinator can rule this out, only the first attempt is ever applied, and only at one owner, its *home*.
 * That is the owner which wrote the remembered version, and has not lost its record of the key since.
 */
import type { FunctionInput } from "../../../merging/write/versions-function.js";
import { compareLifetimes, type Lifetime } from "../../../versions/actor.js";
import type { Declined } from "../../../wire/put-messages.js";

/**
 * A client of release 0.3 may update a document without reading it first, starting from a version that an earlier
 * request returned. This is what the coordinator needs to know, besides the key's versions, to decide whether to apply
 * such an update or to decline it.
 */
export interface Standpoint {
  /**
   * The lifetime under which the coordinator would write the key. The update's client has not read the key, but starts
   * from a version that an earlier request returned. Only the owner that wrote that version, and has held the key
   * since, may apply the update. The coordinator is that owner if the version's dot has this lifetime.
   */
  readonly lifetime: (Lifetime & { readonly instance: number }) | undefined;
  /**
   * Whether enough owners have searched their journals for the update's receipt, so that an earlier attempt of the
   * update would have been found if it had taken effect.
   */
  readonly isSearchComplete: boolean;
}

/**
 * Decides about an update whose client has skipped the read, and starts from a version that it remembers. No earlier
 * attempt of the update was found. Returns undefined if it may be applied, `stale` if the client must run it again on
 * the current value, and `unconfirmed` if an earlier attempt may still take effect.
 */
export function judgeRemembered(
  { versions, vector, seen, attempt }: FunctionInput<unknown>,
  { lifetime, isSearchComplete }: Standpoint,
): Declined | undefined {
  const [last, other] = seen?.versions ?? [];
  const dot = other === undefined && last?.deleted === false ? last.dot : undefined;
  // The version from which the client has started, without reading again, must still be the key's only one. It is not
  // enough that no later version exists, because the value may have expired or been removed.
  const isCurrent = dot !== undefined && seen?.versions === versions;
  const isHome = dot !== undefined && lifetime !== undefined && compareLifetimes(dot.actor, lifetime) === 0;
  if (attempt === "first") return isCurrent && isHome ? undefined : "stale";
  // This is a retry of an update whose client has not read the key, but starts from a version that an earlier request
  // returned. The client may run its change again (`stale`) only if the first attempt can no longer take effect. By the
  // rule above, a first attempt is applied only at the owner that wrote that version, and only while the version is
  // current there. So it is ruled out once that owner has written the key again, with another write.
  const hasHomeGoneOn = dot !== undefined && vector.covers({ actor: dot.actor, n: dot.n + 1 });
  return !isCurrent && isSearchComplete && (isHome || hasHomeGoneOn) ? "stale" : "unconfirmed";
}
