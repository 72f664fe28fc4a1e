/**
 * Keeps the rows of the inbox where they are while a person reads: new conflicts wait until the person asks for them,
 * and one that an undo brings back returns to its old place.
 */
import { useReducer, useRef } from "preact/hooks";
import { idOf } from "../../data/names.js";
import type { InboxPage, ListedConflict } from "./types.js";

export interface SteadyRows {
  readonly rows: readonly ListedConflict[];
  /** How many conflicts are newer than the rows, and not shown yet. */
  readonly waiting: number;
  /** The ids of all rows that were shown, also of those that are decided, in their order. */
  readonly order: readonly string[];
}

export const NO_ROWS: SteadyRows = { rows: [], waiting: 0, order: [] };

/** The rows after a new answer of the node. `page` has the newest conflicts first. */
export function steadyRows({ rows: before, order: known }: SteadyRows, page: InboxPage): SteadyRows {
  const { conflicts, cursor } = page;
  const seen = new Set(known);
  const lastSeen = conflicts.findLastIndex((each) => seen.has(idOf(each)));
  const older = lastSeen < 0 ? [] : conflicts.slice(lastSeen + 1).map(idOf);
  const order = [...known, ...older];
  // The page has room for the newest conflicts only. Rows that are older than all of them may still be open, and stay.
  const oldest = cursor === null ? -Infinity : (conflicts.at(-1)?.since ?? -Infinity);
  const now = new Map(
    [...before.filter(({ since }) => since < oldest), ...conflicts].map((each) => [idOf(each), each]),
  );
  const rows = order.flatMap((id) => now.get(id) ?? []);
  if (rows.length === 0) return { rows: conflicts, waiting: 0, order: conflicts.map(idOf) };
  const shown = new Set(order);
  return { rows, waiting: conflicts.filter((each) => !shown.has(idOf(each))).length, order };
}

interface Held {
  readonly filter: string;
  readonly page: InboxPage | undefined;
  readonly steady: SteadyRows;
}

/** `filter`: with another one, the list begins anew. */
export function useSteadyRows(
  page: InboxPage | undefined,
  filter: string,
): SteadyRows & { readonly showAll: () => void } {
  const held = useRef<Held>({ filter, page: undefined, steady: NO_ROWS });
  const [, draw] = useReducer<number, void>((count) => count + 1, 0);
  if (held.current.filter !== filter) held.current = { filter, page: undefined, steady: NO_ROWS };
  if (page !== undefined && page !== held.current.page)
    held.current = { filter, page, steady: steadyRows(held.current.steady, page) };
  const showAll = (): void => {
    if (page !== undefined) held.current = { filter, page, steady: steadyRows(NO_ROWS, page) };
    draw();
  };
  return { ...held.current.steady, showAll };
}
