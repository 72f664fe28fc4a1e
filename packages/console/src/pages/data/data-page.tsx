/** Buckets on the left; on the right the keys of one, or a key with its value. On a phone they take turns. */
import { useState } from "preact/hooks";
import { go, link, route } from "../../app/router.js";
import { useKeys } from "../../app/keys.js";
import { get } from "../../data/api.js";
import { useResource } from "../../data/resource.js";
import { Empty, Loaded } from "../../parts/states.js";
import { number } from "../../parts/text.js";
import { BucketSettings } from "./bucket-settings.js";
import { BucketView } from "./bucket-view.js";
import { KeyView } from "./key-view.js";
import type { Bucket } from "./types.js";

const EVERY_MS = 10_000;

export function DataPage() {
  const [bucket = "", key = ""] = route.value.parts;
  const [isNew, setNew] = useState(false);
  const buckets = useResource(
    async (signal) => (await get<{ readonly buckets: readonly Bucket[] }>("v1/buckets", { signal })).buckets,
    [],
    { everyMs: EVERY_MS },
  );
  const all = (buckets.value ?? []).toSorted((a, b) => (a.name < b.name ? -1 : 1));
  useKeys([{ keys: "Escape", label: "back", run: () => go(key === "" ? link("data") : link("data", [bucket])) }]);
  return (
    <div class={`inbox ${bucket === "" ? "shows-list" : "shows-one"}`}>
      <aside aria-label="Buckets">
        {bucket === "" && <h1 class="sr">Buckets</h1>}
        <div class="filters">
          <button type="button" class="btn" onClick={() => setNew(true)}>
            New bucket…
          </button>
        </div>
        <Loaded of={buckets} what="buckets">
          {() => (
            <>
              {all.length === 0 && (
                <Empty title="No buckets">One appears with its first key, or when you make it.</Empty>
              )}
              <ul class="rows">
                {all.map(({ name, keys }) => (
                  <li key={name}>
                    <a href={link("data", [name])} aria-current={name === bucket ? "true" : undefined}>
                      <span class="mono cut">{name}</span>
                      <span class="dim">{number(keys)}</span>
                    </a>
                  </li>
                ))}
              </ul>
            </>
          )}
        </Loaded>
        {isNew && <BucketSettings close={() => setNew(false)} changed={buckets.again} />}
      </aside>
      <div class="one">
        {bucket === "" ? (
          <Empty title="Choose a bucket">The number beside each is how many keys it has.</Empty>
        ) : key === "" ? (
          <BucketView key={bucket} bucket={bucket} changed={buckets.again} />
        ) : (
          <KeyView key={`${bucket}/${key}`} bucket={bucket} name={key} />
        )}
      </div>
    </div>
  );
}
