/**
 * A counter whose merge keeps concurrent increments: each process counts in an entry of its own, and merging takes the
 * higher value of each entry (a PN-counter; Shapiro et al. 2011, §3.1.3).
 */
import { drawnOnce } from "../../base/primitives.js";

/**
 * Increments and decrements of each counting process. It is plain data, so that both `json()` and `msgpack()` can store
 * it.
 */
export interface Counter {
  readonly up: Readonly<Record<string, number>>;
  readonly down: Readonly<Record<string, number>>;
}

/**
 * Returns a random ID, the same on each call, whose start is the default name of this process's entry in a `Counter`.
 * The name must be unique, because merging would lose increments if two processes counted under one name.
 */
const processName = drawnOnce();

export const counter = {
  /** Returns the counter's current value, or 0 if the counter was never written. */
  value(of: Counter | undefined): number {
    return of === undefined ? 0 : sum(of.up) - sum(of.down);
  },

  /**
   * Returns the counter with `by` added, which may be negative. Use it in `update`: `stock.update("pen", (c) =>
   * counter.add(c, -1))`.
   *
   * `who` is the name of the entry to count in. The default is a random name for this process, whose updates of one key
   * run one after the other. Pass a name only if no other process uses it. Increments are lost if the update's read
   * lacks the latest count under this name. With sloppy quorums that can happen during a network partition, so update
   * counters through `kv.session()`, whose reads include its own earlier writes to the 10,000 keys that it has used
   * most recently.
   */
  add(to: Counter | undefined, by: number, who: string = processName().slice(0, 13)): Counter {
    if (!Number.isSafeInteger(by)) throw new RangeError(`a counter counts whole numbers, not ${by}`);
    const { up, down } = to ?? { up: {}, down: {} };
    return by >= 0 ? { up: counted(up, who, by), down } : { up, down: counted(down, who, -by) };
  },

  /**
   * Merges two versions of a counter, by taking the higher of each process's totals of increments and of decrements.
   * This merge is commutative, associative and idempotent.
   */
  merge(a: Counter, b: Counter): Counter {
    return { up: higher(a.up, b.up), down: higher(a.down, b.down) };
  },
} as const;

type Tallies = Counter["up"];

function counted(tallies: Tallies, who: string, by: number): Tallies {
  return fromEntries(new Map(Object.entries(tallies)).set(who, (ownTally(tallies, who) ?? 0) + by));
}

function higher(a: Tallies, b: Tallies): Tallies {
  const merged = new Map(Object.entries(a));
  for (const [who, tally] of Object.entries(b)) merged.set(who, Math.max(tally, merged.get(who) ?? 0));
  return fromEntries(merged);
}

/**
 * Builds the object of a counter's entries. They are sorted, so that equal counters have equal bytes.
 * `Object.fromEntries` defines fields instead of assigning them, so that `__proto__` works as a name.
 */
function fromEntries(tallies: ReadonlyMap<string, number>): Tallies {
  return Object.fromEntries([...tallies].toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

function ownTally(tallies: Tallies, who: string): number | undefined {
  return Object.hasOwn(tallies, who) ? tallies[who] : undefined;
}

function sum(tallies: Tallies): number {
  return Object.values(tallies).reduce((total, tally) => total + tally, 0);
}
