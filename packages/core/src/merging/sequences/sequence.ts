/**
 * A *sequence* is a list without ids or a text, as a series of items (elements or lines), each with its content and its
 * identity.
 */
import { formatDot } from "../../versions/actor.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { canonicalJson, isJsonList, type Json } from "../values/json.js";
import { NO_MARKS, sameMarks, type Marks } from "../record/marks.js";
import { nameOfTag, UNNAMED } from "../record/notes.js";
import { itemCount, originOf, runsOf, tagOf, type Origin, type Provenance } from "../record/provenance.js";
import { isKeyedRule, type PathRule } from "../values/rules.js";

export type SequenceKind = "list" | "text";

/**
 * The content of a list element or of a line. Contents are compared by `key`: the canonical JSON of an element, or a
 * line without its line ending.
 */
export interface Content {
  readonly key: string;
  readonly value: Json;
}

export type Item = Content & Origin;

export interface Sequence extends Omit<Provenance, "runs"> {
  /** The elements or lines, followed by one extra item that marks the end of the sequence. */
  readonly items: readonly Item[];
}

/** A list or a text in one of the versions that are being merged, with that version's clock. */
export interface VersionSequence extends Sequence {
  readonly clock: VersionVector;
  /** The writes that last changed any part of this list or text. */
  readonly marks: Marks;
  /**
   * Whether this value is in conflict, and was stored again by a later write. Its clock then covers the disputed items
   * of the other conflicting values, so their absence here does not mean that they were removed.
   */
  readonly isCarried: boolean;
  /** The last writes that have inserted an element with an id into this version's document (record/inserters.ts). */
  readonly inserters?: readonly number[];
}

/** The extra item that marks the end of every sequence. No real line or element has this key. */
const END: Content = { key: "\n", value: null };

/**
 * Whether the value can be merged item by item, as a `text` or as a `list`. Undefined if its type or its merge rule
 * excludes that, as `whole` and `set` do. The caller must also check for ids: a list is merged as a sequence only while
 * its elements lack unique ids.
 */
export function sequenceKind(value: Json | undefined, rule: PathRule | undefined): SequenceKind | undefined {
  if (typeof value === "string") return rule === "text" ? "text" : undefined;
  return isJsonList(value) && (rule === undefined || rule === "ask" || isKeyedRule(rule)) ? "list" : undefined;
}

/**
 * Splits a text into lines, or a list into elements, and appends the item that marks the end. For any other value, the
 * result has only that item.
 */
export function contentsOf(value: Json | undefined): Content[] {
  const contents =
    typeof value === "string"
      ? value.split("\n").map((line) => ({ key: line.endsWith("\r") ? line.slice(0, -1) : line, value: line }))
      : (isJsonList(value) ? value : []).map((element) => ({ key: canonicalJson(element), value: element }));
  return [...contents, END];
}

export function itemOf(
  { key, value }: Content,
  { born, index, name, firstBorn, changed, gap, disputed, source, computedBy }: Origin,
): Item {
  return { key, value, born, index, name, firstBorn, changed, gap, disputed, source, computedBy };
}

/**
 * Caches the text form of marks for `idOf`. Consecutive items of one write share their marks, and a merge asks for each
 * identity several times.
 */
const formatted = /* @__PURE__ */ new WeakMap<Marks, string>();

export function idOf({ born, index }: Item): string {
  if (born.length === 0) return String(index);
  let dots = formatted.get(born);
  if (dots === undefined) formatted.set(born, (dots = born.map(formatDot).join()));
  return `${dots} ${index}`;
}

/**
 * The write that inserted the item. Empty if the item was there before identities were tracked, and its insertion is
 * not known.
 */
export function insertionOf({ firstBorn, born }: Item): Marks {
  return firstBorn ?? born;
}

/** Whether the item's last change is a resolution that has kept it against a removal (revivals.ts). */
export function isRevived({ born, changed }: Item): boolean {
  return born.length > 0 && sameMarks(born, changed);
}

