/** The bucket setting `indexes`: its validation, and which settings the entries of an index depend on (decision 86). */
import { sharedLimits } from "../../base/limits.js";
import { quote, utf8Length } from "../../base/names.js";
import { namesOfPointer } from "../../merging/values/paths.js";
import type { MergeRule, MergeRules } from "../../merging/values/rules.js";
import { shapeOf, type IndexSetting } from "../../queries/index-keys.js";
import { EACH } from "../../queries/paths.js";

export type { IndexSetting };

/** A bucket's indexes, keyed by name. */
export type IndexSettings = Readonly<Record<string, IndexSetting>>;

/** The settings that a bucket's indexes depend on. */
export interface IndexedBucket {
  readonly indexes?: IndexSettings | undefined;
  readonly merge?: MergeRules | undefined;
  readonly ordered?: boolean | undefined;
}

/**
 * The pattern of a valid index name. The name appears as a segment of a URL's path and as a command-line argument, so
 * it must not be ".." or look like an option.
 */
const NAME = /^[A-Za-z0-9][\w.-]{0,63}$/;

export function indexNameProblem(name: unknown): string | undefined {
  if (typeof name === "string" && NAME.test(name)) return undefined;
  return `an index's name is 1-64 of A-Z a-z 0-9 . _ - and begins with a letter or digit, not ${shown(name)}`;
}

/**
 * Returns a sentence that says what is wrong with a bucket's `indexes` setting, or undefined if it is a valid
 * {@link IndexSettings}.
 */
export function indexSettingsProblem(indexes: unknown): string | undefined {
  const { indexesMax, indexesBytesMax } = sharedLimits;
  if (!isRecord(indexes))
    return 'indexes are an object that maps names to indexes, such as {"byDue":{"paths":["/due"]}}';
  const named = Object.entries(indexes);
  if (named.length > indexesMax) return `a bucket has at most ${indexesMax} indexes, not ${named.length}`;
  for (const [name, index] of named) {
    const problem = settingProblem(index);
    const wrong = indexNameProblem(name) ?? (problem && `the index ${name} ${problem}`);
    if (wrong !== undefined) return wrong;
  }
  const bytes = utf8Length(JSON.stringify(indexes));
  if (bytes <= indexesBytesMax) return undefined;
  return `the indexes take ${bytes} bytes as JSON, and the limit is ${indexesBytesMax}; use shorter names`;
}

/**
 * Says what is wrong with one index's definition, or returns undefined. The caller puts "the index NAME" before the
 * text.
 */
function settingProblem(index: unknown): string | undefined {
  if (!isRecord(index)) return 'must be an object such as {"paths":["/due"]}';
  const { paths = [], words, local = false, unique = false, ...others } = index;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) return `has no ${quote(unknown)}; known are paths, words, local and unique`;
  for (const [name, flag] of Object.entries({ local, unique }))
    if (typeof flag !== "boolean") return `has ${name} ${shown(flag)}, which must be true or false`;
  const problem =
    pointersProblem("paths", paths, words === undefined ? 1 : 0, sharedLimits.indexPathsMax) ??
    (words === undefined ? undefined : pointersProblem("words", words, 1, sharedLimits.queryPathsMax));
  if (problem !== undefined) return problem;
  const stars = shapeOf(index)
    .paths.flat()
    .filter((name) => name === EACH).length;
  if (words !== undefined && (stars > 0 || unique))
    return `has words, and so can have neither unique nor ${EACH} in its paths`;
  return stars > 1 ? `has ${stars} times ${EACH} in its paths, and may have it once` : undefined;
}

function pointersProblem(field: string, pointers: unknown, least: number, most: number): string | undefined {
  if (!Array.isArray(pointers) || pointers.length < least || pointers.length > most)
    return `needs ${field}: a list of 1-${most} JSON Pointers, such as ["/due"]`;
  for (const path of pointers as unknown[])
    if (typeof path !== "string" || path === "" || namesOfPointer(path) === undefined)
      return (
        `has the path ${shown(path)}, which is not a JSON Pointer to a field: a path begins with "/", as in ` +
        '"/due", and has "~0" for "~" and "~1" for "/" in a name'
      );
  return undefined;
}

/** Describes the whole definition of the named index as text. Undefined if there is no such index. */
export function indexText(indexes: IndexSettings | undefined, name: string): string | undefined {
  const index = indexes !== undefined && Object.hasOwn(indexes, name) ? indexes[name] : undefined;
  if (index === undefined) return undefined;
  const { paths = [], words, local, unique } = index;
  const notes = [words && `words ${JSON.stringify(words)}`, local && "local", unique && "unique"].filter(Boolean);
  return JSON.stringify(paths) + (notes.length === 0 ? "" : ` (${notes.join(", ")})`);
}

/**
 * Compares the definition that a client program has declared for an index (as {@link indexText}) with the bucket's own.
 * If they differ, returns an error message that shows both.
 */
export function indexMismatch(name: string, declared: unknown, indexes?: IndexSettings): string | undefined {
  const actual = indexText(indexes, name);
  if (typeof declared !== "string" || actual === undefined || declared === actual) return undefined;
  return `the index ${name} is declared with the paths ${declared}, but has ${actual} in the bucket; declare it under a new name, or change it with configure`;
}

/** The top-level fields of a document on which an index depends. */
export function fieldsOfIndex(index: IndexSetting): string[] {
  const { paths, words = [] } = shapeOf(index);
  return [...paths, ...words].map(([field]) => field as string);
}

/**
 * The merge rules that can affect the index's entries, sorted by path. These are the rules for the whole document, and
 * those whose path begins with the same top-level field as one of the index's paths.
 */
export function rulesReaching(index: IndexSetting, rules: MergeRules = {}): [string, MergeRule][] {
  const fields = fieldsOfIndex(index);
  const reaches = (field: string | undefined): boolean =>
    field === undefined || field === EACH || fields.includes(field) || fields.includes(EACH);
  return Object.entries(rules)
    .filter(([path]) => reaches(namesOfPointer(path)?.[0]))
    .sort(([a], [b]) => (a < b ? -1 : 1));
}

/**
 * A text that contains every setting on which the index's entries depend, so two indexes with the same text have the
 * same entries. The index's name is not part of it, so a renamed index need not be rebuilt.
 */
export function termsOfIndex(index: IndexSetting, { merge, ordered }: IndexedBucket): string {
  const { paths = [], words, local } = index;
  return JSON.stringify([
    paths,
    local === true,
    ordered === true,
    rulesReaching(index, merge),
    ...(words ? [words] : []),
  ]);
}

/**
 * The names of the indexes that the members must build when a bucket's settings change from `before` to `after`: new
 * indexes, and those whose paths or merge rules have changed.
 */
export function indexesToBuild(before: IndexedBucket, after: IndexedBucket): string[] {
  const built = Object.values(before.indexes ?? {}).map((index) => termsOfIndex(index, before));
  return Object.entries(after.indexes ?? {})
    .filter(([, index]) => !built.includes(termsOfIndex(index, after)))
    .map(([name]) => name);
}

/**
 * Whether the value is a plain object. A `Map` or another built-in object must be rejected, because it becomes `{}` in
 * JSON, which would remove all indexes.
 */
function isRecord(value: unknown): value is Record<string, unknown> {
  return Object.prototype.toString.call(value) === "[object Object]";
}

function shown(value: unknown): string {
  return typeof value === "string" ? quote(value) : String(value);
}
