/**
 * Finds what each edit has changed that a concurrent delete had not seen. The usual comparison of versions cannot show
 * that, because a delete has no value (I1245).
 */
import { printJson, type Held, type Sibling } from "@kvorum/core";
import type { Merger } from "./merging.js";

/**
 * One path that an edit has changed concurrently with a delete of the key. Its values are JSON text, even if the key
 * holds plain text, and null if the path has no value.
 */
export interface Change {
  readonly path: string;
  readonly value: string | null;
  /** The value before the change. Missing if the version's change record does not have it. */
  readonly before?: string | null;
}

/**
 * For a key that was deleted and edited concurrently: the paths that each version has changed without the deletes
 * having seen it, in the order of `versions`. An element is undefined for a delete. The reordering of a list is not
 * reported.
 */
export function racedEdits(merger: Merger, versions: readonly Sibling[]): (Change[] | undefined)[] {
  const deletes = versions.filter(({ deleted }) => deleted);
  const textOf = ({ value }: Held): string | null => (value === undefined ? null : printJson(value));
  return versions.map((edit) => {
    if (edit.deleted) return undefined;
    // A merge reports what each version has changed since the writes that all of them have seen. It would skip the
    // deletes, so they take part as ordinary versions, with their own clocks and the edit's value.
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
