/**
 * Shows siblings side by side, each with its value, clock, dot and origin, so that a person can compare them and see
 * why they conflict.
 */
import { nestingProblem, parseJson } from "@kvorum/core/checks";
import type { SiblingView } from "../../rest-client/envelope.js";
import { Differences } from "./differences.js";
import { columnsOf, formatBytes, formatTime, printable, type Colours } from "../../terminal/output.js";

/**
 * The widths of the table that shows siblings side by side: of its first column, with the row labels, and of each
 * sibling's column. They are chosen so that two siblings fit into 80 columns.
 */
const LABEL_WIDTH = 9;
const COLUMN_WIDTH_MIN = 34;
const COLUMN_WIDTH_MAX = 60;
const VALUE_LINES_MAX = 24;
const VALUE_CHARS_MAX = 2000;
/**
 * If a key's siblings are all text, and one of them has more lines than this, their values are not put into the cells
 * of the table that shows them side by side. They follow below it with their differences marked, because these are hard
 * to spot in long texts.
 */
const CELL_LINES_MAX = 6;

/**
 * Shows siblings side by side, in tables that each have as many siblings as fit into `width` columns. Siblings are
 * numbered from 1, as for `resolve --pick`. Long texts follow below the tables, with their differences marked.
 */
export function siblingTables(siblings: readonly SiblingView[], width: number, colours: Colours): string {
  // `room` is the width that is left for the siblings' columns, each with its right border. It excludes the first
  // column, which has the rows' labels, and that column's two borders.
  const room = width - LABEL_WIDTH - 2;
  const perTable = Math.max(1, Math.min(siblings.length, Math.floor(room / COLUMN_WIDTH_MIN)));
  const columnWidth = Math.min(COLUMN_WIDTH_MAX, Math.max(COLUMN_WIDTH_MIN, Math.floor(room / perTable)) - 1);
  const areLong =
    siblings.length > 1 &&
    siblings.every(({ encoding }) => encoding === "utf8") &&
    siblings.some((sibling) => !fits(valuePreview(sibling), columnWidth - 2));
  const valueOf = areLong
    ? ({ value }: SiblingView) => `${formatBytes(Buffer.byteLength(value))}, see below`
    : valuePreview;
  const tables: string[] = [];
  for (let first = 0; first < siblings.length; first += perTable) {
    tables.push(oneTable(siblings.slice(first, first + perTable), first + 1, columnWidth, colours, valueOf));
  }
  if (areLong) tables.push(differencesOf(siblings, width, colours));
  return `${tables.join("\n")}\n`;
}

function fits(preview: string, width: number): boolean {
  const lines = preview.split("\n");
  return lines.length <= CELL_LINES_MAX && lines.every((line) => columnsOf(line) <= width);
}

function differencesOf(siblings: readonly SiblingView[], width: number, colours: Colours): string {
  const view = new Differences({
    colours,
    width,
    label: (at) => `#${at + 1}`,
    advice: "get --sibling N prints a whole version",
  });
  const texts = siblings.map(({ value }) => value);
  const parsed = texts.map(parseJson);
  const unfit = parsed.find((each) => !each.ok);
  if (unfit === undefined) return view.fields(parsed.map((each) => (each.ok ? each.value : null)));
  const note = `#${parsed.indexOf(unfit) + 1} ${unfit.reason}. The versions are compared as text.`;
  const isJson = siblings.every(({ contentType }) => /[/+]json\s*(;|$)/i.test(contentType));
  return (isJson ? `${view.plain(note, "  ")}\n` : "") + view.texts(texts);
}

function oneTable(
  siblings: readonly SiblingView[],
  from: number,
  columnWidth: number,
  colours: Colours,
  valueOf: (sibling: SiblingView) => string,
): string {
  const rows: (readonly string[])[] = [["", ...siblings.map((_, index) => `#${from + index}`)]];
  const row = (label: string, show: (sibling: SiblingView) => string): void => {
    rows.push([label, ...siblings.map((sibling) => broken(show(sibling), columnWidth - 2))]);
  };
  row("value", valueOf);
  row("type", (sibling) => printable(sibling.contentType));
  row("written", (sibling) => formatTime(sibling.timestamp));
  if (siblings.some(({ expires }) => expires !== undefined)) {
    row("expires", ({ expires }) => (expires === undefined ? "" : formatTime(expires)));
  }
  if (siblings.some(({ origin }) => origin.writer !== undefined)) {
    row("writer", ({ origin }) => printable(origin.writer ?? ""));
  }
  row("origin", originOf);
  row("dot", (sibling) => printable(sibling.dot));
  row("clock", clockOf);
  return drawn(rows, [LABEL_WIDTH, ...siblings.map(() => columnWidth)], colours);
}

