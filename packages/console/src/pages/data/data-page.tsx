/** Buckets on the left; on the right the keys of one, a key with its value, or what "Find" has found. On a phone they take turns. */
import { useState } from "preact/hooks";
import { go, link, route } from "../../app/router.js";
import { useKeys } from "../../app/keys.js";
import { get } from "../../data/api.js";
import { useResource } from "../../data/resource.js";
import { Empty, Loaded } from "../../parts/states.js";
import { BucketSettings } from "./bucket-settings.js";
import { BucketView, keysIn } from "./bucket-view.js";
import { FindView } from "./find-view.js";
import { KeyView } from "./key-view.js";
import type { Bucket } from "./types.js";

const EVERY_MS = 10_000;

export function DataPage() {
  const [chosen = "", key = ""] = route.value.parts;
  const find = route.value.query.get("find") ?? "";
  const [isNew, setNew] = useState(false);
  const buckets = useResource(
    async (signal) => (await get<{ readonly buckets: readonly Bucket[] }>("v1/buckets", { signal })).buckets,
    // A search must know the buckets as they are now.
    [find],
    { everyMs: EVERY_MS },
  );
  const all = buckets.value ?? [];
  const isLoaded = buckets.value !== undefined || buckets.error !== undefined;
  const bucket = chosen || (find === "" ? (all[0]?.name ?? "") : "");
  useKeys([{ keys: "Escape", label: "back", run: () => go(key === "" ? link("data") : link("data", [bucket])) }]);
  return (
    <div class={`inbox data ${chosen === "" && find === "" ? "shows-list" : "shows-one"}`}>
      <aside aria-label="Buckets">
        <div class="filters">
          <h1 class="on-phone">Data</h1>
          <button type="button" class="btn" onClick={() => setNew(true)}>
            New bucket…
          </button>
        </div>
        <Loaded of={buckets} what="buckets">
          {() => (
            <ul class="rows">
              {all.map((each) => (
                <li key={each.name}>
                  <a href={link("data", [each.name])} aria-current={each.name === bucket ? "true" : undefined}>
                    <span class="mono cut">{each.name}</span>
                    <span class="dim">{keysIn(each)}</span>
                    {each.consistency === "consistent" && <small class="dim">consistent</small>}
                  </a>
                </li>
              ))}
            </ul>
          )}
        </Loaded>
        {isNew && <BucketSettings close={() => setNew(false)} changed={buckets.again} />}
      </aside>
      <div class="one">
        {key !== "" && <KeyView key={`${bucket}/${key}`} bucket={bucket} name={key} />}
        {key === "" && bucket !== "" && (
          <BucketView
            key={bucket}
            bucket={bucket}
            counted={all.find(({ name }) => name === bucket)}
            changed={buckets.again}
          />
        )}
        {bucket === "" && find !== "" && isLoaded && <FindView key={find} text={find} buckets={all} />}
        {bucket === "" && find === "" && <h1 class="sr">Data</h1>}
        {bucket === "" && find === "" && buckets.value !== undefined && (
          <Empty title="No buckets">One appears with its first key, or when you make it.</Empty>
        )}
      </div>
    </div>
  );
}
