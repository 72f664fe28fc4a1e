/** `--numeric` and `--decimal`: turns a cell of a CSV or TSV file into a JSON number with all its digits. */

export type DecimalMark = "." | ",";

/**
 * Builds the pattern of a number with the decimal mark `mark`. `groups` is empty, or an alternative pattern for the
 * digits before that mark, with thousands separators. The result also accepts the minus sign U+2212, which spreadsheets
 * may write.
 */
const patternOf = (mark: string, groups: string): RegExp =>
  new RegExp(`^([-+\u2212]?)(?=${mark}?\\d)(\\d*${groups})(?:${mark}(\\d*))?(e[-+]?\\d+)?$`, "i");
const PLAIN = patternOf("\\.", "");
const PATTERNS = {
  ".": patternOf("\\.", "|[1-9]\\d{0,2}(?:[,\\s'\u2019]\\d{3})+"),
  ",": patternOf(",", "|[1-9]\\d{0,2}(?:[.\\s'\u2019]\\d{3})+"),
};
/**
 * Matches a number such as `1.234`, whose dot may be a decimal point or a thousands separator. A file with semicolons
 * between its cells usually comes from a country where it is the latter, so there such a number is refused unless
 * `--decimal` is given.
 */
const AMBIGUOUS = /^\D?[1-9]\d{0,2}\.\d{3}$/;

/** Returns the cell as a JSON number, or what is wrong with it, worded to continue a sentence about the cell. */
export function numberOf(
  cell: string,
  decimal: DecimalMark | undefined,
  delimiter: string,
): string | { readonly problem: string } {
  const text = cell.trim();
  const isAmbiguous = decimal === undefined && delimiter === ";" && AMBIGUOUS.test(text);
  const parts = isAmbiguous ? null : (decimal === undefined ? PLAIN : PATTERNS[decimal]).exec(text);
  if (parts === null) {
    if (decimal === undefined && (PATTERNS["."].test(text) || PATTERNS[","].test(text)))
      return { problem: "needs the decimal mark of the file: give --decimal '.' or --decimal ','" };
    return {
      problem: decimal === undefined ? "is not a number" : `is not a number with the decimal mark "${decimal}"`,
    };
  }
  const [, sign, whole = "", fraction, exponent = ""] = parts;
  const digits = whole.replace(/\D/g, "").replace(/^0+/, "") || "0";
  const json = `${sign === "" || sign === "+" ? "" : "-"}${digits}${fraction ? `.${fraction}` : ""}${exponent}`;
  return Number.isFinite(Number(json)) ? json : { problem: "is too large for a number" };
}
