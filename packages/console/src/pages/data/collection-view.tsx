/** The items of one key in an ordered bucket, in the order of their sort keys. */
import { useState } from "preact/hooks";
import type { KeyName } from "../../data/names.js";
import { KeyTitle } from "../../parts/key-name.js";
import { readRange } from "./actions.js";
import { DeleteMatches } from "./delete-matches.js";
import { DialogButton } from "./dialog-button.js";
import { KeyTable } from "./key-table.js";
import { NewKey } from "./new-key.js";
import { entered, PAGE_ROWS, Pages, QueryField, ReverseField } from "./paging.js";

export function CollectionView({ name }: { readonly name: KeyName }) {
  const [changes, setChanges] = useState(0);
  const { bucket, key } = name;
  const [prefix = "", start, end, reverse] = ["prefix", "start", "end", "reverse"].map(entered);
  const query = { prefix, start, end, reverse, limit: PAGE_ROWS };
  return (
    <article>
      <header class="head">
        <KeyTitle of={name} />
        <div class="acts">
          <DialogButton label="New item…">
            {(close) => <NewKey bucket={bucket} isOrdered of={key} close={close} />}
          </DialogButton>
        </div>
      </header>
      <div class="range">
        <QueryField name="prefix" label="Sort keys that begin with" />
        <QueryField name="start" label="from" />
        <QueryField name="end" label="before" />
        <ReverseField />
        {/* A bulk delete takes a prefix, but no bounds. */}
        {!start && !end && (
          <DeleteMatches of={{ bucket, key, prefix }} isOrdered changed={() => setChanges((before) => before + 1)} />
        )}
      </div>
      <Pages
        key={JSON.stringify([query, changes])}
        load={(cursor, signal) => readRange(name, { ...query, cursor }, signal)}
        empty={prefix || start || end ? "No item is in this range" : "This key has no items"}
      >
        {(items) => <KeyTable names={items.map(({ sort }) => ({ bucket, key, sort }))} />}
      </Pages>
    </article>
  );
}
