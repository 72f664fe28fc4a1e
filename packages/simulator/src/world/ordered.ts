/** The two ordered buckets of a world, and their index. A value is the number of its step, and then its colour. */
import type { IndexDefinition, IndexesOf } from "@kvorum/core";

export const orderedBuckets = { orders: "ordered", ledger: "ordered-consistent" } as const;
export type OrderedBucket = keyof typeof orderedBuckets;

export const COLOURS = ["blue", "red"] as const;

export const BY_COLOUR: IndexDefinition = {
  id: "by-colour",
  keyOf: (value) =>
    String.fromCharCode(...value)
      .split(" ")
      .slice(1),
};

export const indexesOf: IndexesOf = (bucket) => (bucket in orderedBuckets ? [BY_COLOUR] : []);

/** Each step moves an item in the index. */
export function colourAt(step: number): string {
  return COLOURS[step % COLOURS.length] as string;
}

export function valueAt(step: number): Uint8Array {
  return Uint8Array.from(`${step} ${colourAt(step)}`, (character) => character.charCodeAt(0));
}

export function stepIn(value: Uint8Array): number {
  return Number.parseInt(String.fromCharCode(...value), 10);
}
