/**
 * Looks for the keys of a bucket that begin with a text. Keys are not stored by name, so a rare beginning is looked for
 * in all of them: what was found is shown at once, and the search goes on.
 */
import { useLayoutEffect, useState } from "preact/hooks";
import { listKeys } from "./actions.js";

/** The rows that a list begins with, and that "Show more" adds. */
const ROWS = 200;
/** The node lists keys in no order, so only a complete list can be sorted. This many names are loaded to complete it. */
const SORTED_MAX = 1_000;
/** `cart-9` comes before `cart-10`. */
export const byName = new Intl.Collator("en", { numeric: true }).compare;

interface Found {
  readonly prefix: string;
  readonly keys: ReadonlySet<string>;
  /** Where the search goes on; undefined at its start, null when all keys were found. */
  readonly cursor: string | null | undefined;
  readonly error?: Error;
}

export interface KeySearch {
  /** The keys to show. */
  readonly keys: readonly string[];
  /** The number of all keys, once they are known. Only then are `keys` the first ones by name. */
  readonly total: number | undefined;
  readonly isSearching: boolean;
  readonly hasMore: boolean;
  readonly error: Error | undefined;
  /** Looks for more keys, or goes on after an error. */
  readonly more: () => void;
}

/** What is known of a longer beginning, while the user types: the keys that are there, and all if all were found. */
export function narrowed({ prefix: before, keys, cursor }: Found, prefix: string): Found {
  if (!prefix.startsWith(before)) return { prefix, keys: new Set(), cursor: undefined };
  const kept = new Set([...keys].filter((key) => key.startsWith(prefix)));
  return { prefix, keys: kept, cursor: cursor === null ? null : undefined };
}

function started({ prefix, keys, cursor }: Found): Found {
  return { prefix, keys, cursor };
}

export function useKeySearch(bucket: string, prefix: string): KeySearch {
  const [state, setState] = useState<Found>({ prefix, keys: new Set(), cursor: undefined });
  const [rows, setRows] = useState(ROWS);
  /** How many keys to look for. One more than can be sorted shows that there are too many. */
  const wanted = Math.max(rows, SORTED_MAX + 1);
  const [round, setRound] = useState(0);
  const found = state.prefix === prefix ? state : narrowed(state, prefix);

  useLayoutEffect(() => {
    const stop = new AbortController();
    const search = async (): Promise<void> => {
      let { keys, cursor } = found;
      let count = cursor === undefined ? 0 : keys.size;
      while (cursor !== null && count < wanted) {
        const page = await listKeys(bucket, { prefix, limit: SORTED_MAX, cursor }, stop.signal);
        if (stop.signal.aborted) return;
        keys = new Set([...keys, ...page.keys]);
        cursor = page.cursor;
        count += page.keys.length;
        setState({ prefix, keys, cursor });
      }
    };
    setState(started(found));
    search().catch((error: unknown) => {
      if (!stop.signal.aborted) setState((before) => ({ ...before, error: error as Error }));
    });
    return () => stop.abort();
  }, [bucket, prefix, wanted, round]);

  const { keys, cursor, error } = found;
  const isSearching = error === undefined && (cursor === undefined || (cursor !== null && keys.size < wanted));
  const more = (): void => {
    if (error === undefined) setRows(rows + ROWS);
    else setRound(round + 1);
  };
  const total = cursor === null ? keys.size : undefined;
  const all = total === undefined ? [...keys] : [...keys].toSorted(byName);
  return { keys: all.slice(0, rows), total, isSearching, hasMore: cursor !== null || keys.size > rows, error, more };
}
