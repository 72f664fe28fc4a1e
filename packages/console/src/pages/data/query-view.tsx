/** A query of a bucket: its fields, which the page's address keeps, its plan, and the documents that match. */
import type { IndexSetting } from "@kvorum/core";
import { indexesToBuild, parseWithDigits } from "@kvorum/core/checks";
import { hasCode } from "../../data/api.js";
import { useResource } from "../../data/resource.js";
import { Empty } from "../../parts/states.js";
import { count, names } from "../../parts/text.js";
import { DeleteMatches, Term } from "./delete-matches.js";
import { NewIndex } from "./index-settings.js";
import { distinct, KeyTable } from "./key-table.js";
import { CheckField, entered, PAGE_ROWS, Pages, QueryField } from "./paging.js";
import { countMatches, explain, findMatches, type Plan, type Selection } from "./queries.js";
import type { BucketConfig } from "./types.js";

const SCAN = "Scan the bucket if no index fits";

interface Props {
  readonly bucket: string;
  readonly config: BucketConfig;
  /** Differs whenever the query must run again, as after a delete, or when an index has become ready. */
  readonly round: string;
  readonly changed: () => void;
}

export function QueryView(props: Props) {
  const { bucket, config, changed } = props;
  const isOrdered = config.ordered === true;
  const hasWords = Object.values(config.indexes ?? {}).some(({ words }) => words !== undefined);
  const where = filterIn(entered("where"));
  const key = isOrdered ? entered("key") : "";
  const search = hasWords ? entered("search").trim() : "";
  const prefix = entered("prefix");
  const selection = { bucket, key, prefix, where, search, scan: entered("scan") !== "" };
  const isNarrowed = where !== undefined || key + prefix + search !== "";
  return (
    <>
      <div class="index-search" role="search" aria-label="By a query">
        <div class="where">
          <QueryField name="where" label="Where" example='{"status": "open", "total": {"$gt": 100}}' />
        </div>
        <div class="range">
          {hasWords && <QueryField name="search" label="Words" />}
          {isOrdered && <QueryField name="key" label="Key" />}
          <QueryField name="prefix" label={key === "" ? "Key prefix" : "Sort key prefix"} />
          <QueryField name="order" label="Order by" example="-created, name" />
          <CheckField name="scan" label={SCAN} />
          {isNarrowed && where !== null && <DeleteMatches of={selection} isOrdered={isOrdered} changed={changed} />}
        </div>
      </div>
      {where === null ? (
        <Empty title="The filter is not a JSON object yet">
          Names and texts need double quotes, as in <code>{'{"zip": "10277"}'}</code>.
        </Empty>
      ) : (
        <Results {...props} selection={selection} />
      )}
    </>
  );
}

/** Undefined for no conditions, and null for a text that is no filter. */
function filterIn(text: string): object | null | undefined {
  try {
    const where = parseWithDigits(text.trim() || "{}");
    if (!text.trim().startsWith("{") && text.trim() !== "") return null;
    return Object.keys(where as object).length === 0 ? undefined : (where as object);
  } catch {
    return null;
  }
}

function Results({ selection, ...props }: Props & { readonly selection: Selection }) {
  const { config, round } = props;
  const paths = entered("order")
    .split(",")
    .map((path) => path.trim())
    .filter(Boolean);
  const orderBy = paths.length === 0 ? undefined : paths;
  // The list below reports what is wrong with the query, so the errors of these two are not shown.
  const plan = useResource((signal) => explain(selection, orderBy, signal), [selection, orderBy], { now: round }).value;
  const total = useResource((signal) => countMatches(selection, signal), [selection, round]).value;
  const unit = config.ordered === true ? "item" : "document";
  return (
    <>
      <section class="query-plan" aria-label="Plan">
        {plan !== undefined && <PlanOf plan={plan} selection={selection} />}
        {plan?.suggestedIndex && <Suggestion {...props} index={plan.suggestedIndex} />}
      </section>
      <p class="dim listed" role="status">
        {total !== undefined && total > 0 && `${count(total, `${unit} matches`, `${unit}s match`)}.`}
      </p>
      <Pages
        key={JSON.stringify([selection, orderBy, round])}
        load={(cursor, signal) => findMatches(selection, { orderBy, limit: PAGE_ROWS, cursor }, signal).catch(advise)}
        empty={`No ${unit} matches`}
      >
        {(found) => <KeyTable names={distinct(found)} hasManyKeys={!selection.key} />}
      </Pages>
    </>
  );
}

function Suggestion({ bucket, config, changed, index }: Props & { readonly index: IndexSetting }) {
  const on = <code>{[...(index.paths ?? []), ...(index.words ?? [])].join(", ")}</code>;
  // A plan takes no notice of an index until that is ready.
  if (indexesToBuild(config, { ...config, indexes: { index } }).length === 0)
    return <p class="range">The index on {on} is not ready yet.</p>;
  return (
    <div class="range">
      <span>An index on {on} would fit this query.</span>
      <NewIndex label="Create it…" bucket={bucket} config={config} suggested={index} changed={changed} />
    </div>
  );
}

/** The node's own advice is for programs. */
function advise(error: unknown): never {
  if (!hasCode(error, "needs-index")) throw error;
  throw new Error(`no index that is ready serves this query. Create one, or choose “${SCAN}”`);
}

function PlanOf({ plan, selection: { key, prefix } }: { readonly plan: Plan; readonly selection: Selection }) {
  const { ranges, filter, sortsInMemory } = plan;
  const indexes = [...new Set([plan.index ?? [], ranges.map(({ index }) => index)].flat())];
  const scope = key ? "the items of the key" : prefix ? "all keys with the prefix" : "the whole bucket";
  return (
    <dl class="definition">
      <div>
        <dt class="dim">Plan</dt>
        <dd>
          Reads {indexes.length === 0 ? scope : `the ${indexes.length === 1 ? "index" : "indexes"} ${names(indexes)}`}
          {sortsInMemory && ", and sorts all matches in memory"}.
        </dd>
      </div>
      <Term
        name="Ranges"
        text={names(ranges.map(({ where }) => JSON.stringify(where)).filter((text) => text !== "{}"))}
      />
      <Term name="Then tests" text={filter === null ? "" : JSON.stringify(filter)} />
    </dl>
  );
}
