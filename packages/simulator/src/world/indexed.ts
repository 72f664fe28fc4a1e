/** The buckets of documents that have indexes in their settings, and the values and searches that clients draw for them. */
import { isConsistentKind, isOrderedKind } from "@kvorum/core";
import type { BucketChange, IndexSetting, IndexValue, MergeRules, Rng } from "@kvorum/core";
import type { Search } from "../check/plain-find.js";

export const indexedBuckets = {
  todos: "ordered",
  issues: "plain",
  bookings: "ordered-consistent",
  seats: "consistent",
} as const;
export type IndexedBucket = keyof typeof indexedBuckets;

export const INDEXES = {
  byN: { paths: ["/n"] },
  byS: { paths: ["/s", "/n"] },
  byTag: { paths: ["/tags/*", "/s"] },
  mine: { paths: ["/done", "/n"], local: true },
} as const satisfies Record<string, IndexSetting>;
export type IndexName = keyof typeof INDEXES;

export const RULES: readonly MergeRules[] = [{}, { "/n": "sum" }, { "/n": "sum" }, { "/n": "max" }];

export interface Fields {
  readonly n: number;
  readonly s?: IndexValue | undefined;
  readonly done?: boolean;
  readonly tags?: readonly IndexValue[];
}

/** In the ids of an ordered bucket, "k1" comes after "k10". */
export const KEYS = ["k1", "k10", "k2"];
const NUMBERS = [-10, -0, 0, 0.5, 9, 10];
/** JavaScript sorts the last two strings the other way round than UTF-8 does. */
const MIXED = [null, false, 9, "", "a", "ab", "\uff5e", "😀"];
const TAGS = ["x", "xy", 1];

export function kindSettingsOf(bucket: IndexedBucket): BucketChange {
  const kind = indexedBuckets[bucket];
  return { ordered: isOrderedKind(kind), consistency: isConsistentKind(kind) ? "consistent" : "available" };
}

export function indexNamesOf(bucket: IndexedBucket): IndexName[] {
  return (Object.keys(INDEXES) as IndexName[]).filter(
    (name) => name !== "mine" || isOrderedKind(indexedBuckets[bucket]),
  );
}

export function indexSettingsOf(bucket: IndexedBucket): BucketChange {
  return { indexes: Object.fromEntries(indexNamesOf(bucket).map((name) => [name, INDEXES[name]])) };
}

export function drawFields(rng: Rng): Fields {
  const tags = Array.from({ length: rng.below(4) }, () => rng.pick(TAGS));
  return { n: rng.pick(NUMBERS), s: rng.pick([...MIXED, undefined]), done: rng.chance(0.3), tags };
}

/** Most searches are wide, so that they have several pages. */
export function drawSearch(rng: Rng, index: IndexName): Search {
  const onNext = (equal: IndexValue[], values: readonly IndexValue[]): Search => {
    const bound = rng.pick(values);
    const prefix = typeof bound === "string" ? { prefix: bound } : {};
    return { equal, ...rng.pick([{}, {}, {}, { start: bound }, { end: bound }, { equal: [...equal, bound] }, prefix]) };
  };
  const filters = {
    byN: () => onNext([], NUMBERS),
    byS: () => (rng.chance(0.7) ? onNext([], MIXED) : onNext([rng.pick(MIXED)], NUMBERS)),
    byTag: () => onNext([rng.pick(TAGS)], MIXED),
    mine: () => ({ key: rng.pick(KEYS), ...(rng.chance(0.5) && onNext([rng.chance(0.3)], NUMBERS)) }),
  };
  return { ...filters[index](), reverse: rng.chance(0.5) };
}
