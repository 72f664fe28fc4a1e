/**
 * Decides about an update of a document whose client, of release 0.3, has skipped the read. It starts from a
 * *remembered* version, the one that it last saw (decision 84, I900).
 *
 * The retry of an ordinary update becomes a sibling of the writes that it has missed. But a remembered version may have
 * missed writes that ended before the update began, so the client should run its update again on the newer value
 * instead. That is safe only if no attempt of the update can still take effect. To make this knowable, only one attempt
 * is ever applied: the first, and only at its *home*, which is the owner that wrote the remembered version and has held
 * the key since.
 */
import type { FunctionInput } from "../../../merging/write/versions-function.js";
import { compareLifetimes, type Lifetime } from "../../../versions/actor.js";
import type { Declined } from "../../../wire/put-messages.js";

/**
 * What the coordinator needs to know, besides the key's versions, to decide about an update whose client has skipped
 * the read.
 */
export interface Standpoint {
  /**
   * The lifetime under which the coordinator would write the key. The update's client has skipped the read, and starts
   * from a version that it remembers. If that version's dot has the same lifetime, this coordinator wrote it, and has
   * held the key since.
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
  // This is a retry of an update that starts from a version which its client remembers. Its first attempt can be
  // applied only at the owner that wrote that version, and only while that version is current there. If that owner has
  // since written the key again, with another write, the first attempt can therefore no longer take effect.
  const hasHomeGoneOn = dot !== undefined && vector.covers({ actor: dot.actor, n: dot.n + 1 });
  return !isCurrent && isSearchComplete && (isHome || hasHomeGoneOn) ? "stale" : "unconfirmed";
}
