/** One bucket: its settings in a sentence, and its keys by prefix. */
import { useState } from "preact/hooks";
import { go, link, route } from "../../app/router.js";
import { useResource } from "../../data/resource.js";
import { Empty, Loading, Trouble } from "../../parts/states.js";
import { count } from "../../parts/text.js";
import { duration } from "../../parts/time.js";
import { readConfig } from "./actions.js";
import { BucketSettings } from "./bucket-settings.js";
import { DeleteBucket, EmptyBucket } from "./destroy-bucket.js";
import { useKeySearch, type KeySearch } from "./key-search.js";
import { KeyTable } from "./key-table.js";
import { MergeSummary } from "./merge-settings.js";
import { NewKey } from "./new-key.js";
import type { Bucket, BucketConfig } from "./types.js";

interface Props {
  readonly bucket: string;
  /** Undefined for a bucket without keys and settings. */
  readonly counted: Bucket | undefined;
  readonly changed: () => void;
}

export function BucketView({ bucket, counted, changed }: Props) {
  const prefix = route.value.query.get("prefix") ?? "";
  const [open, setOpen] = useState<"settings" | "empty" | "delete" | "key">();
  const config = useResource((signal) => readConfig(bucket, signal), [bucket]);
  const search = useKeySearch(bucket, prefix);
  const close = (): void => setOpen(undefined);
  const isChanged = (): void => {
    changed();
    config.again();
    search.again();
  };
  return (
    <article>
      <header class="head">
        <h1 class="mono">{bucket}</h1>
        {counted !== undefined && <p class="dim">{keysIn(counted)}</p>}
        <div class="acts">
          <button type="button" class="btn" onClick={() => setOpen("key")}>
            New key…
          </button>
          <button type="button" class="btn" disabled={config.value === undefined} onClick={() => setOpen("settings")}>
            Settings…
          </button>
          <button type="button" class="btn" onClick={() => setOpen("empty")}>
            Empty it…
          </button>
          <button type="button" class="btn" onClick={() => setOpen("delete")}>
            Delete it…
          </button>
        </div>
      </header>
      {open === "settings" && config.value !== undefined && (
        <BucketSettings
          bucket={{ name: bucket, config: config.value, isEmpty: (counted?.total ?? 0) === 0 }}
          close={close}
          changed={isChanged}
        />
      )}
      {open === "empty" && <EmptyBucket bucket={bucket} close={close} changed={isChanged} />}
      {open === "delete" && <DeleteBucket bucket={bucket} close={close} changed={changed} />}
      {open === "key" && <NewKey bucket={bucket} close={close} />}
      <Settings of={config.value} />
      <label class="prefix">
        <span class="dim">Keys that begin with</span>
        <input
          value={prefix}
          onInput={(event) => go(link("data", [bucket], { prefix: event.currentTarget.value }), true)}
        />
      </label>
      <Keys bucket={bucket} prefix={prefix} search={search} />
    </article>
  );
}

interface KeysProps {
  readonly bucket: string;
  readonly prefix: string;
  readonly search: KeySearch;
}

function Keys({ bucket, prefix, search: { keys, isSearching, hasMore, error, more } }: KeysProps) {
  if (keys.length === 0 && isSearching) return <Loading what="keys" />;
  if (keys.length === 0 && error === undefined)
    return <Empty title={prefix === "" ? "This bucket has no keys" : "No key begins so"} />;
  return (
    <>
      {keys.length > 0 && <KeyTable names={keys.map((key) => ({ bucket, key }))} />}
      {error !== undefined && <Trouble error={error} again={more} />}
      {isSearching && (
        <p class="dim" role="status">
          Looking for more…
        </p>
      )}
      {hasMore && !isSearching && error === undefined && (
        <button type="button" class="btn" onClick={more}>
          Show more
        </button>
      )}
    </>
  );
}

export function keysIn({ total, estimated }: Bucket): string {
  return `${estimated && total > 0 ? "about " : ""}${count(total, "key")}`;
}

/** It has its height before the settings arrive, so that the table does not move. */
function Settings({ of: config }: { readonly of: BucketConfig | undefined }) {
  return (
    <p class="settings">
      {config !== undefined && inWords(config)}
      {config?.conflicts === "siblings" && config.consistency !== "consistent" && (
        <MergeSummary merge={config.merge} changes={config.changes} />
      )}
    </p>
  );
}

function inWords({ consistency, conflicts, r, w, ttl }: BucketConfig): string {
  if (consistency === "consistent") {
    const life = ttl === undefined ? "" : ` Values stay for ${duration(1_000 * ttl)}.`;
    return `Consistent: a key has one value, and of two writers only one wins. Reads and writes need most copies.${life}`;
  }
  const kept = conflicts === "siblings" ? "Keeps all versions until they are merged" : "Keeps the newest version";
  const life = ttl === undefined ? "" : `, each for ${duration(1_000 * ttl)}`;
  return `${kept}${life}. Reads wait for ${copies(r)}, writes for ${copies(w)}.`;
}

function copies(quorum: BucketConfig["r"]): string {
  if (typeof quorum === "number") return count(quorum, "copy", "copies");
  return { one: "one copy", quorum: "most copies", all: "all copies" }[quorum];
}