/**
 * Draws a table with borders, and with its first row in bold. `cli-table3`, which the other tables use, is avoided
 * here, because it is slow at measuring cells of many lines.
 */
function drawn(rows: readonly (readonly string[])[], widths: readonly number[], { bold }: Colours): string {
  const border = (left: string, between: string, right: string): string =>
    left + widths.map((width) => "─".repeat(width)).join(between) + right;
  const drawnRow = (row: readonly string[], place: number): string => {
    const cells = row.map((cell) => cell.split("\n"));
    const line = (_: unknown, at: number): string => {
      const parts = widths.map((width, column) => {
        const text = cells[column]?.[at] ?? "";
        return ` ${place === 0 ? bold(text) : text}${" ".repeat(Math.max(1, width - 1 - columnsOf(text)))}`;
      });
      return `│${parts.join("│")}│`;
    };
    return Array.from({ length: Math.max(...cells.map(({ length }) => length)) }, line).join("\n");
  };
  const body = rows.map(drawnRow).join(`\n${border("├", "┼", "┤")}\n`);
  return `${border("┌", "┬", "┐")}\n${body}\n${border("└", "┴", "┘")}`;
}

/** Breaks lines that are longer than `width`. */
function broken(text: string, width: number): string {
  // If the text has any character beyond Latin, assume that all its characters take two columns, as Chinese ones do.
  const letters = /^[ -\u02ff\n]*$/.test(text) ? width : Math.floor(width / 2);
  return text.replace(new RegExp(`.{${letters}}(?=.)`, "gu"), "$&\n");
}

/**
 * Says which node accepted the write, and whether the writer sent a causal context. A write without one (*blind*)
 * replaces nothing, which explains why its value became a sibling.
 */
export function originOf({ origin }: SiblingView): string {
  const role = origin.fallback ? " (fallback)" : "";
  return `${memberOf(origin)}${role}, ${origin.context ? "with a context" : "blind"}`;
}

/**
 * The member that accepted a write, with the name of its cluster (site) if the version has one, because members of two
 * linked clusters may have the same name.
 */
export function memberOf({ node, site }: SiblingView["origin"]): string {
  return printable(site === undefined ? node : `${node} at ${site}`);
}

function clockOf({ clock }: SiblingView): string {
  return Object.entries(clock)
    .map(([actor, n]) => `${printable(actor)}:${n}`)
    .join("\n");
}

/**
 * A value for display: compact JSON is indented, control characters are escaped, binary data is hexadecimal, and long
 * values are truncated.
 */
export function valuePreview({ value, encoding }: SiblingView): string {
  if (encoding === "base64") return bytesPreview(value);
  const text = indented(value);
  const lines = text.slice(0, VALUE_CHARS_MAX).split("\n").slice(0, VALUE_LINES_MAX).map(printable);
  const shown = lines.join("\n");
  return text.length > VALUE_CHARS_MAX || text.split("\n").length > VALUE_LINES_MAX ? `${shown}\n…` : shown;
}

/** The beginning of the value, on one line. */
export function valueLine({ value, encoding }: SiblingView, width: number): string {
  const shown = encoding === "base64" ? bytesPreview(value) : printable(value.slice(0, width + 1));
  return shown.length > width ? `${shown.slice(0, width - 1)}…` : shown;
}

function bytesPreview(base64: string): string {
  const bytes = Buffer.from(base64, "base64");
  const hex = bytes.toString("hex", 0, 16).replace(/(..)(?=.)/g, "$1 ");
  return `${formatBytes(bytes.length)}: ${hex}${bytes.length > 16 ? " …" : ""}`;
}

/**
 * Indents a compact JSON object or array for display. The text is returned unchanged if parsing and printing it would
 * not reproduce it exactly, as when a long number would be rounded.
 */
function indented(json: string): string {
  if (!/^[{[]/.test(json) || nestingProblem(json) !== undefined) return json;
  try {
    const parsed: unknown = JSON.parse(json);
    return JSON.stringify(parsed) === json ? JSON.stringify(parsed, null, 2) : json;
  } catch {
    return json;
  }
}
