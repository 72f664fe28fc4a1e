/** A bucket's indexes: how far each is built, and the choice of one for a search. */
import type { IndexView } from "@kvorum/core";
import { useRef } from "preact/hooks";
import { go, link } from "../../app/router.js";
import { useResource } from "../../data/resource.js";
import { Icon } from "../../parts/icon.js";
import { Empty, Trouble } from "../../parts/states.js";
import { count, names } from "../../parts/text.js";
import { readIndexes } from "./actions.js";
import { IndexSearch } from "./index-search.js";
import type { BucketConfig } from "./types.js";

const BUILDING_EVERY_MS = 1_000;
const READY_EVERY_MS = 10_000;

interface Props {
  readonly bucket: string;
  readonly config: BucketConfig;
  /** The index that the page's address names; empty for none. */
  readonly chosen: string;
}

export function Indexes({ bucket, config, chosen }: Props) {
  const all = Object.entries(config.indexes ?? {});
  const areReady = useRef(false);
  const views = useResource((signal) => readIndexes(bucket, signal), [bucket, config.indexes, config.merge], {
    everyMs: areReady.current ? READY_EVERY_MS : BUILDING_EVERY_MS,
  });
  areReady.current = views.value?.every(({ ready }) => ready) === true;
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
                  <State of={viewOf(name)} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {views.error !== undefined && <Trouble error={views.error} again={views.again} />}
      <label class="prefix search-by">
        <span class="dim">Search by</span>
        <select value={chosen} onChange={(event) => go(addressOf(event.currentTarget.value))}>
          <option value="">the key</option>
          {all.map(([name]) => (
            <option key={name} value={name}>
              {name}
            </option>
          ))}
        </select>
      </label>
      {setting !== undefined && (
        <IndexSearch bucket={bucket} index={chosen} setting={setting} isBuilding={isBuilding(viewOf(chosen))} />
      )}
      {setting === undefined && chosen !== "" && <Empty title={`This bucket has no index ${chosen}`} />}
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

function State({ of: view }: { readonly of: IndexView | undefined }) {
  if (view === undefined) return <span class="dim">–</span>;
  if (view.ready) return <>ready</>;
  if (view.duplicates !== undefined)
    return (
      <>
        <Icon shape="open" /> {names(view.duplicates.map(({ key, sort }) => (sort ? `${key} ${sort}` : key)))} have the
        same values
      </>
    );
  const silent = view.members.filter(({ progress }) => progress === null).map(({ node }) => node);
  return (
    <>
      <Icon shape={isBuilding(view) ? "moving" : "open"} />{" "}
      {isBuilding(view) ? `${Math.floor(100 * view.progress)} % built` : "built, but not ready"}
      {silent.length > 0 && `; no response from ${names(silent)}`}
    </>
  );
}
