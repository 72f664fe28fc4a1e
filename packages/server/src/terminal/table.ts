/**
 * Formats tables with plain columns. It is separate from output.ts, so that code which prints no table need not load
 * the library cli-table3.
 */
import Table from "cli-table3";
import type { Colours } from "./output.js";

const edges = ["top", "bottom", "left", "right", "mid"].flatMap((edge) => [edge, `${edge}-mid`]);
const corners = ["top-left", "top-right", "bottom-left", "bottom-right"];
const noBorders = { ...Object.fromEntries([...edges, ...corners].map((border) => [border, ""])), middle: "  " };

/**
 * Formats a table: a header, one line for each row, and two spaces between the columns. The caller must have escaped
 * control characters in the cells.
 */
export function columns(
  colours: Colours,
  head: readonly string[],
  rows: readonly (readonly (string | number)[])[],
): string {
  const table = new Table({
    head: head.map((name) => colours.dim(name.toUpperCase())),
    chars: noBorders,
    style: { "padding-left": 0, "padding-right": 0, head: [], border: [], compact: true },
  });
  for (const row of rows) table.push(row.map((cell) => (typeof cell === "number" ? String(cell) : cell)));
  return `${table
    .toString()
    .split("\n")
    .map((line) => line.trimEnd())
    .join("\n")}\n`;
}
