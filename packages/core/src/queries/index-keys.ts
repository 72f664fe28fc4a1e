/** The definition of a secondary index, and the keys under which it lists a document (decision 86). */
import type { Json } from "../merging/values/json.js";
import { namesOfPointer } from "../merging/values/paths.js";
import { EACH, valueAtNames, valuesAt, type Names } from "./paths.js";
import { partOf } from "./values.js";
import { wordsAt } from "./words.js";

export interface IndexSetting {
  /**
   * JSON Pointers, such as `/due`. The index is sorted by the documents' values at these paths. One of the paths may
   * contain one `*`, which stands for each element of an array or each field of an object. Only an index with `words`
   * may have none.
   */
  readonly paths?: readonly string[] | undefined;
  /** JSON Pointers to the texts that `search` looks in. The index has each of their words, after its `paths`. */
  readonly words?: readonly string[] | undefined;
  /**
   * If true, each key of an ordered bucket has a separate index of its own items, and a query asks only that key's
   * owners.
   */
  readonly local?: boolean | undefined;
  /**
   * If true, a write fails with `not-unique` if another item has the same values at all `paths`. Missing values and
   * null may repeat. Only a strongly consistent bucket can have such an index.
   */
  readonly unique?: boolean | undefined;
}

/** An index's definition with its paths parsed. */
export interface IndexShape {
  readonly paths: readonly Names[];
  readonly words: readonly Names[] | undefined;
  /** Which part of an index key differs between the entries of one document. -1 if a document has one entry. */
  readonly listed: number;
}

export function shapeOf({ paths = [], words }: IndexSetting): IndexShape {
  const parsed = (pointers: readonly string[]): Names[] => pointers.map((path) => namesOfPointer(path) as string[]);
  const names = parsed(paths);
  const listed = words === undefined ? names.findIndex((each) => each.includes(EACH)) : names.length;
  return { paths: names, words: words && parsed(words), listed };
}

/** The distinct parts by which a document's entries differ: its words, or the values that the `*` matches. */
export function listedParts(json: Json, { paths, words, listed }: IndexShape): string[] {
  const values = words === undefined ? valuesAt(json, paths[listed] as Names) : [...wordsAt(json, words)];
  return [...new Set(values.map(partOf))];
}

/** Computes a document's index keys, each with one part for each path, and a last one for a word. */
export function indexKeysOf(json: Json, shape: IndexShape): string[][] {
  const { paths, listed } = shape;
  const parts = paths.map((names, at) => (at === listed ? "" : partOf(valueAtNames(json, names))));
  return listed < 0 ? [parts] : listedParts(json, shape).map((part) => parts.toSpliced(listed, 1, part));
}
