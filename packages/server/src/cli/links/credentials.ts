/** Reads what `link add` needs to connect to another site: the link's token, and that site's certificate authority. */
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { checkTls } from "@kvorum/client/internal/tls";
import { tokenIdOf } from "@kvorum/core/checks";
import { savedText } from "../../config/typed-text.js";
import type { Cli } from "../cli.js";
import { messageOf, usageError } from "../../terminal/exit.js";
import { readAll } from "../../terminal/io.js";

export interface LinkTokenOptions {
  readonly linkToken?: string;
  readonly linkTokenFile?: string;
}

/**
 * Reads the link's token from the option, a file, stdin or the environment.
 * @throws CliError if it is invalid. The message does not repeat the text, which may be a real token with a typing
 * mistake.
 */
export async function readLinkToken(cli: Cli, options: LinkTokenOptions): Promise<string> {
  const token = (await textOf(cli, options)).trim();
  if (tokenIdOf(token) !== undefined) return token;
  throw usageError(
    `the link's token is ${token === "" ? "empty" : "not valid"}: give the line that kvorum link invite has printed at the other site`,
  );
}

async function textOf(cli: Cli, { linkToken, linkTokenFile }: LinkTokenOptions): Promise<string> {
  if (linkTokenFile !== undefined) {
    if (linkToken !== undefined) throw usageError("give --link-token or --link-token-file, not both");
    if (tokenIdOf(linkTokenFile) !== undefined) throw usageError("give the token itself with --link-token");
    if (linkTokenFile !== "-") return reading("--link-token-file", () => savedText(readFileSync(linkTokenFile)));
  }
  const given = linkTokenFile ?? linkToken ?? cli.io.env["KVORUM_LINK_TOKEN"];
  if (given === undefined)
    throw usageError(
      "--link-token is missing: kvorum link invite prints it at the other site. --token is for this one",
    );
  if (given !== "-") return given;
  if (cli.io.stdin.isTTY === true) cli.say("paste the token, then press Enter and Ctrl-D:");
  return savedText(await readAll(cli.io.stdin));
}

/**
 * Reads the other site's certificate authority. As for `--tls`, `path` may be a directory with `ca.crt`. Only
 * certificates are returned, so a private key in the file is not sent.
 */
export function readCa(path: string): string {
  return reading("--ca", () => {
    const name = statSync(path).isDirectory() ? join(path, "ca.crt") : path;
    return checkTls({ ca: { name, content: readFileSync(name) } }, [], Date.now()).pem.ca;
  });
}

function reading(flag: string, read: () => string): string {
  try {
    return read();
  } catch (error) {
    throw usageError(`${flag}: ${messageOf(error)}`);
  }
}
