/** `--boolean`: turns a cell of a CSV or TSV file into `true` or `false`. */

/**
 * The cells that `--boolean` reads as true. They include the words that spreadsheets write in the most common
 * languages, and PostgreSQL's `t`.
 */
const TRUE = /^(?:true|t|yes|y|1|wahr|ja|vrai|oui|verdadero|verdadeiro|vero|waar|s[ií])$/i;
const FALSE = /^(?:false|f|no|n|0|falsch|nein|faux|non|falso|onwaar|nee)$/i;

/** Returns the cell as JSON text, or what is wrong with it, worded to continue a sentence about the cell. */
export function booleanOf(cell: string): string | { readonly problem: string } {
  if (TRUE.test(cell.trim())) return "true";
  return FALSE.test(cell.trim()) ? "false" : { problem: "is not a boolean, such as true, false, yes, no, 1 or 0" };
}
