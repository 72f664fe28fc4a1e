/** The name of a key or an item. The bucket stands back; in a page's title it leads to its other keys, and an item's key to its other items. */
import { link } from "../app/router.js";
import { readableName, type KeyName } from "../data/names.js";

export function KeyTitle({ of: name }: { readonly of: KeyName }) {
  const { bucket, key, sort } = readableName(name);
  return (
    <h1 class="mono">
      <a class="dim" href={link("data", [name.bucket])}>
        {bucket}
      </a>
      <span class="dim">/</span>
      {sort === undefined ? (
        key
      ) : (
        <>
          <a class="dim" href={link("data", [name.bucket, name.key])}>
            {key}
          </a>
          <span class="dim"> › </span>
          <SortKey of={sort} />
        </>
      )}
    </h1>
  );
}

export function KeyLabel({ of: name }: { readonly of: KeyName }) {
  const { bucket, key, sort } = readableName(name);
  return (
    <>
      <span class="dim">{bucket}/</span>
      {key}
      {sort !== undefined && (
        <>
          <span class="dim"> › </span>
          <SortKey of={sort} />
        </>
      )}
    </>
  );
}

export function SortKey({ of: sort }: { readonly of: string }) {
  return sort === "" ? <em>empty sort key</em> : <>{sort}</>;
}
