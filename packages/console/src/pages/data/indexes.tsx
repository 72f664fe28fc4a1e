/** A bucket's indexes: how far each is built, and the choice between a search by key, by a query and by one of them. */
import type { IndexView } from "@kvorum/core";
import { useRef } from "preact/hooks";
import { go, link } from "../../app/router.js";
import { useResource } from "../../data/resource.js";
import { Icon } from "../../parts/icon.js";
import { Empty, Trouble } from "../../parts/states.js";
import { count, names } from "../../parts/text.js";
import { readIndexes } from "./actions.js";
import { IndexSearch } from "./index-search.js";
import { NewIndex, RemoveIndex } from "./index-settings.js";
import { QueryView } from "./query-view.js";
import type { BucketConfig } from "./types.js";

/** Stands for a query in the place of an index's name, which it cannot be. */
const ANY_INDEX = "*";
const BUILDING_EVERY_MS = 1_000;
const READY_EVERY_MS = 10_000;

interface Props {
  readonly bucket: string;
  readonly config: BucketConfig;
  /** The index that the page's address names; empty for none. */
  readonly chosen: string;
  /** How many keys or items the bucket has. */
  readonly total: number;
  /** How often this page has changed the bucket. */
  readonly changes: number;
  readonly changed: () => void;
}

export function Indexes({ bucket, config, chosen, total, changes, changed }: Props) {
  const all = Object.entries(config.indexes ?? {});
  const inputs = JSON.stringify([bucket, config.indexes, config.merge]);
  const readyFor = useRef("");
  const views = useResource(async (signal) => (all.length === 0 ? [] : await readIndexes(bucket, signal)), [inputs], {
    everyMs: readyFor.current === inputs ? READY_EVERY_MS : BUILDING_EVERY_MS,
    now: changes,
  });
  readyFor.current = views.value?.every(({ ready }) => ready) === true ? inputs : "";
  const round = JSON.stringify([changes, views.value?.map(({ name, ready }) => ready && name) ?? []]);
  const viewOf = (name: string): IndexView | undefined => views.value?.find((view) => view.name === name);
  const setting = all.find(([name]) => name === chosen)?.[1];
  const addressOf = (index: string): string => link("data", [bucket], { index });
  return (
    <>
      {all.length > 0 && (
        <table class="grid indexes">
          <thead>
            <tr>
              <th>Index</th>
              <th>Sorted by</th>
              <th>State</th>
            </tr>
          </thead>
          <tbody>
            {all.map(([name, { paths = [], words, local, unique }]) => (
              <tr key={name}>
                <th scope="row" class="mono">
                  <a href={addressOf(name)}>{name}</a>
                </th>
                <td>
                  <code>{paths.join(", ")}</code>
                  {words !== undefined && (
                    <>
                      <span class="dim"> the words of </span>
                      <code>{words.join(", ")}</code>
                    </>
                  )}
                  {unique === true && <span class="dim"> unique</span>}
                  {local === true && <span class="dim"> within each key</span>}
                  <Sample of={viewOf(name)} />
                </td>
                <td>
                  <State of={viewOf(name)} total={total} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {views.error !== undefined && <Trouble error={views.error} again={views.again} />}
      <div class="range search-by">
        <label class="prefix">
          <span class="dim">Search by</span>
          <select value={chosen} onChange={(event) => go(addressOf(event.currentTarget.value))}>
            <option value="">the key</option>
            <option value={ANY_INDEX}>a query</option>
            {all.map(([name]) => (
              <option key={name} value={name}>
                {name}
              </option>
            ))}
          </select>
        </label>
        <NewIndex label="New index…" bucket={bucket} config={config} changed={changed} />
        {setting !== undefined && <RemoveIndex key={chosen} bucket={bucket} index={chosen} changed={changed} />}
      </div>
      {chosen === ANY_INDEX || setting?.words !== undefined ? (
        <QueryView bucket={bucket} config={config} round={round} changed={changed} />
      ) : setting !== undefined ? (
        <IndexSearch
          key={changes}
          bucket={bucket}
          index={chosen}
          setting={setting}
          isBuilding={isBuilding(viewOf(chosen))}
        />
      ) : (
        chosen !== "" && <Empty title={`This bucket has no index ${chosen}`} />
      )}
    </>
  );
}

/** An index is also not ready while too many members are down. */
function isBuilding(view: IndexView | undefined): boolean {
  return view?.ready === false && view.progress < 1;
}

function Sample({ of: view }: { readonly of: IndexView | undefined }) {
  if (view?.sample === undefined || view.sample.documents === 0) return null;
  const { documents, isWhole, withPath } = view.sample;
  return (
    <>
      {view.paths.map((path, at) => (
        <small key={at} class={withPath[at] === 0 ? "sample" : "sample dim"}>
          {withPath[at] === 0 && <Icon shape="open" />} <code>{path}</code> has a value in {withPath[at] || "none"} of{" "}
          {isWhole ? "" : "the first "}
          {count(documents, "document")}
        </small>
      ))}
    </>
  );
}

function State({ of: view, total }: { readonly of: IndexView | undefined; readonly total: number }) {
  if (view === undefined) return <span class="dim">–</span>;
  if (view.ready) return <>ready</>;
  if (view.duplicates !== undefined)
    return (
      <>
        <Icon shape="open" /> {names(view.duplicates.map(({ key, sort }) => (sort ? `${key} ${sort}` : key)))} have the
        same values
      </>
    );
  const left = Math.round(total * (1 - view.progress));
  const silent = view.members.filter(({ progress }) => progress === null).map(({ node }) => node);
  return (
    <>
      <Icon shape={isBuilding(view) ? "moving" : "open"} />{" "}
      {isBuilding(view)
        ? `${Math.floor(100 * view.progress)} % built${left > 0 ? `, about ${count(left, "document")} left` : ""}`
        : "built, but not ready"}
      {silent.length > 0 && `; no response from ${names(silent)}`}
    </>
  );
}
