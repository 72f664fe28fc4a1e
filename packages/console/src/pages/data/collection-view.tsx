/** The items of one key in an ordered bucket, in the order of their sort keys. */
import { useState } from "preact/hooks";
import { route } from "../../app/router.js";
import type { KeyName } from "../../data/names.js";
import { KeyTitle } from "../../parts/key-name.js";
import { readRange } from "./actions.js";
import { KeyTable } from "./key-table.js";
import { NewKey } from "./new-key.js";
import { PAGE_ROWS, Pages, QueryField, ReverseField } from "./paging.js";

export function CollectionView({ name }: { readonly name: KeyName }) {
  const [isNew, setNew] = useState(false);
  const { bucket, key } = name;
  const [prefix, start, end, reverse] = ["prefix", "start", "end", "reverse"].map(
    (each) => route.value.query.get(each) ?? "",
  );
  const query = { prefix, start, end, reverse, limit: PAGE_ROWS };
  return (
    <article>
      <header class="head">
        <KeyTitle of={name} />
        <div class="acts">
          <button type="button" class="btn" onClick={() => setNew(true)}>
            New item…
          </button>
        </div>
      </header>
      {isNew && <NewKey bucket={bucket} isOrdered of={key} close={() => setNew(false)} />}
      <div class="range">
        <QueryField name="prefix" label="Sort keys that begin with" />
        <QueryField name="start" label="from" />
        <QueryField name="end" label="before" />
        <ReverseField />
      </div>
      <Pages
        key={JSON.stringify(query)}
        load={(cursor, signal) => readRange(name, { ...query, cursor }, signal)}
        empty={prefix || start || end ? "No item is in this range" : "This key has no items"}
      >
        {(items) => <KeyTable names={items.map(({ sort }) => ({ bucket, key, sort }))} />}
      </Pages>
    </article>
  );
}
