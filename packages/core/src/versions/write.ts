/**
 * Applies a write at its coordinator: creates its dot, removes exactly the siblings that the context covers (I6), and
 * returns the context for the client (I7; Dynamo §4.4; Almeida et al. §5, `event` and `discard`).
 */
import { assert } from "../base/assert.js";
import { STAMP_MAX, type Stamp } from "../base/hlc.js";
import { limits } from "../base/limits.js";
import { ChainActor, lifetimeKey, type Dot, type Lifetime } from "./actor.js";
import { NO_CHAINS, lowestCoveredChain, runsDominate } from "./chain-runs.js";
import type { CausalContext } from "./context.js";
import { boundContextVector } from "./context.js";
import { newestStamp } from "./key-state.js";
import type { ConflictMode, KeyState } from "./key-state.js";
import { normalize } from "./merge.js";
import { compareOperations, type Operation } from "./operation.js";
import { encodePast, type PastOperation } from "./past-operation.js";
import { operationsOf, operationsReplaced, type Receipting } from "./retries.js";
import { boundVector } from "./retire.js";
import { compareSiblings, valueStamp } from "./sibling.js";
import type { Extension, Origin, Sibling } from "./sibling.js";
import type { VersionVector } from "./version-vector.js";

export interface WriteRequest extends Extension, Receipting {
  readonly mode: ConflictMode;
  /** The instance ID of the coordinator's data directory. */
  readonly instance: number;
  /**
   * The key's current lifetime on this node, from its local record. It determines the actor of the new dot. Undefined
   * if there is no local record, or if the node must not continue that lifetime because it may have forgotten some of
   * its dots, as after a crash.
   */
  readonly lifetime: Lifetime | undefined;
  /**
   * A new lifetime, which this node has never used for any key. The write's dot is created in this one if the key's
   * current `lifetime` can't be continued.
   */
  readonly fresh: Lifetime;
  readonly context: CausalContext;
  /**
   * The timestamp of the new version. Under last-write-wins it must exceed {@link stampFloor}. In other buckets it
   * should too, so that the timestamps shown to people follow causality.
   */
  readonly stamp: Stamp;
  /** Whether the write is a tombstone. */
  readonly deleted: boolean;
  /** When the value expires, in milliseconds since the epoch. Undefined if it never does. */
  readonly expiresAtMs?: number | undefined;
  readonly contentType: string;
  readonly value: Uint8Array;
  readonly origin: Origin;
  readonly operation?: Operation | undefined;
  /**
   * The deduplication records of versions that the client's context covers, but that the coordinator has never
   * received. The new version replaces these versions too, so it must carry their records.
   */
  readonly missing?: readonly PastOperation[];
  readonly isCurrentInstance?: (instance: number) => boolean;
}

export interface WriteResult {
  readonly state: KeyState;
  readonly dot: Dot;
  /** The context for the client: covers this write and what the request's context covered, and nothing else. */
  readonly context: CausalContext;
  /**
   * The lifetime in which the write's dot was created. The caller must store it in the key's record, in the same batch
   * as the state. If the write has started a new lifetime, this is `WriteRequest.fresh`.
   */
  readonly lifetime: Lifetime;
  /**
   * The number of actors that were removed from the key's version vector because it was too large. It is reported in a
   * metric.
   */
  readonly retired: number;
}

/**
 * The lower bound that a new write's timestamp must exceed: the largest timestamp that its context covers or its
 * coordinator holds. So a write is newer than all that it replaces, even if the coordinator's clock is behind (I14).
 */
export function stampFloor(state: KeyState, context: CausalContext): Stamp {
  return Math.max(newestStamp(state), context.stamp) as Stamp;
}

/**
 * Decides whether this node may keep creating dots in the key's current `lifetime`, after a vector has `arrived` in a
 * peer's state or a client's context. `local` is the vector that it held before.
 *
 * If the arriving vector has events of this lifetime that `local` lacks, the node has forgotten some of its own writes,
 * and could reuse their dots. Then the result is undefined, and the next write starts a new lifetime (known disaster
 * 2). Otherwise it is `lifetime`.
 */
export function lifetimeAfterMerge(
  local: VersionVector,
  instance: number,
  lifetime: Lifetime | undefined,
  arrived: VersionVector,
): Lifetime | undefined {
  if (lifetime === undefined) return undefined;
  const known = local.runsOf(instance, lifetime);
  return runsDominate(known, arrived.runsOf(instance, lifetime)) ? lifetime : undefined;
}

/**
 * Applies a client's write to the coordinator's state: creates its dot and its version, and removes the siblings that
 * its context covers.
 *
 * The caller must first search for an earlier attempt of the write (`earlierAttempt`), and use that attempt's dot if it
 * finds one. If `state` itself has the receipt of such an attempt, calling this function is a bug, and fails an
 * assertion. If only the journal has it, the write gets a duplicate version.
 */
