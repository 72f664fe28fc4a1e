/** Random documents and searches, and the simulator's oracle for them. */
import type { Search } from "../../../../simulator/src/check/plain-find.js";
import type { IndexFilter, IndexValue } from "../../../src/ordering/index-values.js";

export * from "../../../../simulator/src/check/plain-find.js";

/** Chooses one of a list. */
export type Pick = <T>(choices: readonly T[]) => T;

export const INDEXES = {
  byN: { paths: ["/n"] },
  byTag: { paths: ["/tags/*", "/s"] },
  byLine: { paths: ["/o/done", "/lines/*/sku", "/n"] },
} as const;
export const LOCAL_INDEXES = { ...INDEXES, mine: { paths: ["/o/done", "/s"], local: true } } as const;
/** In the ids of an ordered bucket, "k1" comes after "k10". */
export const KEYS = ["k1", "k10", "k2", "é"];

const NUMBERS = [-10, -0.5, 0, 9, 10, 1e21];
const TEXTS = ["", "a", "a\0", "ab", "b", "\uff5e", "😀"];
const TAGS = ["x", "xy", 1];

export function drawDocument(pick: Pick): Record<string, unknown> {
  const odd = (): unknown => pick([undefined, null, true, false, {}, [1], "9", 9]);
  const mostly = (usual: unknown): unknown => (pick([0, 1, 2, 3]) === 0 ? odd() : usual);
  const list = (draw: () => unknown): unknown[] => Array.from({ length: pick([0, 1, 2, 3]) }, draw);
  const document = {
    n: mostly(pick(NUMBERS)),
    s: mostly(pick(TEXTS)),
    o: mostly({ done: pick([true, false]) }),
    tags: mostly(list(() => pick(TAGS))),
    lines: list(() => mostly({ sku: pick(TAGS) })),
  };
  return JSON.parse(JSON.stringify(document)) as Record<string, unknown>;
}

export function drawSearch(pick: Pick, index: keyof typeof LOCAL_INDEXES): Search {
  const bounds = (values: readonly IndexValue[]): IndexFilter =>
    pick([{}, {}, { start: pick(values) }, { end: pick(values) }, { start: pick(values), end: pick(values) }]);
  const last = (equal: IndexValue[], values: readonly IndexValue[]): IndexFilter =>
    pick([
      { equal, ...bounds(values) },
      { equal, ...bounds(values) },
      { equal, prefix: pick(TEXTS) },
      { equal, ...bounds([false, true]) },
      { equal: [...equal, pick([...values, null, -0])] },
    ]);
  const done = pick([true, false, null]);
  const filters = {
    byN: () => last([], NUMBERS),
    byTag: () => last([pick(TAGS)], TEXTS),
    byLine: () => last([done, pick([...TAGS, null])], NUMBERS),
    mine: () => ({ key: pick(KEYS), ...pick([{}, last([done], TEXTS)]) }),
  };
  return { ...filters[index](), reverse: pick([false, true]) };
}
