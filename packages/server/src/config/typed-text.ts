/**
 * Interprets input that people write by hand: paths that begin with `~` or `$HOME`, and text files in UTF-8 or UTF-16.
 */
import { existsSync } from "node:fs";
import { homedir } from "node:os";

const HOME = /^(~|\$HOME|\$\{HOME\})(?=\/|$)/;

/**
 * Expands `~` and `$HOME`, and trims white space, because no shell does that for a config file, an environment file or
 * `--data=~/x`. A path that exists exactly as it is written is not changed, because an earlier release, which expanded
 * nothing, may have put data there.
 */
export function typedPath(path: string, home?: string): string {
  const meant = path.trim().replace(HOME, () => home ?? homedir());
  return meant === path || existsSync(path) ? path : meant;
}

/**
 * Whether a path begins with something that only a shell could expand, such as `~bob` or `$DATA`, and does not exist
 * literally. A setting with such a path is refused, because the user hardly means a directory of that name.
 */
export function needsShell(path: string): boolean {
  return /^[~$]/.test(path) && !existsSync(path);
}

/**
 * Detects UTF-16 from a file's first four bytes: they begin with a byte order mark, or every second one is zero, as in
 * ASCII text that was saved as UTF-16. Undefined otherwise.
 */
export function utf16Of(head: Buffer): "utf-16le" | "utf-16be" | undefined {
  const begin = head.toString("hex", 0, 4);
  return /^(fffe|..00..00)/.test(begin) ? "utf-16le" : /^(feff|00..00)/.test(begin) ? "utf-16be" : undefined;
}

/**
 * Decodes a text file that an editor has saved as UTF-8 or UTF-16, and removes its byte order mark. Invalid bytes
 * become U+FFFD.
 */
export function savedText(bytes: Buffer): string {
  return new TextDecoder(utf16Of(bytes) ?? "utf-8").decode(bytes).replace(/^\ufeff+/, "");
}