export function write(state: KeyState, request: WriteRequest): WriteResult {
  const { context, mode, instance, touch } = request;
  const isLww = mode === "lww";
  const isNewest = request.stamp > stampFloor(state, context) || request.stamp === STAMP_MAX;
  assert(!isLww || isNewest, "a stamp exceeds all that its write replaces");
  assert(request.operation === undefined || !isKnown(state, request.operation), "an operation is minted once");

  // Under last-write-wins, a write replaces everything that its coordinator holds. The exception is a touch, which only
  // changes the expiry of the value that its client read: it must not replace a newer value.
  const yields = touch !== undefined && state.siblings.some((sibling) => valueStamp(sibling) > touch.stamp);
  const seen = isLww && !yields ? state.vector.union(context.vector) : context.vector;
  const lifetime = lifetimeToMint(state, request, seen);
  const minting = new ChainActor(instance, lifetime.boot, lifetime.birth, 0);
  const dot = nextDot(state, minting, seen);
  const clock = seen.with(dot);
  const kept = state.siblings.filter((sibling) => !seen.covers(sibling.dot));
  const held = state.siblings.filter((sibling) => seen.covers(sibling.dot));

  const dots = [dot, ...kept.map((sibling) => sibling.dot)];
  let spared: Set<string> | undefined;
  const bounded = boundVector(state.vector.union(clock), {
    bytesMax: limits.vectorBytesMax,
    keep: dots,
    minting,
    isSpared: (events) =>
      (spared ??= new Set(held.map((sibling) => lifetimeKey(sibling.dot.actor)))).has(lifetimeKey(events)),
    isCurrentInstance: request.isCurrentInstance,
  });
  const boundedClock = clock.maskedBy(bounded.vector);
  const { missing = [], receipt, stamp, origin, passedOnMax } = request;
  const replaced = [...missing, ...operationsReplaced(held, stamp, origin.fallback, passedOnMax)];
  if (receipt !== undefined) replaced.unshift({ operation: receipt, dot, stamp });
  const written = siblingOf(request, dot, boundedClock, replaced);
  const siblings = [...kept, written].sort(compareSiblings);
  return {
    state: normalize({ siblings, vector: bounded.vector }, mode),
    dot,
    context: {
      vector: boundContextVector(boundedClock, [dot]),
      stamp: Math.max(request.stamp, context.stamp) as Stamp,
    },
    lifetime,
    retired: bounded.dropped,
  };
}

export function isKnown(state: KeyState, wanted: Operation): boolean {
  return operationsOf(state).some(
    ({ operation, dot }) => compareOperations(operation, wanted) === 0 && state.vector.covers(dot),
  );
}

/**
 * Whether neither the key's state nor the client's context has any write of the given instance and lifetime, so that
 * new dots can safely be created in it.
 */
export function isUnused(lifetime: Lifetime, instance: number, state: KeyState, context: CausalContext): boolean {
  const isIn = (vector: VersionVector): boolean => vector.runsOf(instance, lifetime).length > 0;
  return !isIn(state.vector) && !isIn(context.vector);
}

/**
 * Chooses the lifetime in which the write's dot is created. Normally that is the key's current lifetime on this node.
 * The unused lifetime `request.fresh` is chosen instead if the key has no current one, if the node has forgotten some
 * of its own writes in the current one, or if that has too many chains of concurrent writes.
 */
function lifetimeToMint(state: KeyState, request: WriteRequest, seen: VersionVector): Lifetime {
  const { instance, fresh } = request;
  const current = lifetimeAfterMerge(state.vector, instance, request.lifetime, seen);
  const runs = current === undefined ? NO_CHAINS : state.vector.runsOf(instance, current);
  const isFull =
    runs.length / 2 > limits.chainRunsMax ||
    (current !== undefined && lowestCoveredChain(runs, seen.runsOf(instance, current)) >= limits.chainsMax);
  if (current !== undefined && !isFull) return current;

  assert(isUnused(fresh, instance, state, request.context), "a fresh lifetime was never used before");
  return fresh;
}

/**
 * Creates the dot for a new write. A node's writes of a key form *chains*, each with its own counter in the vector. The
 * write continues the lowest chain of which its writer has seen every write, or else starts a new chain.
 *
 * So a single counter can describe what a writer has seen of a chain, without gaps: whoever has seen a write has in
 * effect seen all earlier writes of its chain, because each of their writers had seen the one before.
 */
function nextDot(state: KeyState, minting: Lifetime & { readonly instance: number }, seen: VersionVector): Dot {
  const { instance, boot, birth } = minting;
  const chain = lowestCoveredChain(state.vector.runsOf(instance, minting), seen.runsOf(instance, minting));
  const actor = new ChainActor(instance, boot, birth, chain);
  return { actor, n: state.vector.get(actor) + 1 };
}

function siblingOf(request: WriteRequest, dot: Dot, clock: VersionVector, replaced: readonly PastOperation[]): Sibling {
  const { stamp, deleted, expiresAtMs, contentType, value, origin, operation, changes, touch } = request;
  assert(expiresAtMs === undefined || (!deleted && expiresAtMs > 0), "a value may expire, a tombstone does not");
  const past = replaced.length === 0 ? undefined : encodePast(replaced);
  return {
    dot,
    clock,
    stamp,
    deleted,
    contentType,
    value,
    origin,
    expiresAtMs,
    operation,
    replaced: past,
    changes,
    touch,
  };
}
