/**
 * Makes all commands accept common ways of typing an argument, such as `~` in a path or a choice in upper case, and
 * refuses arguments that are not valid UTF-8.
 */
import { isUtf8 } from "node:buffer";
import { readFileSync } from "node:fs";
import type { Argument, Command, Option } from "commander";
import { typedPath } from "../../config/typed-text.js";
import { usageError } from "../../terminal/exit.js";
import type { Io } from "../../terminal/io.js";

const PATH = /[<[](dir|file|path|destination)[>\]]/;

/**
 * Makes a command accept arguments and options with fixed choices, and quorums such as `all`, in upper or lower case.
 * An argument or option that takes a single path also accepts `~` for the home directory.
 */
export function takeAsTyped(command: Command, { env }: Io): void {
  for (const each of [...command.options, ...command.registeredArguments]) {
    const form = "flags" in each ? each.flags : `<${each.name()}>`;
    if (each.argChoices !== undefined || form.endsWith("<replies>")) first(each, (text) => text.trim().toLowerCase());
    else if (PATH.test(form) && !each.variadic) first(each, (text) => typedPath(text, env["HOME"] || undefined));
  }
}

function first(target: Option | Argument, tidy: (text: string) => string): void {
  const parse = target.parseArg?.bind(target);
  target.argParser((text: string, before: unknown) => (parse === undefined ? tidy(text) : parse(tidy(text), before)));
}

/**
 * Refuses arguments that are not UTF-8. Node.js turns invalid bytes into U+FFFD, so two different keys would become
 * one. Only the raw bytes show whether the user really typed that character. If those bytes are unavailable, only `put`
 * refuses an argument with U+FFFD, so that other commands can still reach a key that has it.
 * @throws CliError
 */
export function refuseDamaged(args: readonly string[], io: Io): void {
  const suspects = [...args.keys()].filter((at) => args[at]?.includes("\ufffd"));
  if (suspects.length === 0) return;
  const bytes = io.argumentBytes?.()?.slice(-args.length);
  const at = suspects.find((each) => (bytes === undefined ? args[0] === "put" : !isUtf8(bytes[each] as Buffer)));
  if (at === undefined) return;
  const what = bytes === undefined ? "has U+FFFD, which stands for bytes that are not UTF-8" : "is not UTF-8";
  throw usageError(
    `the argument ${JSON.stringify(args[at]?.slice(0, 80))} ${what}: convert it with iconv, or give a value on stdin`,
  );
}

/**
 * The raw bytes of this process's arguments, from Linux's `/proc`. They show whether an argument was valid UTF-8, which
 * the decoded `process.argv` does not. Undefined on other systems, and under npx, which has replaced invalid bytes
 * already.
 */
export function argumentBytes(): readonly Buffer[] | undefined {
  if (/^\W?kvorum\b/.test(process.env["npm_lifecycle_script"] ?? "")) return undefined;
  try {
    const all = readFileSync("/proc/self/cmdline", "latin1").split("\0").slice(0, -1);
    return all.length < process.argv.length ? undefined : all.map((each) => Buffer.from(each, "latin1"));
  } catch {
    return undefined;
  }
}
