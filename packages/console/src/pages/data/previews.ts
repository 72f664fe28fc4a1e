/** Previews for the rows of a table. Each is a read in the cluster, so only rows that come near the screen get one. */
import { isItemsBucket } from "@kvorum/core/checks";
import { useEffect, useRef, useState } from "preact/hooks";
import { idOf, type KeyName } from "../../data/names.js";
import { readConfig, readPreviews, readRange } from "./actions.js";
import { itemIn, withTable } from "./tables/attributes.js";
import type { Listed, Preview } from "./types.js";

/** So many of the longest names fit into one request. */
const AT_ONCE = 32;
const SORTS_SHOWN = 5;

/** `rows`: the element whose children are the rows of `names`. */
export function usePreviews(names: readonly Listed[], rows: { readonly current: HTMLElement | null }) {
  const [, setArrived] = useState(0);
  /** Undefined while the answer is on its way. */
  const known = useRef(new Map<string, Preview | undefined>()).current;
  const load = async (wanted: readonly Listed[], read: () => Promise<readonly Preview[]>): Promise<void> => {
    for (const name of wanted) known.set(idOf(name), undefined);
    const previews = await read().catch((error: unknown) =>
      wanted.map(() => ({ siblings: 0, problem: (error as Error).message })),
    );
    for (const [at, name] of wanted.entries()) known.set(idOf(name), previews[at]);
    setArrived((count) => count + 1);
  };
  useEffect(() => {
    const nameOf = new Map([...(rows.current?.children ?? [])].map((row, at) => [row, names[at] as Listed]));
    const seen = (entries: readonly IntersectionObserverEntry[]): void => {
      const near = entries.flatMap(({ target, isIntersecting }) => (isIntersecting ? (nameOf.get(target) ?? []) : []));
      const wanted = near.filter((name) => !known.has(idOf(name)));
      for (const name of wanted) if (name.isCollection === true) void load([name], () => previewItems(name));
      for (const bucket of new Set(wanted.map((name) => name.bucket))) {
        const left = wanted.filter((name) => name.bucket === bucket && name.isCollection !== true);
        while (left.length > 0) {
          const some = left.splice(0, AT_ONCE);
          void load(some, () => readPreviews(bucket, some));
        }
      }
    };
    const observer = new IntersectionObserver(seen, { rootMargin: "400px" });
    for (const row of nameOf.keys()) observer.observe(row);
    return () => observer.disconnect();
  }, [names.map(idOf).join("\0")]);
  return (name: KeyName): Preview | undefined => known.get(idOf(name));
}

async function previewItems(name: KeyName): Promise<Preview[]> {
  const { rows, cursor } = await readRange(name, { limit: SORTS_SHOWN + 1 });
  const table = isItemsBucket(name.bucket) ? (await readConfig(name.bucket)).table : undefined;
  const names = rows
    .slice(0, SORTS_SHOWN)
    .map(({ sort, siblings }) => (table ? withTable({ ...name, sort }, table, itemIn(siblings)) : { ...name, sort }));
  return [{ siblings: 0, items: { names, hasMore: rows.length > SORTS_SHOWN || cursor !== null } }];
}
