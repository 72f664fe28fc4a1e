/**
 * Judges an update whose client, of release 0.3, has not read, but starts from the one version that it last saw (decision 84, I900).
 *
 * The retry of an ordinary update becomes a sibling of the writes that it has missed. A remembered value may have missed writes
 * that ended before the call, so its update should run again instead. That is safe only if no attempt can take effect. To make this
 * knowable, only one attempt is ever applied: the first, at its home, which is the owner that wrote the remembered version and
 * has held the key since.
 */
import type { FunctionInput } from "../../../merging/write/versions-function.js";
import { compareLifetimes, type Lifetime } from "../../../versions/actor.js";
import type { Declined } from "../../../wire/put-messages.js";

/** What the coordinator knows beside the key's versions. */
export interface Standpoint {
  /** The lifetime in which it would write the key. */
  readonly lifetime: (Lifetime & { readonly instance: number }) | undefined;
  /** Whether the owners would have told of an earlier attempt in the state's past. */
  readonly isSearchComplete: boolean;
}

/** For an update of which no receipt was found. Undefined if it may be applied. */
export function judgeRemembered(
  { versions, vector, seen, attempt }: FunctionInput<unknown>,
  { lifetime, isSearchComplete }: Standpoint,
): Declined | undefined {
  const [last, other] = seen?.versions ?? [];
  const dot = other === undefined && last?.deleted === false ? last.dot : undefined;
  // A value that has expired or was reaped has no later version, so the remembered one must be found, too.
  const isCurrent = dot !== undefined && seen?.versions === versions;
  const isHome = dot !== undefined && lifetime !== undefined && compareLifetimes(dot.actor, lifetime) === 0;
  if (attempt === "first") return isCurrent && isHome ? undefined : "stale";
  // If the home's next write was not this update, it came first, and the update has found it or will find it.
  const hasHomeGoneOn = dot !== undefined && vector.covers({ actor: dot.actor, n: dot.n + 1 });
  return !isCurrent && isSearchComplete && (isHome || hasHomeGoneOn) ? "stale" : "unconfirmed";
}
