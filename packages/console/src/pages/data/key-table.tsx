/** Keys as a table: the beginning of each value, its size, its age, and when it expires. */
import { useRef } from "preact/hooks";
import { link } from "../../app/router.js";
import type { KeyName } from "../../data/decisions.js";
import { Icon } from "../../parts/icon.js";
import { sentence } from "../../parts/states.js";
import { bytes } from "../../parts/text.js";
import { Ago, Until } from "../../parts/time.js";
import { idOf, usePreviews } from "./previews.js";
import type { Preview } from "./types.js";

export function KeyTable({
  names,
  withBuckets = false,
}: {
  readonly names: readonly KeyName[];
  readonly withBuckets?: boolean;
}) {
  const rows = useRef<HTMLTableSectionElement>(null);
  const previewOf = usePreviews(names, rows);
  return (
    <table class="grid keys-list">
      <thead>
        <tr>
          <th>Key</th>
          <th>Value</th>
          <th class="num">Size</th>
          <th class="num">Age</th>
          <th class="num">Expires</th>
        </tr>
      </thead>
      <tbody ref={rows}>
        {names.map((name) => (
          <tr key={idOf(name)}>
            <th scope="row" class="mono">
              <a href={link("data", [name.bucket, name.key])} title={name.key}>
                {withBuckets && <span class="dim">{name.bucket}/</span>}
                {name.key}
              </a>
            </th>
            <Cells name={name} preview={previewOf(name)} />
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Cells({ name, preview }: { readonly name: KeyName; readonly preview: Preview | undefined }) {
  if (preview?.newest === undefined) {
    return (
      <td colSpan={4} class="dim">
        {preview === undefined ? "" : sentence(preview.problem ?? "it has no value any more")}
      </td>
    );
  }
  const { kind, text, contentType, bytes: size, timestamp, expires } = preview.newest;
  return (
    <>
      <td class="dim">
        {preview.siblings > 1 && (
          <a class="versions" href={link("conflicts", [name.bucket, name.key])}>
            <Icon shape="open" /> {preview.siblings} versions
          </a>
        )}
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
