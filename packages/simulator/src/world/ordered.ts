/** The two ordered buckets of a world, and their indexes. A value is the number of its step, and then its colour. */
import type { IndexDefinition, IndexesOf } from "@kvorum/core";

export const orderedBuckets = { orders: "ordered", ledger: "ordered-consistent" } as const;
export type OrderedBucket = keyof typeof orderedBuckets;

export const COLOURS = ["blue", "red"] as const;

export const BY_COLOUR: IndexDefinition = {
  id: "by-colour",
  keysOf: ({ value }) => [
    String.fromCharCode(...value)
      .split(" ")
      .slice(1),
  ],
};

/** The indexes of which one member has heard. They differ only in their ids. */
export class KnownIndexes {
  all: readonly IndexDefinition[] = [BY_COLOUR];
  readonly of: IndexesOf = (bucket) => (bucket in orderedBuckets ? this.all : []);

  define(id: string): void {
    if (!this.all.some((known) => known.id === id)) this.all = [...this.all, { ...BY_COLOUR, id }];
  }

  drop(id: string): void {
    this.all = this.all.filter((known) => known.id !== id);
  }
}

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
