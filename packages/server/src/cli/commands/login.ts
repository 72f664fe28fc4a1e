/** `login` and `logout`: save and remove the token that later commands send. */
import type { Command } from "commander";
import { tokenIdOf } from "@kvorum/core/checks";
import { savedText } from "../../config/typed-text.js";
import { addCommand, ofOneNode, urlOf, type Cli, type ClientOptions } from "../cli.js";
import { CliError, failedError, messageOf, usageError } from "../../terminal/exit.js";
import { readAll } from "../../terminal/io.js";
import { printable } from "../../terminal/output.js";
import { savedToken, saveToken } from "../access/saved-tokens.js";

const URL_HELP = "the HTTP address of any node (default: KVORUM_URL, or http://127.0.0.1:7400)";
/**
 * The request with which `login` tests whether the node accepts a token. Any request would do that requires a token,
 * changes nothing, and exists in all releases.
 */
const TRIAL_PATH = "/v1/openapi.json";
const TRIAL_MS = 5_000;

export function addLoginCommands(program: Command, cli: Cli): void {
  addCommand(program, "login", "verify an access token and save it, so that your later commands to the same URL use it")
    .argument("[token]", "omit it to read the token from stdin, which keeps it out of your shell history")
    .option("--url <url>", URL_HELP)
    .option("--tls <path>", "the cluster's ca.crt, or a directory that contains it (default: KVORUM_TLS)")
    .option("--forget", "the same as logout")
    .action((token: string | undefined, options: ClientOptions & { readonly forget?: boolean }) =>
      options.forget === true ? logout(cli, options) : login(cli, token, options),
    );

  addCommand(program, "logout", "remove the token that login has saved for a URL; the token itself stays valid")
    .option("--url <url>", URL_HELP)
    .action((options: ClientOptions) => logout(cli, options));
}

async function login(cli: Cli, given: string | undefined, options: ClientOptions): Promise<void> {
  const url = urlOf(cli.io, options);
  if (given === undefined && cli.io.stdin.isTTY === true) cli.say("paste the token, then press Enter and Ctrl-D:");
  const token = (given ?? savedText(await readAll(cli.io.stdin))).trim();
  if (tokenIdOf(token) === undefined) throw usageError("this is not a valid token: tokens begin with kvorum_");
  await tryToken(cli, { ...ofOneNode(cli, options), token, timeout: TRIAL_MS });
  const path = saveToken(cli.io.env, url, token);
  cli.say(`the token for ${printable(url)} is saved in ${printable(path)}`);
}

/**
 * Tests the token, and fails only if the node rejects it. A script may log in before the node runs, so any other error
 * gives at most a warning.
 */
async function tryToken(cli: Cli, options: ClientOptions): Promise<void> {
  try {
    await cli.client(options, async (api) => void (await api.json(TRIAL_PATH)));
  } catch (error) {
    const type = error instanceof CliError ? error.problem.type : undefined;
    if (type === "urn:kvorum:unauthorized") {
      const detail =
        `${printable(urlOf(cli.io, options))} does not accept this token, so it was not saved: it may be expired, ` +
        "revoked, or from another cluster";
      throw failedError("unauthorized", "Unauthorized", detail);
    }
    // `forbidden` needs no warning: the node knows the token, which only lacks the permission for this request.
    if (type !== "urn:kvorum:forbidden") cli.warn(`the token could not be tried: ${printable(messageOf(error))}`);
  }
}

function logout(cli: Cli, options: ClientOptions): void {
  const { env } = cli.io;
  const url = urlOf(cli.io, options);
  if (savedToken(env, url) === undefined) cli.say(`no token is saved for ${printable(url)}`);
  else {
    saveToken(env, url, undefined);
    cli.say(`removed the saved token for ${printable(url)}`);
  }
  if (env["KVORUM_TOKEN"]?.trim()) cli.warn("commands still use the token in KVORUM_TOKEN");
}
