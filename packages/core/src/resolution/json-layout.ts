/** Changes the white space of JSON, and nothing else. */

const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\[\s*\]|\{\s*\}|[[\]{},:]|[^\s"[\]{},:]+/g;
/** Deeper levels are not indented further. Otherwise the size of the text would grow with the square of its depth. */
const INDENTS_MAX = 40;

/**
 * Reformats well-formed JSON with this indentation, or on one line if `indent` is empty. Unlike parsing and printing,
 * this keeps the spelling of numbers and escapes, and the order of fields.
 */
export function laidOut(json: string, indent: string): string {
  let depth = 0;
  const line = (): string => (indent === "" ? "" : `\n${indent.repeat(Math.min(depth, INDENTS_MAX))}`);
  const spaced = (token: string): string => {
    if (token === "{" || token === "[") depth++;
    if (token === "}" || token === "]") depth--;
    if (token === "{" || token === "[" || token === ",") return token + line();
    if (token === "}" || token === "]") return line() + token;
    return token === ":" && indent !== "" ? ": " : token;
  };
  return (json.match(JSON_TOKEN) ?? []).map(spaced).join("");
}

/**
 * Reformats well-formed JSON with the indentation of the JSON text `like`. The result ends with a line break if `like`
 * does.
 */
export function layOutLike(json: string, like: string): string {
  return `${laidOut(json, indentOf(like) ?? "")}${/[\r\n]$/.test(like) ? "\n" : ""}`;
}

/** The white space by which this JSON text indents one level. Undefined if it is not indented. */
export function indentOf(json: string): string | undefined {
  return /^\s*[{[](?:\r\n|\r|\n)([ \t]+)/.exec(json)?.[1];
}
