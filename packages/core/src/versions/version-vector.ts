/**
 * Version vectors: sets of events (writes) that contain, with each event, all earlier ones of the same actor (Dynamo
 * §4.4; Parker et al. 1983).
 *
 * A write continues an actor's chain only if its writer has seen all of that chain, and otherwise starts a new chain.
 * So every clock has this form without gaps, and "happened before" is the same as "is dominated" (decision 4).
 */
import type { Actor, Dot, Lifetime } from "./actor.js";
import { compareLifetimes, formatActor } from "./actor.js";
import {
  NO_CHAINS,
  commonRuns,
  counterAt,
  eventfulChains,
  maskRuns,
  runsDominate,
  setBack,
  singleChain,
  unionRuns,
} from "./chain-runs.js";
import type { ChainRuns } from "./chain-runs.js";
import { compareNumbers } from "./order.js";

/**
 * One entry of a version vector: the counters of all chains of writes in one lifetime of the key on one node. It is a
 * class because V8 handles large numbers faster in a class than in an object literal (see `ChainActor`).
 */
export class LifetimeEvents implements Lifetime {
  constructor(
    readonly instance: number,
    readonly boot: number,
    readonly birth: number,
    readonly runs: ChainRuns,
  ) {}
}

/**
 * How a version vector relates to another. `before` means that the other contains all of its events and more, and
 * `after` is the reverse.
 */
export type CausalOrder = "equal" | "before" | "after" | "concurrent";

/**
 * A vector with more entries (lifetimes) than this is searched by binary search, and a smaller one linearly. Only a
 * faulty member would send a vector with thousands.
 */
const LINEAR_MAX = 16;

/**
 * An immutable version vector, whose counters are grouped by lifetime of the key on a node. Most vectors have only one
 * to three lifetimes, so lookups are usually linear.
 */
export class VersionVector {
  static readonly EMPTY = new VersionVector([]);

  /** `lifetimes` must be sorted and distinct, with canonical runs that are not empty. */
  private constructor(readonly lifetimes: readonly LifetimeEvents[]) {}

  /**
   * Creates a vector without checking its entries. The caller, such as a decoder, must ensure that they are sorted and
   * distinct, with canonical runs that are not empty.
   */
  static ofLifetimes(lifetimes: readonly LifetimeEvents[]): VersionVector {
    return lifetimes.length === 0 ? VersionVector.EMPTY : new VersionVector(lifetimes);
  }

  /** The smallest vector that covers the dot: it contains that dot and all earlier ones of its actor. */
  static of(dot: Dot): VersionVector {
    const { instance, boot, birth, chain } = dot.actor;
    return new VersionVector([new LifetimeEvents(instance, boot, birth, singleChain(chain, dot.n))]);
  }

  get isEmpty(): boolean {
    return this.lifetimes.length === 0;
  }

  /**
   * The run-length encoded counters of one lifetime's chains, or {@link NO_CHAINS} if the vector has no events of that
   * lifetime.
   */
  runsOf(instance: number, lifetime: Lifetime): ChainRuns {
    if (this.lifetimes.length > LINEAR_MAX) {
      const { boot, birth } = lifetime;
      return this.lifetimes[this.placeOf({ instance, boot, birth })]?.runs ?? NO_CHAINS;
    }
    for (const events of this.lifetimes) {
      if (events.instance === instance && events.boot === lifetime.boot && events.birth === lifetime.birth) {
        return events.runs;
      }
    }
    return NO_CHAINS;
  }

  /** The index of a lifetime; -1 if the vector has no events of it. */
  placeOf(lifetime: Lifetime & { readonly instance: number }): number {
    let low = 0;
    let high = this.lifetimes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order = compareLifetimes(this.lifetimes[middle] as LifetimeEvents, lifetime);
      if (order === 0) return middle;
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return -1;
  }

  /** The number of the actor's events in this vector. */
  get(actor: Actor): number {
    return counterAt(this.runsOf(actor.instance, actor), actor.chain);
  }

  covers(dot: Dot): boolean {
    return this.get(dot.actor) >= dot.n;
  }

  /** Whether this vector contains every event of `other`. */
  dominates(other: VersionVector): boolean {
    if (this === other) return true;
    let i = 0;
    for (const theirs of other.lifetimes) {
      while (i < this.lifetimes.length && compareLifetimes(this.lifetimes[i] as LifetimeEvents, theirs) < 0) i++;
      const mine = this.lifetimes[i];
      if (mine === undefined || compareLifetimes(mine, theirs) !== 0) return false;
      if (!runsDominate(mine.runs, theirs.runs)) return false;
    }
    return true;
  }

  equals(other: VersionVector): boolean {
    return this.lifetimes.length === other.lifetimes.length && this.dominates(other) && other.dominates(this);
  }

  compare(other: VersionVector): CausalOrder {
    const above = this.dominates(other);
    const below = other.dominates(this);
    if (above) return below ? "equal" : "after";
    return below ? "before" : "concurrent";
  }

