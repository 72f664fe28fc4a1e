/**
 * Reads the syntax of a schema's `pattern`. JSON Schema uses JavaScript's regular expressions in Unicode mode. That
 * mode forbids some spellings that are usual in Python, Rust and JavaScript's other mode, such as `\-`.
 */

/** The parts of a pattern: an escape with its braces, a class, a quantifier in any dialect, or one character. */
const TOKEN = /\\[pPux]\{[^{}]*\}|\\.|\[(?:\\.|[^\\\]])*\]|\{[\d ,]+\}|./gsu;
const TOKEN_OF_CLASS = /\\[pP]\{[^{}]*\}|\\.|./gsu;
const ESCAPED_SIGN = /^\\[^A-Za-z0-9]$/u;
const SET_OF_CHARACTERS = /^\\[dDsSwWpP]/;
const ANCHORS: Partial<Record<string, string>> = { "\\A": "^", "\\z": "$", "\\Z": "$" };

/**
 * Spells a pattern for Unicode mode. It changes only what has the same meaning in all dialects that know it: escaped
 * signs, lone braces and brackets, a dash beside a set as in `[\w-.]`, and the anchors `\A`, `\z` and `\Z`. Anything
 * else, such as `[[:alpha:]]` or `a{,3}`, stays invalid.
 */
export function inUnicodeSyntax(source: string): string {
  if (syntaxErrorOf(source, "u") === undefined) return source;
  const tokens = source.match(TOKEN) ?? [];
  // In other dialects, a class may have another class in it, or begin with `]`. A later `]` then closes it.
  const hasOpenClass = tokens.some((token) => /^\[(\^?\]$|(\\.|[^\\[])*\[)/su.test(token));
  const respell = (token: string): string => {
    if (token === "{" || token === "}" || (token === "]" && !hasOpenClass)) return `\\${token}`;
    return token.startsWith("[") ? classInUnicodeSyntax(token) : (ANCHORS[token] ?? signInUnicodeSyntax(token));
  };
  return tokens.map(respell).join("");
}

function classInUnicodeSyntax(source: string): string {
  const tokens = source.match(TOKEN_OF_CLASS) ?? [];
  const isSet = (at: number): boolean => SET_OF_CHARACTERS.test(tokens[at] ?? "");
  return tokens
    .map((token, at) => (token === "-" && (isSet(at - 1) || isSet(at + 1)) ? "\\-" : signInUnicodeSyntax(token)))
    .join("");
}

function signInUnicodeSyntax(token: string): string {
  return ESCAPED_SIGN.test(token) ? `\\u{${token.codePointAt(1)?.toString(16)}}` : token;
}

/** Why JavaScript refuses the pattern with these flags, such as "Invalid escape". Undefined if it is valid. */
export function syntaxErrorOf(source: string, flags: string): string | undefined {
  try {
    return void new RegExp(source, flags);
  } catch (error) {
    return (error as Error).message.split(": ").at(-1);
  }
}
