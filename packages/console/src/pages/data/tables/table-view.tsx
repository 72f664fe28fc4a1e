/** A DynamoDB table: its definition, and its items or those of one partition key. Programs change both through DynamoDB's API. */
import { useRef } from "preact/hooks";
import { link, linkTo, route } from "../../../app/router.js";
import type { KeyName } from "../../../data/names.js";
import { readEntries, readRange, storedKey } from "../actions.js";
import { keysIn } from "../bucket-view.js";
import { PAGE_ROWS, Pages, QueryField, ReverseField } from "../paging.js";
import { usePreviews } from "../previews.js";
import { VersionsLink } from "../several-versions.js";
import type { Bucket, ListedItem, Page } from "../types.js";
import { columnsOf, listedItem, textOf } from "./attributes.js";
import type { Index, KeySchema, Table } from "./types.js";

const COLUMNS_MAX = 12;
const TYPES = { S: "string", N: "number", B: "binary" };

interface Props {
  readonly table: Table;
  readonly counted: Bucket | undefined;
  /** The stored text of the partition key whose items are shown; empty for all. */
  readonly of: string;
}

export function TableView({ table, counted, of: key }: Props) {
  const { bucket } = table;
  const [prefix, is = "", reverse] = ["prefix", "is", "reverse"].map((each) => route.value.query.get(each) ?? "");
  const [narrowed] = key === "" ? table.key.hash : table.key.range;
  const load = async (cursor: string | undefined, signal: AbortSignal): Promise<Page<ListedItem>> => {
    const query = { prefix, limit: PAGE_ROWS, cursor };
    if (key === "" && is === "") return readEntries(bucket, query, signal);
    const stored = key || (await storedKey(table.name, is.trim(), signal));
    if (stored === undefined) return { rows: [], cursor: null };
    return readRange({ bucket, key: stored }, { ...query, reverse }, signal);
  };
  return (
    <article>
      <header class="head">
        <h1 class="mono">{table.name}</h1>
        <p class="dim">DynamoDB table{counted !== undefined && `, ${keysIn(counted)}`}</p>
      </header>
      <Definition of={table} />
      <div class="range">
        {key !== "" && <a href={link("data", [bucket])}>‹ All items</a>}
        {narrowed?.type === "S" && <QueryField name="prefix" label={`${narrowed.name} begins with`} />}
        {key === "" && narrowed !== undefined && narrowed.type !== "S" && (
          <QueryField name="is" label={`${narrowed.name} is`} />
        )}
        {key !== "" && <ReverseField />}
      </div>
      <Pages
        key={JSON.stringify([key, prefix, is, reverse])}
        load={load}
        empty={prefix === "" && is === "" && key === "" ? "This table has no items" : "No item has such a key"}
      >
        {(entries) => <Items table={table} entries={entries} />}
      </Pages>
    </article>
  );
}

function Definition({ of: table }: { readonly of: Table }) {
  const stream = table.streams.at(-1);
  const facts = [
    ["Key", keyInWords(table.key)],
    [
      "Writes",
      table.isAvailable
        ? "Eventually consistent: accepted even during a network partition, and merged by attribute. Conflicts " +
          "are kept until you resolve them."
        : "Strongly consistent: only one of two concurrent writers succeeds. Reads and writes need a majority of " +
          "replicas.",
    ],
    ...table.localIndexes.map((index) => ["Local index", indexInWords(index)]),
    ...table.globalIndexes.map((index) => ["Global index", indexInWords(index)]),
    ...(table.ttlAttribute === undefined ? [] : [["Expiry", `At the time in ${table.ttlAttribute}`]]),
    ...(stream === undefined || stream.disabledAtMs !== undefined ? [] : [["Stream", stream.viewType]]),
    ...(table.isProtected ? [["Protection", "The table can't be deleted"]] : []),
    ["Bucket", table.bucket],
  ];
  return (
    <dl class="definition">
      {facts.map(([name, text]) => (
        <div key={`${name} ${text}`}>
          <dt class="dim">{name}</dt>
          <dd>{text}</dd>
        </div>
      ))}
    </dl>
  );
}

function keyInWords({ hash, range }: KeySchema): string {
  const list = (attributes: KeySchema["hash"]): string =>
    attributes.map(({ name, type }) => `${name} (${TYPES[type]})`).join(" and ");
  return range.length === 0 ? list(hash) : `${list(hash)}, sorted by ${list(range)}`;
}

function indexInWords({ name, key, projection: { type, attributes }, status }: Index): string {
  const held = { ALL: "all attributes", KEYS_ONLY: "only the keys", INCLUDE: `the keys and ${attributes.join(", ")}` };
  return `${name}: ${keyInWords(key)}, with ${held[type]}${status === "CREATING" ? ". It is being built" : ""}`;
}

function Items({ table, entries }: { readonly table: Table; readonly entries: readonly ListedItem[] }) {
  const { bucket, key: schema } = table;
  const items = entries.map((entry) => listedItem(table, entry));
  const all = columnsOf(table, items);
  const columns = all.slice(0, COLUMNS_MAX);
  return (
    <div class="scroll" tabIndex={0} role="region" aria-label="Table of items">
      {all.length > COLUMNS_MAX && (
        <p class="dim">
          These are {COLUMNS_MAX} of {all.length} attributes. An item's page shows all that it has.
        </p>
      )}
      <table class="grid items">
        <thead>
          <tr>
            {columns.map((name) => (
              <th key={name}>{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {entries.map(({ key, sort, merged }, row) => (
            <tr key={JSON.stringify([key, sort])}>
              {columns.map((name, at) => {
                const text = textOf(items[row]?.get(name)).slice(0, 200);
                // The last key attribute leads to the item, and one before it to all items of that partition key.
                const isItem = at === schema.range.length;
                const to = linkTo("data", { bucket, key, sort: isItem ? sort : undefined });
                return (
                  <td key={name} class="mono" title={text}>
                    {at <= schema.range.length ? <a href={to}>{text}</a> : text}
                    {isItem && merged !== undefined && <Questions name={{ bucket, key, sort }} />}
                  </td>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** A page of items does not tell whether their versions merge. */
function Questions({ name }: { readonly name: KeyName }) {
  const place = useRef<HTMLSpanElement>(null);
  const preview = usePreviews([name], place)(name);
  return (
    <span ref={place}>
      <span>{preview && <VersionsLink name={name} of={preview} />}</span>
    </span>
  );
}
