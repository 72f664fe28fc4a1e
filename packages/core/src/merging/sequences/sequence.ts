/** A list without ids or a text, as items with their origins. */
import { canonicalJson, isJsonList, type Json } from "../values/json.js";
import { NO_MARKS, type Marks } from "../record/marks.js";
import { itemCount, originOf, runsOf, type Origin, type Provenance } from "../record/provenance.js";
import type { PathRule } from "../values/rules.js";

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

/** No line or element has this key. */
const END: Content = { key: "\n", value: null };

/** Undefined if the rule makes the value one, or takes it apart in another way. */
export function sequenceKind(value: Json | undefined, rule: PathRule | undefined): SequenceKind | undefined {
  if (typeof value === "string") return rule === "text" ? "text" : undefined;
  return isJsonList(value) && (rule === undefined || rule === "ask") ? "list" : undefined;
}

/** With the end. A missing value has nothing else. */
export function contentsOf(value: Json | undefined): Content[] {
  const contents =
    typeof value === "string"
      ? value.split("\n").map((line) => ({ key: line.endsWith("\r") ? line.slice(0, -1) : line, value: line }))
      : (isJsonList(value) ? value : []).map((element) => ({ key: canonicalJson(element), value: element }));
  return [...contents, END];
}

export function itemOf({ key, value }: Content, { born, index, name, changed, gap, disputed }: Origin): Item {
  return { key, value, born, index, name, changed, gap, disputed };
}

/** Undefined unless the provenance fits the contents. */
export function sequenceOf(contents: readonly Content[], provenance: Provenance | undefined): Sequence | undefined {
  if (provenance === undefined || itemCount(provenance) !== contents.length) return undefined;
  const { since, isExact, lineEnds, gone, runs } = provenance;
  const items: Item[] = [];
  for (const { born, index, name, changed, gap, disputed, count } of runs) {
    for (let at = 0; at < count; at++) {
      const { key, value } = contents[items.length] as Content;
      items.push({ key, value, born, index: index + at, name, changed, gap, disputed });
    }
  }
  return { since, isExact, lineEnds, gone, items };
}

/** A value with which a provenance begins. */
export function firstSequence(contents: readonly Content[], since: Marks, isExact: boolean): Sequence {
  const items = contents.map((content, index) => itemOf(content, originOf(NO_MARKS, index)));
  return { since, isExact, lineEnds: NO_MARKS, gone: [], items };
}

export function provenanceOf({ since, isExact, lineEnds, gone, items }: Sequence): Provenance {
  return { since, isExact, lineEnds, gone, runs: runsOf(items) };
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
