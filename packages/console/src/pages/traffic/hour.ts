/** Adds up what the members report of the last hour. Without a page, so that it can be tested alone. */
import { idOf, type KeyName } from "../../data/names.js";
import type { HotKeysDocument, MemberTraffic } from "./types.js";

/** Three minutes until there is more to show, then fifteen, then the whole hour: a chart of a new cluster would be almost empty. */
const SPANS_MS = [180_000, 900_000, 3_600_000];

/** Rates are added up. Percentiles can't be: of them the slowest member's counts. */
const figures = {
  reads: "sum",
  writes: "sum",
  failed: "sum",
  refused: "sum",
  conflicts: "sum",
  readP50: "most",
  readP99: "most",
  writeP50: "most",
  writeP99: "most",
} as const;
export type Figure = keyof typeof figures;

export interface Hour {
  /** When the first sample began, in milliseconds since the epoch. */
  readonly sinceMs: number;
  readonly everyMs: number;
  /** Null where no member has a value. */
  readonly of: Readonly<Record<Figure, readonly (number | null)[]>>;
}

export function hourOf(members: readonly MemberTraffic[]): Hour | undefined {
  const everyMs = members[0]?.everyMs;
  if (everyMs === undefined) return undefined;
  const end = Math.max(...members.map(({ since, reads }) => since / everyMs + reads.length));
  const begin = Math.min(...members.map(({ since }) => since / everyMs));
  const spanMs = SPANS_MS.find((ms) => (end - begin) * everyMs <= ms) ?? Math.max(...SPANS_MS);
  const count = Math.round(spanMs / everyMs);
  const first = end - count;
  const columnOf = (figure: Figure): readonly (number | null)[] => {
    const column = Array<number | null>(count).fill(null);
    for (const member of members)
      for (const [at, value] of member[figure].entries()) {
        const place = member.since / everyMs + at - first;
        if (value === null || place < 0) continue;
        const known = column[place] ?? 0;
        column[place] = figures[figure] === "sum" ? known + value : Math.max(known, value);
      }
    return column;
  };
  const names = Object.keys(figures) as Figure[];
  const of = Object.fromEntries(names.map((name) => [name, columnOf(name)])) as Record<Figure, (number | null)[]>;
  return { sinceMs: first * everyMs, everyMs, of };
}

/** How many requests a rate stands for, over the whole hour. */
export function totalOf({ everyMs, of }: Hour, figure: Figure): number {
  return of[figure].reduce<number>((sum, rate) => sum + ((rate ?? 0) * everyMs) / 1_000, 0);
}

export interface HotKey extends KeyName {
  readonly reads: number;
  readonly writes: number;
  /** Of all requests that reached the shown members. */
  readonly share: number;
  /** The members that were asked for it. */
  readonly nodes: readonly string[];
}

/** Each key once, with the requests of all shown members. */
export function hotKeysOf({ members }: HotKeysDocument, most: number): readonly HotKey[] {
  const total = members.reduce((sum, { requests }) => sum + requests, 0);
  const keys = new Map<string, HotKey>();
  for (const { node, keys: own } of members)
    for (const { reads, writes, ...name } of own) {
      const known = keys.get(idOf(name));
      const sum = { reads: (known?.reads ?? 0) + reads, writes: (known?.writes ?? 0) + writes };
      const share = total === 0 ? 0 : Math.min(1, (sum.reads + sum.writes) / total);
      keys.set(idOf(name), { ...name, ...sum, share, nodes: [...(known?.nodes ?? []), node] });
    }
  return [...keys.values()].sort((a, b) => b.share - a.share).slice(0, most);
}
