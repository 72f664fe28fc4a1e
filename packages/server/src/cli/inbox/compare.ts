/** Shows the versions of a key at a terminal, so that their differences stand out: fields of JSON, lines and words of text, otherwise type and size. */
import { fieldsOf, parseVersions, type JsonValue } from "@kvorum/core/checks";
import { Differences } from "../differences.js";
import { formatTime, plural, printable, type Colours } from "../output.js";
import { valuePreview } from "../sibling-view.js";
import type { Conflict, Version } from "./inbox-api.js";
import { letterOf } from "./letters.js";

const VALUE_CHARS_MAX = 2_000;

export function dialogView(colours: Colours, width: number): Differences {
  return new Differences({ colours, width, label: letterOf, advice: "e opens all of them" });
}

/** The versions' JSON values; undefined unless all are JSON that can be merged without rounding a number. */
export function jsonValues({ kind, siblings }: Conflict): readonly JsonValue[] | undefined {
  if (kind !== "json" || !areTexts(siblings)) return undefined;
  const parsed = parseVersions(siblings.map(({ value }) => value));
  return parsed.ok ? parsed.values : undefined;
}

export function areTexts(siblings: readonly Version[]): boolean {
  return siblings.every(({ deleted, encoding }) => !deleted && encoding === "utf8");
}

/** A line for each version with its writer and time. */
export function writersOf({ siblings }: Conflict, differences: Differences): string {
  const names = siblings.map(({ origin }) => printable(origin.writer ?? "no name given"));
  const width = Math.max(...names.map(({ length }) => length));
  return siblings
    .map((version, at) => {
      const { origin, deleted, timestamp, expires } = version;
      const end = expires === undefined ? "" : `, expires ${formatTime(expires)}`;
      const more = `${origin.fallback ? ", as a fallback" : ""}${deleted ? ", deletes the key" : ""}`;
      const about = differences.view.colours.dim(`${formatTime(timestamp)} on ${printable(origin.node)}${more}${end}`);
      return `  ${differences.marked(at)}  ${(names[at] as string).padEnd(width)}  ${about}`;
    })
    .join("\n");
}

export function compared({ kind, siblings }: Conflict, view: Differences): string {
  if (!areTexts(siblings)) return siblings.map((version, at) => whole(version, at, view)).join("\n");
  const texts = siblings.map(({ value }) => value);
  if (kind !== "json") return view.texts(texts);
  const parsed = parseVersions(texts);
  return parsed.ok ? view.fields(fieldsOf(parsed.values)) : `${view.notByFields(parsed)}\n${view.texts(texts)}`;
}

function whole(version: Version, at: number, view: Differences): string {
  const { deleted, contentType, value, bytes } = version;
  const about = deleted ? "deletes the key" : `${printable(contentType)}, ${plural(bytes, "byte")}`;
  const head = `  ${view.marked(at)}  ${about}`;
  if (deleted) return head;
  const preview = valuePreview({ ...version, value: value.slice(0, VALUE_CHARS_MAX) });
  return `${head}\n${preview.replace(/^/gm, "     ")}`;
}