  /**
   * The events of both vectors. Returns one of the two if it contains the other, so that callers can tell by identity
   * that nothing was added.
   */
  union(other: VersionVector): VersionVector {
    if (this.dominates(other)) return this;
    if (other.dominates(this)) return other;
    const union: LifetimeEvents[] = [];
    let i = 0;
    let j = 0;
    while (i < this.lifetimes.length || j < other.lifetimes.length) {
      const mine = this.lifetimes[i];
      const theirs = other.lifetimes[j];
      const order = mine === undefined ? 1 : theirs === undefined ? -1 : compareLifetimes(mine, theirs);
      if (order === 0) union.push(unionEvents(mine as LifetimeEvents, theirs as LifetimeEvents));
      else union.push((order < 0 ? mine : theirs) as LifetimeEvents);
      if (order <= 0) i++;
      if (order >= 0) j++;
    }
    return new VersionVector(union);
  }

  /** The events that both vectors have. */
  intersection(other: VersionVector): VersionVector {
    const common = this.lifetimes.map((events) =>
      withRuns(events, commonRuns(events.runs, other.runsOf(events.instance, events))),
    );
    return VersionVector.ofLifetimes(common.filter(({ runs }) => runs.length > 0));
  }

  with(dot: Dot): VersionVector {
    return this.covers(dot) ? this : this.union(VersionVector.of(dot));
  }

  /**
   * A copy of this vector without the write `dot`, which must be the last write of its actor that the vector covers.
   */
  before({ actor, n }: Dot): VersionVector {
    const earlier: LifetimeEvents[] = [];
    for (const events of this.lifetimes) {
      const isActor = events.instance === actor.instance && compareLifetimes(events, actor) === 0;
      const runs = isActor ? setBack(events.runs, actor.chain, n - 1) : events.runs;
      if (runs.length > 0) earlier.push(isActor ? withRuns(events, runs) : events);
    }
    return VersionVector.ofLifetimes(earlier);
  }

  /** A copy of this vector that keeps only the counters of actors which also occur in `mask`. */
  maskedBy(mask: VersionVector): VersionVector {
    if (mask.dominates(this)) return this;
    const masked: LifetimeEvents[] = [];
    for (const events of this.lifetimes) {
      const runs = maskRuns(events.runs, mask.runsOf(events.instance, events));
      if (runs.length > 0) masked.push(withRuns(events, runs));
    }
    return VersionVector.ofLifetimes(masked);
  }

  /**
   * Every actor with its number of events, in canonical order. Expands all runs: for people and tests, not for
   * frequently executed code.
   */
  *entries(): Generator<readonly [Actor, number]> {
    for (const { instance, boot, birth, runs } of this.lifetimes) {
      let chain = 0;
      for (let i = 0; i < runs.length; i += 2) {
        const end = chain + (runs[i] as number);
        const n = runs[i + 1] as number;
        if (n === 0) chain = end;
        for (; chain < end; chain++) yield [{ instance, boot, birth, chain }, n];
      }
    }
  }
}

function unionEvents(a: LifetimeEvents, b: LifetimeEvents): LifetimeEvents {
  const runs = unionRuns(a.runs, b.runs);
  return runs === a.runs ? a : runs === b.runs ? b : withRuns(a, runs);
}

export function withRuns({ instance, boot, birth }: LifetimeEvents, runs: ChainRuns): LifetimeEvents {
  return new LifetimeEvents(instance, boot, birth, runs);
}

/** A total order for canonical sorting, unrelated to causality. */
export function orderVectors(a: VersionVector, b: VersionVector): number {
  if (a === b) return 0;
  const shared = Math.min(a.lifetimes.length, b.lifetimes.length);
  for (let i = 0; i < shared; i++) {
    const x = a.lifetimes[i] as LifetimeEvents;
    const y = b.lifetimes[i] as LifetimeEvents;
    const order = compareLifetimes(x, y) || orderRuns(x.runs, y.runs);
    if (order !== 0) return order;
  }
  return compareNumbers(a.lifetimes.length, b.lifetimes.length);
}

function orderRuns(a: ChainRuns, b: ChainRuns): number {
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) {
    const order = compareNumbers(a[i] as number, b[i] as number);
    if (order !== 0) return order;
  }
  return compareNumbers(a.length, b.length);
}

/**
 * The most actors of a version's vector clock that a response to a client lists. Clocks are run-length encoded, so a
 * few kilobytes can stand for millions of actors, and listing them one by one would fill the memory.
 */
export const SHOWN_ACTORS_MAX = 65_536;

/**
 * The clock that a response shows for a version: its real clock, or only its dot if the clock has too many actors to
 * list.
 */
export function shownClock(clock: VersionVector, dot: Dot): VersionVector {
  const actors = clock.lifetimes.reduce((sum, { runs }) => sum + eventfulChains(runs), 0);
  return actors > SHOWN_ACTORS_MAX ? VersionVector.of(dot) : clock;
}

export function countEvents({ lifetimes }: VersionVector): number {
  let count = 0;
  for (const { runs } of lifetimes)
    for (let i = 0; i < runs.length; i += 2) count += (runs[i] as number) * (runs[i + 1] as number);
  return count;
}

/** `{"<actor>": n}`: the JSON form in which people compare versions. */
export function clockJson(vector: VersionVector): Record<string, number> {
  const json: Record<string, number> = {};
  for (const [actor, n] of vector.entries()) json[formatActor(actor)] = n;
  return json;
}
