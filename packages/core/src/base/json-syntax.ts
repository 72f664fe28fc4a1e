/** Finds the place of a syntax error in JSON (I1244). `JSON.parse` names it only for some errors, and differently in each engine. */

const SPACE = /[ \t\r\n]*/y;
const SCALAR = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;
// Matches one piece of a JSON string: a run of ordinary characters, or one escape sequence. The pattern names the
// control characters because JSON forbids them in a string unless they are escaped.
// oxlint-disable-next-line no-control-regex
const STRING_PIECE = /[^"\\\0-\x1f]+|\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y;
/**
 * The most tokens that the search for a syntax error reads before it gives up. It cannot pause, and would otherwise
 * block the event loop.
 */
const STEPS_MAX = 200_000;

/** Literals that Python and JavaScript print, but that are not valid JSON. The error message gives a hint for them. */
const FOREIGN_WORD = /^(?:(NaN|-?Infinity)|None|True|False|undefined)\b/;

/** A position in a text. Line and column both count from 1. */
export interface TextPlace {
  readonly line: number;
  readonly column: number;
}

/**
 * Describes the first syntax error in a JSON text, such as `a comma before "}" at line 2, column 12`. Returns undefined
 * if the text is valid, or too long to search. `start` is the position at which the text begins, if it is a part of a
 * file.
 */
export function syntaxErrorIn(source: string, start: TextPlace = { line: 1, column: 1 }): string | undefined {
  const text = source.replace(/^\ufeff/, "");
  const at = errorAt(text);
  if (at === undefined) return undefined;
  const before = text.slice(0, at).trimEnd();
  const [found] = text.slice(at, at + 2);
  const isLastComma = before.endsWith(",") && (found === "}" || found === "]");
  const head = isLastComma ? before.slice(0, -1) : text.slice(0, at);
  let { line } = start;
  for (let end = head.indexOf("\n"); end >= 0; end = head.indexOf("\n", end + 1)) line++;
  const column = head.length + (line === start.line ? start.column : -head.lastIndexOf("\n"));
  const place = `at line ${line}, column ${column}`;
  const [word, number] = FOREIGN_WORD.exec(text.slice(at)) ?? [];
  if (word !== undefined)
    return `an unexpected ${word} ${place} (JSON has ${number ? "only finite numbers: write null or a string" : "null, true and false"})`;
  return `${isLastComma ? "a comma before" : "an unexpected"} ${found === undefined ? "end" : JSON.stringify(found)} ${place}`;
}

/**
 * Describes the first syntax error in a JSON text, in a form that can be appended to "is not JSON". Empty if none is
 * found.
 */
export function syntaxErrorSuffix(text: string, start?: TextPlace): string {
  const error = syntaxErrorIn(text, start);
  return error === undefined ? "" : `: ${error}`;
}

function errorAt(text: string): number | undefined {
  let at = 0;
  let steps = 0;
  const skip = (pattern: RegExp): boolean => {
    pattern.lastIndex = at;
    if (++steps > STEPS_MAX || !pattern.test(text)) return false;
    at = pattern.lastIndex;
    return true;
  };
  const take = (character: string | undefined): boolean => skip(SPACE) && text[at] === character && ++at > 0;
  const restOfString = (): boolean => {
    while (skip(STRING_PIECE));
    return text[at] === '"' && ++at > 0;
  };
  /** The closing brackets that are still expected, the innermost last. */
  const closing: string[] = [];
  for (;;) {
    if (closing.at(-1) === "}" && !(take('"') && restOfString() && take(":"))) break;
    const bracket = take("{") ? "}" : take("[") ? "]" : undefined;
    if (bracket !== undefined && !take(bracket)) {
      closing.push(bracket);
      continue;
    }
    if (bracket === undefined && !(take('"') ? restOfString() : skip(SCALAR))) break;
    while (closing.length > 0 && take(closing.at(-1))) closing.pop();
    if (closing.length === 0 && take(undefined)) return undefined;
    if (closing.length === 0 || !take(",")) break;
  }
  return steps > STEPS_MAX ? undefined : at;
}
