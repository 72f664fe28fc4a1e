/** One bucket: its settings in a sentence, its indexes, and its keys by prefix, by a query or by an index. */
import { useState } from "preact/hooks";
import { Empty, Loading, Trouble } from "../../parts/states.js";
import { count, number } from "../../parts/text.js";
import { duration } from "../../parts/time.js";
import { BucketSettings } from "./bucket-settings.js";
import { DeleteMatches } from "./delete-matches.js";
import { DeleteBucket, EmptyBucket } from "./destroy-bucket.js";
import { DialogButton } from "./dialog-button.js";
import { Indexes } from "./indexes.js";
import { useKeySearch } from "./key-search.js";
import { KeyTable } from "./key-table.js";
import { MergeSummary } from "./merge-settings.js";
import { SchemaSummary } from "./schema.js";
import { NewKey } from "./new-key.js";
import { entered, QueryField } from "./paging.js";
import type { Bucket, BucketConfig } from "./types.js";

interface Props {
  readonly bucket: string;
  /** Undefined for a bucket without keys and settings. */
  readonly counted: Bucket | undefined;
  readonly config: BucketConfig;
  readonly changed: () => void;
}

export function BucketView({ bucket, counted, config, changed }: Props) {
  const index = entered("index");
  const prefix = entered("prefix");
  const total = counted?.total ?? 0;
  const isOrdered = config.ordered === true;
  // A change of the bucket makes its lists start again.
  const [changes, setChanges] = useState(0);
  const isChanged = (): void => {
    changed();
    setChanges((before) => before + 1);
  };
  return (
    <article>
      <header class="head">
        <h1 class="mono">{bucket}</h1>
        {counted !== undefined && <p class="dim">{keysIn(counted)}</p>}
        <div class="acts">
          <DialogButton label={isOrdered ? "New item…" : "New key…"}>
            {(close) => <NewKey bucket={bucket} isOrdered={isOrdered} close={close} />}
          </DialogButton>
          <DialogButton label="Settings…">
            {(close) => (
              <BucketSettings
                bucket={{ name: bucket, config, isEmpty: total === 0 }}
                close={close}
                changed={isChanged}
              />
            )}
          </DialogButton>
          {/* Above a filtered list, these would seem to mean only that list. */}
          {index === "" && prefix === "" && (
            <>
              <DialogButton label="Empty it…">
                {(close) => <EmptyBucket bucket={bucket} close={close} changed={isChanged} />}
              </DialogButton>
              <DialogButton label="Delete it…">
                {(close) => <DeleteBucket bucket={bucket} close={close} changed={changed} />}
              </DialogButton>
            </>
          )}
        </div>
      </header>
      <Settings of={config} />
      <Indexes bucket={bucket} config={config} chosen={index} total={total} changes={changes} changed={isChanged} />
      {index === "" && (
        <div class="range by-key">
          <QueryField name="prefix" label="Keys that begin with" />
          {prefix !== "" && <DeleteMatches of={{ bucket, prefix }} isOrdered={isOrdered} changed={isChanged} />}
        </div>
      )}
      {index === "" && <Keys key={changes} bucket={bucket} isOrdered={isOrdered} />}
    </article>
  );
}

function Keys({ bucket, isOrdered }: { readonly bucket: string; readonly isOrdered: boolean }) {
  const prefix = entered("prefix");
  const { keys, total, isSearching, hasMore, error, more } = useKeySearch(bucket, prefix);
  if (keys.length === 0 && isSearching) return <Loading what="keys" />;
  if (keys.length === 0 && error === undefined)
    return <Empty title={prefix === "" ? "This bucket has no keys" : "No key has this prefix"} />;
  return (
    <>
      {hasMore && keys.length > 0 && (
        <p class="dim listed">
          {total === undefined
            ? `${count(keys.length, "key")} in no particular order, and there may be more. To find one, type its beginning.`
            : `The first ${number(keys.length)} of ${count(total, "key")}, by name.`}
        </p>
      )}
      {keys.length > 0 && <KeyTable names={keys.map((key) => ({ bucket, key, isCollection: isOrdered }))} />}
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

export function keysIn({ total, estimated, ordered }: Bucket): string {
  return `${estimated && total > 0 ? "about " : ""}${count(total, ordered === true ? "item" : "key")}`;
}

function Settings({ of: config }: { readonly of: BucketConfig }) {
  return (
    <>
      <p class="settings">
        {config.ordered === true && "Ordered: each key holds items, sorted by sort key. "}
        {inWords(config)}
        {config.conflicts === "siblings" && config.consistency !== "consistent" && (
          <MergeSummary merge={config.merge} changes={config.changes} />
        )}
      </p>
      <SchemaSummary schema={config.schema} />
    </>
  );
}

function inWords({ consistency, ordered, conflicts, r, w, ttl }: BucketConfig): string {
  if (consistency === "consistent") {
    const life = ttl === undefined ? "" : ` Values expire after ${duration(1_000 * ttl)}.`;
    return (
      `Strongly consistent: ${ordered === true ? "an item" : "a key"} has one value, and only one of two ` +
      `concurrent writers succeeds. Reads and writes need a majority of replicas.${life}`
    );
  }
  const kept = conflicts === "siblings" ? "Keeps all versions until they are merged" : "Keeps the newest version";
  const life = ttl === undefined ? "" : `, each for ${duration(1_000 * ttl)}`;
  return `${kept}${life}. Reads wait for ${copies(r)}, writes for ${copies(w)}.`;
}

function copies(quorum: BucketConfig["r"]): string {
  if (typeof quorum === "number") return count(quorum, "replica", "replicas");
  return { one: "one replica", quorum: "a majority of replicas", all: "all replicas" }[quorum];
}
