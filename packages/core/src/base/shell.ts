/** Writes the arguments of a printed command so that it stays on one line, and means the same in every POSIX shell. */

/**
 * Matches control characters (C0 and C1), and Unicode characters that reverse or hide text. They could control a
 * terminal or deceive its reader.
 */
// oxlint-disable-next-line no-control-regex -- this pattern is meant to find control characters
export const UNPRINTABLE = /[\u0000-\u001f\u007f-\u009f\u200e\u200f\u202a-\u202e\u2066-\u2069\ufeff]/g;

/**
 * A shell expression that expands to one line feed, for an argument that ends in line feeds, which `$(…)` would drop.
 * `IFS` initially holds a space, a tab and a line feed, and this removes the first two.
 */
const LINE_FEED = '"${IFS#??}"';

/**
 * Quotes one argument of a command for any POSIX shell. The argument can't contain NUL, because the operating system
 * cannot pass that to a program.
 */
export function quoted(argument: string): string {
  // zsh expands a word that begins with `=`.
  if (/^[\w@%+:,./-][\w@%+=:,./-]*$/.test(argument)) return argument;
  if (argument.search(UNPRINTABLE) === -1) return `'${argument.replaceAll("'", "'\\''")}'`;
  // Escape unprintable characters through `printf`. The shorter `$'…'` does not work in dash.
  let end = argument.length;
  while (argument[end - 1] === "\n") end--;
  const format = argument
    .slice(0, end)
    .replace(/^-|[\\%'"`$!()]/g, octal)
    .replace(UNPRINTABLE, octal);
  return `"$(printf '${format}')"${LINE_FEED.repeat(argument.length - end)}`;
}

/**
 * Quotes the positional arguments at the end of a command. If one of them looks like an option, they are preceded by
 * `--`.
 */
export function operands(...names: readonly string[]): string {
  return [...(names.some((name) => name.startsWith("-")) ? ["--"] : []), ...names.map(quoted)].join(" ");
}

/** The UTF-8 of a character below U+10000, as the escapes of `printf`. */
function octal(character: string): string {
  const code = character.charCodeAt(0);
  const bytes = code < 0x80 ? [code.toString(16)] : encodeURIComponent(character).split("%").slice(1);
  return bytes.map((hex) => `\\${Number.parseInt(hex, 16).toString(8).padStart(3, "0")}`).join("");
}
