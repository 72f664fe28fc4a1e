/** The buckets that all sites share. */
import { idOf, namesOf, type BucketChange, type Primitives } from "@kvorum/core";

export const RULES = { "/sum": "sum", "/patches": "set" } as const;

/** Each site adds them to `papers` at a time of its own. */
export const INDEXES = {
  bySum: { paths: ["/sum"] },
  byPatch: { paths: ["/patches/*"] },
} as const;

export const linkedBuckets = {
  carts: { conflicts: "siblings" },
  items: { ordered: true },
  latest: { conflicts: "lww" },
  papers: { merge: RULES },
} as const satisfies Record<string, BucketChange>;

export type LinkedBucket = keyof typeof linkedBuckets;

/** Each key begins with one of these, and so may a link. One contains another, and one nearly does. */
export const PREFIXES = ["a:", "a:b:", "ab:"] as const;

export function prefixOf(number: number): string {
  return PREFIXES[number % PREFIXES.length] as string;
}

/** A key is named `bucket/key`, and an item `items/key/sort`. */
export function idOfName(primitives: Primitives, name: string): Uint8Array {
  const [bucket = "", key = "", sort] = name.split("/");
  return idOf(primitives, bucket, key, sort === undefined ? "plain" : "ordered", sort);
}

/** Undefined for a key of another bucket. */
export function nameOfId(primitives: Primitives, id: Uint8Array): string | undefined {
  const { bucket, key, sort } = namesOf(primitives, id);
  return bucket in linkedBuckets ? [bucket, key, sort ?? []].flat().join("/") : undefined;
}
