/**
 * The causal context: the versions of a key that a client has seen, and which its next write therefore replaces (Dynamo
 * §4.4, `context`).
 */
import type { Stamp } from "../base/hlc.js";
import { NO_STAMP, STAMP_MAX } from "../base/hlc.js";
import { limits } from "../base/limits.js";
import { lifetimeKey, type Dot } from "./actor.js";
import { newestStamp } from "./key-state.js";
import type { KeyState } from "./key-state.js";
import { boundVector } from "./retire.js";
import { vectorBytes } from "./vector-codec.js";
import { VersionVector, type LifetimeEvents } from "./version-vector.js";

export interface CausalContext {
  readonly vector: VersionVector;
  /**
   * The largest timestamp among the versions that the context covers. The client returns it with its next write, whose
   * coordinator may not have seen these versions. Under last-write-wins, the new write's timestamp must exceed theirs.
   */
  readonly stamp: Stamp;
}

/** The context of a write without a preceding read: it replaces nothing. */
export const EMPTY_CONTEXT: CausalContext = { vector: VersionVector.EMPTY, stamp: NO_STAMP };

/**
 * The context of a read over HTTP that found no trace of the key (I1130). Such a read would otherwise return no
 * context, and a write of a document without one overwrites whatever another client has created since. A write with
 * this context replaces nothing.
 *
 * It differs from {@link EMPTY_CONTEXT}, which a delete that had nothing to remove also returns, only in the timestamp
 * 1, which no real version has.
 */
export const FOUND_NOTHING: CausalContext = { vector: VersionVector.EMPTY, stamp: 1 as Stamp };

export function hasFoundNothing({ vector, stamp }: CausalContext): boolean {
  return stamp === FOUND_NOTHING.stamp && vector.isEmpty;
}

/** The most bytes that a token needs besides the vector (see context-token.ts). */
const TOKEN_HEADER_BYTES = 25;

/** The largest encoded vector whose token still fits into an HTTP header. */
export const CONTEXT_VECTOR_BYTES_MAX = Math.floor((limits.contextCharsMax * 3) / 4) - TOKEN_HEADER_BYTES;

/**
 * The causal context for a read that returned this state.
 *
 * `expired` is the number of expired versions that the read has left out. It is added to the context's timestamp, so
 * that the context changes when a version expires. Equal contexts then mean equal lists of versions, which matters
 * because a person who resolves a conflict may pick a version by its position (I551).
 */
export function contextOf(state: KeyState, expired = 0): CausalContext {
  const vector = boundContextVector(
    state.vector,
    state.siblings.map((sibling) => sibling.dot),
    state.siblings,
  );
  const stamp = newestStamp(state);
  return { vector, stamp: stamp === NO_STAMP ? stamp : (Math.min(stamp + expired, STAMP_MAX) as Stamp) };
}

/**
 * The context to return to a client whose retried write turns out to have been applied already, with the given `dot`
 * and `stamp`. It covers that earlier attempt, and all that the request's context covered.
 */
export function contextOfAdopted(request: CausalContext, dot: Dot, stamp: Stamp): CausalContext {
  return {
    vector: boundContextVector(request.vector.with(dot), [dot]),
    stamp: Math.max(request.stamp, stamp) as Stamp,
  };
}

/**
 * Shortens a context's version vector until it fits into the token that a client receives. A write with a shortened
 * context replaces fewer versions than its client saw. The others remain as siblings, and the next read returns them
 * again.
 *
 * The vector's entries are dropped in this order, as far as necessary:
 *
 * 1. Those that cover no dot in `keep`, and do not occur in the clocks of the versions that were `read`.
 * 2. The other entries that cover no dot in `keep`.
 * 3. Those that cover a dot in `keep`, oldest first. If `keep` is a single dot, its entry always stays.
 */
export function boundContextVector(
  vector: VersionVector,
  keep: readonly Dot[],
  read?: KeyState["siblings"],
): VersionVector {
  if (vectorBytes(vector) <= CONTEXT_VECTOR_BYTES_MAX) return vector;
  const clocks = read?.slice(0, limits.siblingsMax).map(({ clock }) => clock) ?? [];
  const spared = new Set(clocks.flatMap(({ lifetimes }) => lifetimes.map(lifetimeKey)));
  const isSpared = (events: LifetimeEvents): boolean => spared.has(lifetimeKey(events));
  const fit = boundVector(vector, { keep, isSpared, bytesMax: CONTEXT_VECTOR_BYTES_MAX }).vector;
  return boundVector(fit, { keep: keep.length === 1 ? keep : [], bytesMax: CONTEXT_VECTOR_BYTES_MAX }).vector;
}

/** The context that covers all that either `a` or `b` covers. */
export function unionOfContexts(a: CausalContext, b: CausalContext): CausalContext {
  return { vector: a.vector.union(b.vector), stamp: a.stamp > b.stamp ? a.stamp : b.stamp };
}
