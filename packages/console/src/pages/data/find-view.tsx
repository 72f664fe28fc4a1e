/** What "Find" has found. A name that only one key or bucket has is opened at once. */
import { isItemsBucket } from "@kvorum/core/checks";
import { useEffect, useState } from "preact/hooks";
import { go, link } from "../../app/router.js";
import { idOf } from "../../data/names.js";
import { Empty, Trouble } from "../../parts/states.js";
import { count, number } from "../../parts/text.js";
import { asWholeName, keysLike, keysNamed, SMALL_BUCKET_KEYS } from "./find.js";
import { byName } from "./key-search.js";
import { KeyTable } from "./key-table.js";
import type { Bucket, Listed } from "./types.js";

const SHOWN_MAX = 200;

export function FindView({ text, buckets }: { readonly text: string; readonly buckets: readonly Bucket[] }) {
  const [names, setNames] = useState<readonly Listed[]>([]);
  const [end, setEnd] = useState<true | Error>();
  const bucket = buckets.find(({ name, table = name }) => table === text || `${table}/` === text)?.name;
  useEffect(() => {
    const stop = new AbortController();
    const search = async (): Promise<void> => {
      const named = await keysNamed(text, buckets, stop.signal);
      if (stop.signal.aborted) return;
      const places = [...named.map((name) => [name.bucket, name.key]), ...(bucket === undefined ? [] : [[bucket]])];
      if (places.length === 1) return go(link("data", places[0]), true);
      setNames(named);
      const found = new Map(named.map((name) => [idOf(name), name]));
      for await (const more of keysLike(text, buckets, stop.signal)) {
        for (const name of more) found.set(idOf(name), name);
        setNames([...found.values()].slice(0, SHOWN_MAX));
        if (found.size >= SHOWN_MAX) return;
      }
      // A list that was cut short stays unsorted, because its gaps would look like keys that do not exist.
      const others = [...found.values()].slice(named.length);
      setNames([...named, ...others.toSorted((a, b) => byName(idOf(a), idOf(b)))]);
    };
    search().then(() => setEnd(true), setEnd);
    return () => stop.abort();
  }, []);
  const whole = asWholeName(text, buckets);
  const hasLarge = buckets.some(({ total }) => total > SMALL_BUCKET_KEYS);
  return (
    <article>
      <header class="head">
        <h1>
          <span class="dim">Keys like</span> {text}
        </h1>
        <p class="dim" role="status">
          {end === undefined
            ? "Searching…"
            : names.length === SHOWN_MAX || end !== true
              ? `Stopped after ${count(names.length, "key")}, in no particular order.`
              : `${count(names.length, "key")}.`}
          {hasLarge && ` In buckets with more than ${number(SMALL_BUCKET_KEYS)} keys, only prefix matches are shown.`}
        </p>
      </header>
      {bucket !== undefined && (
        <p class="about">
          There is also a bucket or table <a href={link("data", [bucket])}>{text}</a>.
        </p>
      )}
      {end instanceof Error && <Trouble error={end} />}
      {names.length > 0 && <KeyTable names={names} buckets={buckets} />}
      {names.length === 0 && end === true && (
        <Empty title={`No key in ${count(buckets.length, "bucket")} has this name`}>
          {whole !== undefined && !isItemsBucket(whole.bucket) && (
            <a href={link("data", [whole.bucket, whole.key])}>Write the first value of {text}</a>
          )}
        </Empty>
      )}
    </article>
  );
}