/** The name (record/notes.ts) of the write that inserted the item, if no other has changed it. Else 0. */
export function inserterOf(item: Item): number {
  if (isRevived(item) || (item.changed.length > 0 && !sameMarks(item.changed, insertionOf(item)))) return 0;
  if (item.computedBy > UNNAMED) return item.computedBy;
  return item.name === 0 ? 0 : nameOfTag(tagOf(item));
}

/** The write that last set the item's content. Moving the item does not count as a change. */
export function marksOf(item: Item, { since }: Sequence): Marks {
  const marks = item.changed.length > 0 ? item.changed : insertionOf(item);
  return marks.length > 0 ? marks : since;
}

export function isMoved({ firstBorn, born }: Item): boolean {
  return firstBorn !== undefined && born.length > 0;
}

export function undisputed(item: Item): Item {
  return item.disputed.length === 0 ? item : { ...item, disputed: NO_MARKS };
}

/**
 * Pairs each element or line with its identity from the provenance. Undefined if there is no provenance, or if it has a
 * different number of items.
 */
export function sequenceOf(contents: readonly Content[], provenance: Provenance | undefined): Sequence | undefined {
  if (provenance === undefined || itemCount(provenance) !== contents.length) return undefined;
  const { revision, since, isExact, lineEnds, reordered, gone, runs } = provenance;
  const items: Item[] = [];
  for (const { born, index, name, firstBorn, changed, gap, disputed, source, computedBy, count } of runs) {
    for (let at = 0; at < count; at++) {
      const { key, value } = contents[items.length] as Content;
      items.push({ key, value, born, index: index + at, name, firstBorn, changed, gap, disputed, source, computedBy });
    }
  }
  return { revision, since, isExact, lineEnds, reordered, gone, items };
}

/**
 * Starts tracking identities for a value that has none yet: each item is identified by its present index. `since` names
 * the writes that set this value.
 */
export function firstSequence(contents: readonly Content[], since: Marks, isExact: boolean): Sequence {
  const items = contents.map((content, index) => itemOf(content, originOf(NO_MARKS, index)));
  return { revision: 1, since, isExact, lineEnds: NO_MARKS, reordered: NO_MARKS, gone: [], items };
}

export function provenanceOf({ revision, since, isExact, lineEnds, reordered, gone, items }: Sequence): Provenance {
  return { revision, since, isExact, lineEnds, reordered, gone, runs: runsOf(items) };
}

/**
 * The line ending that all lines of a text use. The result is `mixed` if they differ, and undefined if the text has
 * only one line.
 */
export function lineEndOf(lines: readonly Content[]): "\n" | "\r\n" | "mixed" | undefined {
  const ended = lines.slice(0, -2);
  const returns = ended.filter(({ key, value }) => key !== value).length;
  return ended.length === 0 ? undefined : returns === 0 ? "\n" : returns === ended.length ? "\r\n" : "mixed";
}

/**
 * Joins items into a list or a text again. In a text, all lines get `lineEnd`. If that is missing or `mixed`, each line
 * keeps its own ending.
 */
export function valueOf(items: readonly Content[], kind: SequenceKind, lineEnd?: ReturnType<typeof lineEndOf>): Json {
  const parts = items.slice(0, -1);
  if (kind === "list") return parts.map(({ value }) => value);
  if (lineEnd === undefined || lineEnd === "mixed") return parts.map(({ value }) => value as string).join("\n");
  return parts.map(({ key, value }, at) => (at < parts.length - 1 ? key : (value as string))).join(lineEnd);
}

export function keysOfItems(items: readonly Content[]): string[] {
  return items.map(({ key }) => key);
}

export function haveSameKeys(a: readonly Content[], b: readonly Content[]): boolean {
  return a.length === b.length && a.every(({ key }, at) => key === b[at]?.key);
}

/** `Map.groupBy`, which the client's oldest browsers lack. */
export function groupedBy<T>(all: readonly T[], numberOf: (each: T) => number): Map<number, T[]> {
  const groups = new Map<number, T[]>();
  for (const each of all) if (groups.get(numberOf(each))?.push(each) === undefined) groups.set(numberOf(each), [each]);
  return groups;
}
