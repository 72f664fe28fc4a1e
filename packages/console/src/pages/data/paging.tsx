/** Lists that the node gives in order, a page at a time, and the fields that narrow them. */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { go, link, route } from "../../app/router.js";
import { Empty, Loading, Trouble } from "../../parts/states.js";
import type { Page } from "./types.js";

export const PAGE_ROWS = 100;

interface Props<T> {
  readonly load: (cursor: string | undefined, signal: AbortSignal) => Promise<Page<T>>;
  /** The title of a list without rows. */
  readonly empty: string;
  readonly children: (rows: readonly T[]) => ComponentChildren;
}

/** Its parent gives it another `key` for each list. */
export function Pages<T>({ load, empty, children }: Props<T>) {
  const [found, setFound] = useState<{ rows: readonly T[]; cursor?: string | null; error?: Error }>({ rows: [] });
  const [wanted, setWanted] = useState({ rows: PAGE_ROWS });
  const { rows, cursor, error } = found;
  const isLoading = error === undefined && cursor !== null && rows.length < wanted.rows;
  useLayoutEffect(() => {
    const stop = new AbortController();
    // A page may be short, or empty, although more follow.
    if (isLoading) {
      load(cursor ?? undefined, stop.signal).then(
        (page) => stop.signal.aborted || setFound({ rows: [...rows, ...page.rows], cursor: page.cursor }),
        (failure: unknown) => stop.signal.aborted || setFound({ ...found, error: failure as Error }),
      );
    }
    return () => stop.abort();
  }, [found, wanted]);
  if (rows.length === 0 && error === undefined) return isLoading ? <Loading what="items" /> : <Empty title={empty} />;
  return (
    <>
      {rows.length > 0 && children(rows)}
      {error !== undefined && (
        <Trouble error={error} again={() => setFound(cursor === undefined ? { rows } : { rows, cursor })} />
      )}
      {cursor !== null && error === undefined && (
        <button
          type="button"
          class="btn"
          disabled={isLoading}
          onClick={() => setWanted({ rows: rows.length + PAGE_ROWS })}
        >
          Show more
        </button>
      )}
    </>
  );
}

/** Keeps what is typed in the page's address, under `name`. */
export function QueryField(props: {
  readonly name: string;
  readonly label: ComponentChildren;
  readonly example?: string;
  readonly isDisabled?: boolean;
}) {
  const { name, label, example, isDisabled = false } = props;
  return (
    <label class="prefix">
      <span class="dim">{label}</span>
      <input
        value={entered(name)}
        placeholder={example}
        spellcheck={false}
        disabled={isDisabled}
        autocapitalize="off"
        onInput={(event) => setQuery(name, event.currentTarget.value)}
      />
    </label>
  );
}

export function CheckField({ name, label }: { readonly name: string; readonly label: string }) {
  return (
    <label class="check">
      <input
        type="checkbox"
        checked={route.value.query.has(name)}
        onChange={(event) => setQuery(name, event.currentTarget.checked ? "true" : "")}
      />
      {label}
    </label>
  );
}

export function ReverseField() {
  return <CheckField name="reverse" label="Descending" />;
}

/** What the field with this name has. */
export function entered(name: string): string {
  return route.value.query.get(name) ?? "";
}

function setQuery(name: string, value: string): void {
  const { page, parts, query } = route.value;
  go(link(page, parts, { ...Object.fromEntries(query), [name]: value }), true);
}
