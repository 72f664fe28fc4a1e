/** Paths and small text files as people type and save them. */
import { existsSync } from "node:fs";
import { homedir } from "node:os";

const HOME = /^(~|\$HOME|\$\{HOME\})(?=\/|$)/;

/**
 * Does what a shell would have done, since none reads a config file, `--data=~/x` or an environment file: `~` is the home folder, and white space around
 * the path goes. A path that exists as it is written stays, because an earlier release may have put data there.
 */
export function typedPath(path: string, home = homedir()): string {
  const meant = path.trim().replace(HOME, () => home);
  return meant === path || existsSync(path) ? path : meant;
}

/** Whether a path begins with something else that only a shell would replace, such as `~bob` or `$DATA`. */
export function needsShell(path: string): boolean {
  return /^[~$]/.test(path) && !existsSync(path);
}

/** Undefined unless the first bytes are a byte order mark of UTF-16, or two of its Latin letters. */
export function utf16Of(head: Buffer): "utf-16le" | "utf-16be" | undefined {
  const begin = head.toString("hex", 0, 4);
  return /^(fffe|..00..00)/.test(begin) ? "utf-16le" : /^(feff|00..00)/.test(begin) ? "utf-16be" : undefined;
}

/** The text of a file in UTF-8 or UTF-16, without a byte order mark. Bytes that are neither become U+FFFD. */
export function savedText(bytes: Buffer): string {
  return new TextDecoder(utf16Of(bytes) ?? "utf-8").decode(bytes).replace(/^\ufeff+/, "");
}
