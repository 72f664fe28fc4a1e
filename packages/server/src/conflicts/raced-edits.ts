/** What each edit has changed that a concurrent delete had not seen. The delete has no value to compare it with (I1245). */
import { printJson, type Held, type Sibling } from "@kvorum/core";
import type { Merger } from "./merging.js";

/** Values are JSON, also for a text, and null where nothing stands. */
export interface Change {
  readonly path: string;
  readonly value: string | null;
  /** Left out if the version's record does not have it. */
  readonly before?: string | null;
}

/** For each version; undefined for a delete. */
export function racedEdits(merger: Merger, versions: readonly Sibling[]): (Change[] | undefined)[] {
  const deletes = versions.filter(({ deleted }) => deleted);
  const textOf = ({ value }: Held): string | null => (value === undefined ? null : printJson(value));
  return versions.map((edit) => {
    if (edit.deleted) return undefined;
    // A merge finds what a version has changed since the writes that all have seen. It skips deletes, so each gets the edit's value.
    const { value, contentType } = edit;
    const others = deletes.map((each) => ({ ...each, deleted: false, value, contentType, changes: undefined }));
    const [changed = []] = merger.merge([edit, ...others]).changed();
    return changed
      .filter(({ order }) => order === undefined)
      .map((each) => ({
        path: each.path,
        value: textOf(each),
        ...(each.ancestor && { before: textOf(each.ancestor) }),
      }));
  });
}
