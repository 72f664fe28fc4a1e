/** Shows the versions of a key at a terminal, so that their differences stand out: fields of JSON, lines and words of text, otherwise type and size. */
import { fieldsOf, parseExact, withPlainLineEnds, type JsonField, type JsonValue } from "@kvorum/core/checks";
import { diffLines, diffWordsWithSpace, type Change } from "diff";
import { formatTime, plural, printable, type Colours } from "../output.js";
import { valuePreview } from "../sibling-view.js";
import type { Conflict, Version } from "./inbox-api.js";
import { colourOf, letterOf } from "./letters.js";

/** Equal lines around a difference. */
const CONTEXT_LINES = 2;
const LINES_MAX = 200;
const VALUE_CHARS_MAX = 2_000;
/** Longer texts are compared line by line: comparing their words would take too long. */
const WORDS_CHARS_MAX = 20_000;
/** A comparison ends after so many differing lines or words, because its time grows with their square. */
const DIFFERENCES = { maxEditLength: 1_000 };

/** Texts that differ in too many lines are each one difference. */
export function comparedLines(first: string, second: string): readonly Omit<Change, "count">[] {
  return (
    diffLines(first, second, DIFFERENCES) ?? [
      { value: first, added: false, removed: true },
      { value: second, added: true, removed: false },
    ]
  );
}

/** The versions' JSON values; undefined unless all are JSON that can be merged without rounding a number. */
export function jsonValues({ kind, siblings }: Conflict): readonly JsonValue[] | undefined {
  if (kind !== "json" || !areTexts(siblings)) return undefined;
  const parsed = siblings.map(({ value }) => parseExact(withPlainLineEnds(value)));
  const values = parsed.flatMap((each) => (each.ok ? [each.value] : []));
  return values.length === siblings.length ? values : undefined;
}

export function areTexts(siblings: readonly Version[]): boolean {
  return siblings.every(({ deleted, encoding }) => !deleted && encoding === "utf8");
}

/** A line for each version with its writer and time. */
export function writersOf({ siblings }: Conflict, colours: Colours): string {
  const names = siblings.map(({ origin }) => printable(origin.writer ?? "no name given"));
  const width = Math.max(...names.map(({ length }) => length));
  return siblings
    .map((version, at) => {
      const { origin, deleted, timestamp, expires } = version;
      const end = expires === undefined ? "" : `, expires ${formatTime(expires)}`;
      const more = `${origin.fallback ? ", as a fallback" : ""}${deleted ? ", deletes the key" : ""}`;
      const about = colours.dim(`${formatTime(timestamp)} on ${printable(origin.node)}${more}${end}`);
      return `  ${marked(at, colours)}  ${(names[at] as string).padEnd(width)}  ${about}`;
    })
    .join("\n");
}

export function compared(conflict: Conflict, colours: Colours): string {
  const { siblings } = conflict;
  const values = jsonValues(conflict);
  if (values !== undefined) return comparedFields(fieldsOf(values), colours);
  if (areTexts(siblings)) return comparedTexts(siblings, colours);
  return siblings.map((version, at) => whole(version, at, colours)).join("\n");
}

function marked(at: number, colours: Colours): string {
  return colourOf(at, colours)(colours.bold(letterOf(at)));
}

function comparedFields(fields: readonly JsonField[], colours: Colours): string {
  const different = fields.filter(({ isSame }) => !isSame);
  const same = fields.length - different.length;
  const rows = different.map((field) => shownField(field, colours));
  const rest = `  ${plural(same, "field")} ${same === 1 ? "is" : "are"} the same`;
  return [...rows, ...(same > 0 ? [colours.dim(rest)] : [])].join("\n");
}

/** The name of a field, and below it its value in each version. */
export function shownField({ path, values }: JsonField, colours: Colours): string {
  const texts = values.map((value) => (value === undefined ? undefined : JSON.stringify(value)));
  const lines = texts.map((text, at) => {
    if (text === undefined) return `    ${marked(at, colours)}  ${colours.dim("not there")}`;
    const beside = texts[at === 0 ? 1 : 0];
    return `    ${marked(at, colours)}  ${differing(text, beside ?? "", at, colours)}`;
  });
  return [`  ${colours.bold(printable(path.join(".") || "the value"))}`, ...lines].join("\n");
}

