/** Keys as a table: the beginning of each value, its size, its age, and when it expires. */
import { useRef } from "preact/hooks";
import { linkTo } from "../../app/router.js";
import { idOf, readableName, titleOf, type KeyName } from "../../data/names.js";
import { SortKey } from "../../parts/key-name.js";
import { sentence } from "../../parts/states.js";
import { bytes } from "../../parts/text.js";
import { Ago, Until } from "../../parts/time.js";
import { usePreviews } from "./previews.js";
import { VersionsLink } from "./several-versions.js";
import type { Bucket, Listed, Preview } from "./types.js";

export function KeyTable({
  names,
  buckets,
  hasManyKeys = false,
}: {
  readonly names: readonly Listed[];
  /** If the keys are of several buckets. */
  readonly buckets?: readonly Bucket[];
  /** If the items are of several keys. */
  readonly hasManyKeys?: boolean;
}) {
  const rows = useRef<HTMLTableSectionElement>(null);
  const previewOf = usePreviews(names, rows);
  const areCollections = names.every(({ isCollection }) => isCollection);
  return (
    <table class="grid keys-list">
      <thead>
        <tr>
          <th>{names[0]?.sort === undefined ? "Key" : hasManyKeys ? "Key › sort key" : "Sort key"}</th>
          {areCollections ? (
            <th colSpan={4}>Its first sort keys</th>
          ) : (
            <>
              <th>Value</th>
              <th class="num">Size</th>
              <th class="num">Age</th>
              <th class="num">Expires</th>
            </>
          )}
        </tr>
      </thead>
      <tbody ref={rows}>
        {names.map((name) => (
          <tr key={idOf(name)}>
            <th scope="row" class="mono">
              <a href={linkTo("data", name)} title={hasManyKeys ? titleOf(name) : (name.sort ?? name.key)}>
                {buckets && (
                  <span class="dim">{buckets.find((each) => each.name === name.bucket)?.table ?? name.bucket}/</span>
                )}
                {hasManyKeys && name.sort !== undefined && <span class="dim">{name.key} › </span>}
                {name.sort === undefined ? name.key : <SortKey of={name.sort} />}
              </a>
            </th>
            <Cells name={name} preview={previewOf(name)} />
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** A document that moves in an index between two pages can be on both. */
export function distinct(found: readonly KeyName[]): KeyName[] {
  return [...new Map(found.map((name) => [idOf(name), name])).values()];
}

function Cells({ name, preview }: { readonly name: KeyName; readonly preview: Preview | undefined }) {
  if (preview?.items !== undefined) {
    const { names, hasMore } = preview.items;
    return (
      <td colSpan={4} class="dim sorts">
        {names.map((item) => (
          <a key={item.sort} class="mono" href={linkTo("data", item)}>
            <SortKey of={readableName(item).sort ?? ""} />
          </a>
        ))}
        {hasMore ? "…" : names.length === 0 && "It has no items any more."}
      </td>
    );
  }
  if (preview?.newest === undefined) {
    return (
      <td colSpan={4} class="dim">
        {preview === undefined ? "" : sentence(preview.problem ?? "it has no value any more")}
      </td>
    );
  }
  const { kind, text, contentType, bytes: size, timestamp, expires } = preview.merged ?? preview.newest;
  return (
    <>
      <td class="dim">
        <VersionsLink name={name} of={preview} />
        {kind === "json" || kind === "text" ? <code>{text}</code> : contentType || "bytes"}
      </td>
      <td class="num">{bytes(size)}</td>
      <td class="num">
        <Ago at={timestamp} />
      </td>
      <td class="num">{expires === undefined ? <span class="dim">never</span> : <Until at={expires} />}</td>
    </>
  );
}
