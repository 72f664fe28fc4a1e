/** Changes the white space of JSON, and nothing else. */

const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\[\s*\]|\{\s*\}|[[\]{},:]|[^\s"[\]{},:]+/g;
/** Deeper levels are not indented further, or the file would grow with the square of the depth. */
const INDENTS_MAX = 40;

/**
 * Well-formed JSON with other white space: on one line if `indent` is empty. Unlike parsing and printing, this keeps
 * digits, escapes and the order of fields.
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

/** Well-formed JSON with the indentation and the last line break of `like`. */
export function layOutLike(json: string, like: string): string {
  return `${laidOut(json, indentOf(like) ?? "")}${/[\r\n]$/.test(like) ? "\n" : ""}`;
}

/** Undefined if the JSON is not indented. */
export function indentOf(json: string): string | undefined {
  return /^\s*[{[](?:\r\n|\r|\n)([ \t]+)/.exec(json)?.[1];
}
