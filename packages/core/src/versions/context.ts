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
   * The largest stamp of the versions covered. The client returns it with its next write, whose coordinator may not
   * have seen these versions; under last-write-wins the new stamp must exceed theirs.
   */
  readonly stamp: Stamp;
}

/** The context of a write without a preceding read: it replaces nothing. */
export const EMPTY_CONTEXT: CausalContext = { vector: VersionVector.EMPTY, stamp: NO_STAMP };

/**
 * The context of a read over HTTP that found no trace of the key (I1130). It replaces nothing either. No version has its stamp,
 * which tells it from the context of a delete that had nothing to remove.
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
 * The context of a read that returned this state. The number of `expired` versions that the read has left out raises
 * the stamp by as many ticks. So equal contexts mean equal versions, which a person may choose by their numbers (I551).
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

/** The context for a retry whose first attempt was found: covers that write and what the request's context covered. */
export function contextOfAdopted(request: CausalContext, dot: Dot, stamp: Stamp): CausalContext {
  return {
    vector: boundContextVector(request.vector.with(dot), [dot]),
    stamp: Math.max(request.stamp, stamp) as Stamp,
  };
}

/**
 * Shortens a vector until it fits into a token: first it drops chains without a dot in `keep`, then whole lifetimes,
 * oldest first. A write with a shortened context replaces fewer versions than its client saw; the others remain as
 * siblings, and the next read returns them again. What the versions in `read` have replaced goes last.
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
