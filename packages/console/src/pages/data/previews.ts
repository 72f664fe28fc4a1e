/** Previews for the rows of a table. Each is a read in the cluster, so only rows that come near the screen get one. */
import { useEffect, useRef, useState } from "preact/hooks";
import type { KeyName } from "../../data/decisions.js";
import { readPreviews } from "./actions.js";
import type { Preview } from "./types.js";

const AT_ONCE = 50;

/** `rows`: the element whose children are the rows of `names`. */
export function usePreviews(names: readonly KeyName[], rows: { readonly current: HTMLElement | null }) {
  const [, setArrived] = useState(0);
  /** Undefined while the answer is on its way. */
  const known = useRef(new Map<string, Preview | undefined>()).current;
  const load = async (bucket: string, keys: readonly string[]): Promise<void> => {
    for (const key of keys) known.set(idOf({ bucket, key }), undefined);
    const previews = await readPreviews(bucket, keys).catch((error: unknown) =>
      keys.map((key) => ({ key, siblings: 0, problem: (error as Error).message })),
    );
    for (const preview of previews) known.set(idOf({ bucket, key: preview.key }), preview);
    setArrived((count) => count + 1);
  };
  useEffect(() => {
    const nameOf = new Map([...(rows.current?.children ?? [])].map((row, at) => [row, names[at] as KeyName]));
    const seen = (entries: readonly IntersectionObserverEntry[]): void => {
      const near = entries.flatMap(({ target, isIntersecting }) => (isIntersecting ? (nameOf.get(target) ?? []) : []));
      const wanted = near.filter((name) => !known.has(idOf(name)));
      for (const bucket of new Set(wanted.map((name) => name.bucket))) {
        const keys = wanted.filter((name) => name.bucket === bucket).map(({ key }) => key);
        for (let at = 0; at < keys.length; at += AT_ONCE) void load(bucket, keys.slice(at, at + AT_ONCE));
      }
    };
    const observer = new IntersectionObserver(seen, { rootMargin: "400px" });
    for (const row of nameOf.keys()) observer.observe(row);
    return () => observer.disconnect();
  }, [names.map(idOf).join("\0")]);
  return (name: KeyName): Preview | undefined => known.get(idOf(name));
}

export function idOf({ bucket, key }: KeyName): string {
  return `${bucket}/${key}`;
}
