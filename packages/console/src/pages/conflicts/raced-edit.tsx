/** What an edit has changed since the value that a concurrent delete removed. Taking the delete discards this. */
import { Comparer } from "@kvorum/core/checks";
import { diffWordsWithSpace } from "diff";
import { useMemo } from "preact/hooks";
import { count } from "../../parts/text.js";
import { PartText } from "./part-text.js";
import type { Version } from "./types.js";

const SHOWN_MAX = 20;

export function RacedEdit({ version: { edits, kind, dot } }: { readonly version: Version }) {
  const comparer = useMemo(() => new Comparer(diffWordsWithSpace), [dot]);
  if (edits === undefined || (kind !== "json" && kind !== "text")) return null;
  // The whole new value follows anyway.
  if (edits.every(({ path, before }) => path === "" && before === undefined))
    return <p class="dim">What this version has changed is not recorded.</p>;
  const isJson = kind === "json";
  const plain = (json: string): string => (isJson ? json : (JSON.parse(json) as string));
  const shown = (json: string, other: string | null | undefined) => (
    <PartText text={plain(json)} isJson={isJson} beside={other ? plain(other) : undefined} comparer={comparer} />
  );
  return (
    <div class="raced-edit">
      <h3>Changes that the delete has not seen</h3>
      <dl>
        {edits.slice(0, SHOWN_MAX).map(({ path, before, value }) => (
          <div key={path}>
            <dt class="mono">{path || (isJson ? "the value" : "the text")}</dt>
            <dd>
              {typeof before === "string" && <del>{shown(before, value)}</del>}
              <span class="dim">{value === null ? "removed" : before === null ? "added:" : "changed to"}</span>
              {value !== null && <ins>{shown(value, before)}</ins>}
            </dd>
          </div>
        ))}
      </dl>
      {edits.length > SHOWN_MAX && <p class="dim">and {count(edits.length - SHOWN_MAX, "more change")}</p>}
    </div>
  );
}
