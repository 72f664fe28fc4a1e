/** `--boolean`: turns a cell of a table into `true` or `false`. */

/** With the words that spreadsheets write in the most common languages, and the letters of PostgreSQL. */
const TRUE = /^(?:true|t|yes|y|1|wahr|ja|vrai|oui|verdadero|verdadeiro|vero|waar|s[ií])$/i;
const FALSE = /^(?:false|f|no|n|0|falsch|nein|faux|non|falso|onwaar|nee)$/i;

/** Returns JSON text, or else what is wrong with the cell, as the end of a sentence. */
export function booleanOf(cell: string): string | { readonly problem: string } {
  if (TRUE.test(cell.trim())) return "true";
  return FALSE.test(cell.trim()) ? "false" : { problem: "is not a boolean, such as true, false, yes, no, 1 or 0" };
}