/**
 * Shows two texts as one: lines that only one version has begin with its letter. If there are more versions, each is
 * compared with the first.
 */
function comparedTexts(siblings: readonly Version[], colours: Colours): string {
  const [first = "", second = "", ...others] = siblings.map(({ value }) => value);
  if (others.length > 0) {
    return siblings
      .map(({ value }, at) => linesOf(differing(value, at === 0 ? second : first, at, colours), at, colours))
      .join("\n");
  }
  const parts = comparedLines(first, second);
  const lines = parts.flatMap(({ value, added, removed }, place) => {
    if (removed) {
      const next = parts[place + 1];
      return [linesOf(differing(value, next?.added ? next.value : "", 0, colours), 0, colours)];
    }
    if (added) {
      const before = parts[place - 1];
      return [linesOf(differing(value, before?.removed ? before.value : "", 1, colours), 1, colours)];
    }
    return [shortened(value, { isFirst: place === 0, isLast: place === parts.length - 1 }, colours)];
  });
  return cut(lines.join("\n"), colours);
}

function linesOf(text: string, at: number, colours: Colours): string {
  const lines = text.replace(/\n$/, "").split("\n");
  return cut(lines.map((line) => `  ${marked(at, colours)}  ${line}`).join("\n"), colours);
}

/** Equal lines. Only those next to a difference are shown. */
function shortened(
  text: string,
  { isFirst, isLast }: { readonly isFirst: boolean; readonly isLast: boolean },
  colours: Colours,
): string {
  const lines = text.replace(/\n$/, "").split("\n");
  const before = isFirst ? [] : lines.slice(0, CONTEXT_LINES);
  const after = isLast ? [] : lines.slice(Math.max(before.length, lines.length - CONTEXT_LINES));
  const left = lines.length - before.length - after.length;
  const gap = left > 0 ? [colours.dim(`     ⋮ ${plural(left, "equal line")}`)] : [];
  const shown = (line: string): string => `     ${printable(line)}`;
  return [...before.map(shown), ...gap, ...after.map(shown)].join("\n");
}

/** The text, with the parts that `beside` lacks in the version's colour. */
function differing(text: string, beside: string, at: number, colours: Colours): string {
  const colour = colourOf(at, colours);
  const safe = (part: string): string => part.split("\n").map(printable).join("\n");
  // Line by line, so that no colour runs into the next line's letter.
  const lit = (part: string): string =>
    part
      .split("\n")
      .map((line) => (line === "" ? "" : colour(printable(line))))
      .join("\n");
  if (text.length + beside.length > WORDS_CHARS_MAX) return lit(text.slice(0, WORDS_CHARS_MAX));
  return (diffWordsWithSpace(beside, text, DIFFERENCES) ?? [{ value: text, added: true, removed: false }])
    .filter(({ removed }) => !removed)
    .map(({ value, added }) => (added ? lit(value) : safe(value)))
    .join("");
}

function whole(version: Version, at: number, colours: Colours): string {
  const { deleted, contentType, value, bytes } = version;
  const about = deleted ? "deletes the key" : `${printable(contentType)}, ${plural(bytes, "byte")}`;
  const head = `  ${marked(at, colours)}  ${about}`;
  if (deleted) return head;
  const preview = valuePreview({ ...version, value: value.slice(0, VALUE_CHARS_MAX) });
  return `${head}\n${preview.replace(/^/gm, "     ")}`;
}

function cut(text: string, colours: Colours): string {
  const lines = text.split("\n");
  if (lines.length <= LINES_MAX) return text;
  const left = colours.dim(`     ⋮ ${plural(lines.length - LINES_MAX, "more line")}: e opens all of them`);
  return [...lines.slice(0, LINES_MAX), left].join("\n");
}
