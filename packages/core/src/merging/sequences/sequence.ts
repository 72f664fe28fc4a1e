/** A list without ids or a text, as items with their origins. */
import { formatDot } from "../../versions/actor.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { canonicalJson, isJsonList, type Json } from "../values/json.js";
import { NO_MARKS, type Marks } from "../record/marks.js";
import { itemCount, originOf, runsOf, type Origin, type Provenance } from "../record/provenance.js";
import { isKeyedRule, type PathRule } from "../values/rules.js";

export type SequenceKind = "list" | "text";

/** An element or a line. Equal ones have one key, which for a line leaves out its end. */
export interface Content {
  readonly key: string;
  readonly value: Json;
}

export type Item = Content & Origin;

export interface Sequence extends Omit<Provenance, "runs"> {
  /** With the item that stands for the end. */
  readonly items: readonly Item[];
}

/** The sequence of one version of a merge. */
export interface VersionSequence extends Sequence {
  readonly clock: VersionVector;
  /** The last changes of the whole sequence. */
  readonly marks: Marks;
  /** Whether it is a carried candidate. Its clock then covers disputed items that it lacks, and has not removed. */
  readonly isCarried: boolean;
}

/** No line or element has this key. */
const END: Content = { key: "\n", value: null };

/** Undefined if the rule makes the value one, or a set. A list is merged as a sequence only while its elements lack unique ids. */
export function sequenceKind(value: Json | undefined, rule: PathRule | undefined): SequenceKind | undefined {
  if (typeof value === "string") return rule === "text" ? "text" : undefined;
  return isJsonList(value) && (rule === undefined || rule === "ask" || isKeyedRule(rule)) ? "list" : undefined;
}

/** With the end. A missing value has nothing else. */
export function contentsOf(value: Json | undefined): Content[] {
  const contents =
    typeof value === "string"
      ? value.split("\n").map((line) => ({ key: line.endsWith("\r") ? line.slice(0, -1) : line, value: line }))
      : (isJsonList(value) ? value : []).map((element) => ({ key: canonicalJson(element), value: element }));
  return [...contents, END];
}

export function itemOf(
  { key, value }: Content,
  { born, index, name, firstBorn, changed, gap, disputed }: Origin,
): Item {
  return { key, value, born, index, name, firstBorn, changed, gap, disputed };
}

/** The items of a run share their marks, and a merge asks for each identity several times. */
const formatted = /* @__PURE__ */ new WeakMap<Marks, string>();

export function idOf({ born, index }: Item): string {
  if (born.length === 0) return String(index);
  let dots = formatted.get(born);
  if (dots === undefined) formatted.set(born, (dots = born.map(formatDot).join()));
  return `${dots} ${index}`;
}

/** The write that has inserted the item. None if the first value had it, and nothing more is known. */
export function insertionOf({ firstBorn, born }: Item): Marks {
  return firstBorn ?? born;
}

/** The last change of an item's content. A move is none. */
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

/** Undefined unless the provenance fits the contents. */
export function sequenceOf(contents: readonly Content[], provenance: Provenance | undefined): Sequence | undefined {
  if (provenance === undefined || itemCount(provenance) !== contents.length) return undefined;
  const { revision, since, isExact, lineEnds, reordered, gone, runs } = provenance;
  const items: Item[] = [];
  for (const { born, index, name, firstBorn, changed, gap, disputed, count } of runs) {
    for (let at = 0; at < count; at++) {
      const { key, value } = contents[items.length] as Content;
      items.push({ key, value, born, index: index + at, name, firstBorn, changed, gap, disputed });
    }
  }
  return { revision, since, isExact, lineEnds, reordered, gone, items };
}

/** A value with which a provenance begins. */
export function firstSequence(contents: readonly Content[], since: Marks, isExact: boolean): Sequence {
  const items = contents.map((content, index) => itemOf(content, originOf(NO_MARKS, index)));
  return { revision: 1, since, isExact, lineEnds: NO_MARKS, reordered: NO_MARKS, gone: [], items };
}

export function provenanceOf({ revision, since, isExact, lineEnds, reordered, gone, items }: Sequence): Provenance {
  return { revision, since, isExact, lineEnds, reordered, gone, runs: runsOf(items) };
}

/** How all lines of a text end: `mixed` if they differ, and undefined if it has only one. */
export function lineEndOf(lines: readonly Content[]): "\n" | "\r\n" | "mixed" | undefined {
  const ended = lines.slice(0, -2);
  const returns = ended.filter(({ key, value }) => key !== value).length;
  return ended.length === 0 ? undefined : returns === 0 ? "\n" : returns === ended.length ? "\r\n" : "mixed";
}

/** Without `lineEnd`, each line keeps its own. */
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
