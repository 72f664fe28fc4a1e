import type { IndexEntry } from "@kvorum/core";

type Pairs = readonly (readonly [string, string])[];

export function migrate(
  data: string,
  engine: string,
): Promise<{ converted: number; held: { records: Pairs; entries: readonly IndexEntry[]; facts: Pairs } }>;
