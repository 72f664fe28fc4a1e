/**
 * Limits the size of version vectors: above a limit, the oldest actors that no current version needs are removed
 * (Dynamo §4.4, clock truncation). Only coordinators do this, when they write. If replicas did it while merging, they
 * would repair each other forever (P3, known disaster 7).
 *
 * A shortened vector covers fewer writes, so a replaced version may return from a replica that was away. It never
 * covers more, so no write is lost.
 */
import type { Dot, Lifetime } from "./actor.js";
import { compareLifetimes, lifetimeKey } from "./actor.js";
import { NO_CHAINS, counterAt, eventfulChains, singleChain, unionRuns } from "./chain-runs.js";
import type { ChainRuns } from "./chain-runs.js";
import { compareNumbers } from "./order.js";
import { eventsBytes, vectorBytes } from "./vector-codec.js";
import { VersionVector, withRuns } from "./version-vector.js";
import type { LifetimeEvents } from "./version-vector.js";

/**
 * The fewest bytes that an instance's header takes in an encoded version vector: its ID, and the number of its entries
 * (lifetimes).
 */
const INSTANCE_HEADER_BYTES = 7;

export interface VectorBound {
  /** The size in bytes above which an encoded version vector is truncated, by removing its oldest actors. */
  readonly bytesMax: number;
  /** The dots that the version vector must still cover after it is truncated: those of the current siblings. */
  readonly keep: readonly Dot[];
  /**
   * Selects the entries (lifetimes) that truncation removes from the version vector last. Other replicas may still hold
   * replaced versions that these entries cover, and without the entries those versions would come back as siblings
   * (I660).
   */
  readonly isSpared?: ((events: LifetimeEvents) => boolean) | undefined;
  /**
   * The entry (lifetime) of the version vector in which the caller creates new dots. Truncation never removes it,
   * because its counters would start again, and a dot might be used twice.
   */
  readonly minting?: Lifetime & { readonly instance: number };
  /**
   * Whether an instance still belongs to a member. When a version vector is too large, the actors of instances that
   * have left the cluster are removed from it first. Without this function, no instance counts as having left.
   */
  readonly isCurrentInstance?: ((instance: number) => boolean) | undefined;
}

/**
 * The result of truncating a version vector. `dropped` is the number of removed actors. If it is 0, `vector` is the
 * original one.
 */
export interface BoundedVector {
  readonly vector: VersionVector;
  readonly dropped: number;
}

/**
 * Truncates a version vector to `bound.bytesMax` by removing actors. It never removes the counters that cover the dots
 * in `bound.keep`, or the entry in which the caller creates new dots (`bound.minting`), so the result may stay too
 * large. The result is deterministic.
 */
export function boundVector(vector: VersionVector, bound: VectorBound): BoundedVector {
  let excess = vectorBytes(vector) - bound.bytesMax;
  if (excess <= 0) return { vector, dropped: 0 };

  const reduced = new Map<LifetimeEvents, ChainRuns>();
  const left = lifetimesByInstance(vector);
  const kept = dotsByLifetime(bound.keep);
  let dropped = 0;
  for (const events of inOrderOfRetirement(vector, bound)) {
    if (excess <= 0) break;
    const runs = keptRuns(events, kept.get(lifetimeKey(events)) ?? []);
    const forgotten = eventfulChains(events.runs) - eventfulChains(runs);
    const saved = savedBytes(events, runs, left);
    if (forgotten === 0 || saved <= 0) continue;
    if (runs.length === 0) left.set(events.instance, (left.get(events.instance) as number) - 1);
    reduced.set(events, runs);
    dropped += forgotten;
    excess -= saved;
  }
  if (dropped === 0) return { vector, dropped };

  const lifetimes: LifetimeEvents[] = [];
  for (const events of vector.lifetimes) {
    const runs = reduced.get(events) ?? events.runs;
    if (runs.length > 0) lifetimes.push(runs === events.runs ? events : withRuns(events, runs));
  }
  return { vector: VersionVector.ofLifetimes(lifetimes), dropped };
}

function dotsByLifetime(dots: readonly Dot[]): Map<string, Dot[]> {
  const found = new Map<string, Dot[]>();
  for (const dot of dots) {
    const key = lifetimeKey(dot.actor);
    if (found.get(key)?.push(dot) === undefined) found.set(key, [dot]);
  }
  return found;
}

function lifetimesByInstance({ lifetimes }: VersionVector): Map<number, number> {
  const counts = new Map<number, number>();
  for (const { instance } of lifetimes) counts.set(instance, (counts.get(instance) ?? 0) + 1);
  return counts;
}

/**
 * A version vector that is too large is shortened by removing counters. This computes how many encoded bytes are saved
 * if its entry `events` keeps only the counters in `runs`. The result can be negative, because removing some counters
 * can break up one run of the run-length encoding into several.
 *
 * The encoding groups entries by instance, with a header for each group. `left` counts each instance's remaining
 * entries, because removing the last one also saves that header.
 */
function savedBytes(events: LifetimeEvents, runs: ChainRuns, left: ReadonlyMap<number, number>): number {
  const before = eventsBytes(events);
  if (runs.length > 0) return before - eventsBytes(withRuns(events, runs));
  return left.get(events.instance) === 1 ? before + INSTANCE_HEADER_BYTES : before;
}

/**
 * The entries (lifetimes) of a version vector in the order in which truncation removes them. Those of instances that
 * have left the cluster go first, and those that `bound.isSpared` selects go last.
 *
 * Otherwise, entries are ranked by how many newer entries the same instance has, and the one with the most goes first.
 * Ordering by the count of starts (`boot`) alone would not do: the counts of different nodes can't be compared, and a
 * node that restarts daily must not push out the recent entries of the others.
 */
function inOrderOfRetirement(vector: VersionVector, bound: VectorBound): readonly LifetimeEvents[] {
  const { lifetimes } = vector;
  const lastPlaces = new Map(lifetimes.map(({ instance }, i) => [instance, i]));
  const rank = (events: LifetimeEvents): number => {
    if (bound.isSpared?.(events) === true) return 2;
    return bound.isCurrentInstance?.(events.instance) === false ? 0 : 1;
  };
  return lifetimes
    .map((events, i) => ({ events, rank: rank(events), later: (lastPlaces.get(events.instance) as number) - i }))
    .filter(({ events }) => bound.minting === undefined || compareLifetimes(events, bound.minting) !== 0)
    .sort(
      (a, b) =>
        compareNumbers(a.rank, b.rank) ||
        compareNumbers(b.later, a.later) ||
        compareNumbers(a.events.boot, b.events.boot) ||
        compareNumbers(a.events.birth, b.events.birth) ||
        compareNumbers(a.events.instance, b.events.instance),
    )
    .map(({ events }) => events);
}

/**
 * What must remain of one entry (`events`) of a version vector when the vector is truncated: the counters that are
 * needed to cover the dots in `keep`.
 */
function keptRuns(events: LifetimeEvents, keep: readonly Dot[]): ChainRuns {
  let runs = NO_CHAINS;
  for (const { actor } of keep) {
    const n = counterAt(events.runs, actor.chain);
    if (n > 0) runs = unionRuns(runs, singleChain(actor.chain, n));
  }
  return runs;
}
