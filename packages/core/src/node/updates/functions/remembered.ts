/**
 * Decides whether to apply an update of a document from a client of release 0.3 that has not read the key first. Such a
 * client starts from a *remembered* version, which an earlier request returned to it (decision 84, I900).
 *
 * That version may be long outdated. The update is then declined, and the client runs its change again on the current
 * value. But if the declined request was a retry, the update's first attempt may still take effect somewhere, and the
 * change would be made twice.
 *
 * So only the first attempt is ever applied, only while the remembered version is current, and only at one owner, its
 * *home*. That is the owner which wrote the remembered version, and has not lost its record of the key since. The
 * coordinator of a retry thus has just one place to consider, and need not ask it. If the key's version vector shows
 * that the home has made a later write, and no receipt of the update is found, the first attempt can never take effect.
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
   * The lifetime that a dot would have if the coordinator wrote the key now. It is used for an update of a document
   * whose client has skipped the read, and starts from a version that it remembers.
   *
   * Only the owner that wrote that version may apply such an update, so that a retry can tell whether the first attempt
   * may still take effect. The coordinator is that owner, and has not lost its record since, if the version's dot has
   * this lifetime.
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
  // This is a retry of an update whose client has not read the key, but starts from a version that it remembers. The
  // result `stale` makes the client run its change again on the current value. That is safe only if the first attempt
  // has not taken effect, and never will.
  //
  // A first attempt is applied only at the owner that wrote the remembered version (its *home*), and only while that
  // version is current there. So it never will be if the version is outdated and this node is the home, or if the
  // version vector shows that the home has written the key again.
  const hasHomeGoneOn = dot !== undefined && vector.covers({ actor: dot.actor, n: dot.n + 1 });
  return !isCurrent && isSearchComplete && (isHome || hasHomeGoneOn) ? "stale" : "unconfirmed";
}
