/**
 * Judges an update whose client, of release 0.3, has skipped the read, and starts from the one version that it last saw
 * (decision 84, I900).
 *
 * The retry of an ordinary update becomes a sibling of the writes that it has missed. But a remembered value may have
 * missed writes that ended before the call began, so its update should run again on the newer value instead. That is
 * safe only if no attempt can still take effect. To make this knowable, only one attempt is ever applied: the first,
 * and only at its *home*, which is the owner that wrote the remembered version and has held the key since.
 */
import type { FunctionInput } from "../../../merging/write/versions-function.js";
import { compareLifetimes, type Lifetime } from "../../../versions/actor.js";
import type { Declined } from "../../../wire/put-messages.js";

/** What the coordinator knows in addition to the key's versions. */
export interface Standpoint {
  /**
   * The lifetime (the actor) under which the coordinator would write the key. It shows whether the coordinator has
   * written the remembered version.
   */
  readonly lifetime: (Lifetime & { readonly instance: number }) | undefined;
  /**
   * Whether enough owners have searched their journals, so that an earlier attempt which has taken effect would have
   * been found.
   */
  readonly isSearchComplete: boolean;
}

/**
 * Judges an update of which no earlier attempt was found. Returns undefined if it may be applied, `stale` if the client
 * must run it again on the current value, and `unconfirmed` if an earlier attempt may still take effect.
 */
export function judgeRemembered(
  { versions, vector, seen, attempt }: FunctionInput<unknown>,
  { lifetime, isSearchComplete }: Standpoint,
): Declined | undefined {
  const [last, other] = seen?.versions ?? [];
  const dot = other === undefined && last?.deleted === false ? last.dot : undefined;
  // The remembered version must still be the key's only one. That no later version exists would not suffice, because
  // the value may have expired or been removed.
  const isCurrent = dot !== undefined && seen?.versions === versions;
  const isHome = dot !== undefined && lifetime !== undefined && compareLifetimes(dot.actor, lifetime) === 0;
  if (attempt === "first") return isCurrent && isHome ? undefined : "stale";
  // If the owner that wrote the remembered version has written the key again, and that was not this update, the first
  // attempt cannot take effect: at that owner it has found the newer version, or will find it.
  const hasHomeGoneOn = dot !== undefined && vector.covers({ actor: dot.actor, n: dot.n + 1 });
  return !isCurrent && isSearchComplete && (isHome || hasHomeGoneOn) ? "stale" : "unconfirmed";
}
