/**
 * Builds the commands that Kvorum suggests for a key or for resolving conflicts, quoted so that the user can paste them
 * into a shell.
 */
import { operands, quoted } from "@kvorum/core/checks";
import type { Envelope } from "../../rest-client/envelope.js";
import type { Cli, ClientOptions } from "../cli.js";
import type { Name } from "../../rest-client/table-names.js";

/**
 * The text of a `kvorum resolve` command for a key, with its causal context, for the user to copy. `way` is the option
 * that says how to resolve the conflict, such as `--pick 1`. `way` is empty if the user has not seen the versions yet,
 * and so cannot have chosen.
 */
export function resolveCommand(
  cli: Pick<Cli, "command">,
  { context, ...named }: Name & Pick<Envelope, "context">,
  way: string,
  options: ClientOptions,
): string {
  const ways = [way, context === null ? "" : `--context ${quoted(context)}`];
  return keyCommand(cli, "resolve", named, ways, options);
}

/**
 * The text of the `kvorum resolve` command, for the user to copy, that starts the interactive dialog about the
 * conflicts of a bucket or table, or of all buckets.
 */
export function walkCommand(cli: Pick<Cli, "command">, bucket: string | undefined, options: ClientOptions): string {
  return [cli.command("resolve"), ...nodeOptions(options), ...(bucket === undefined ? [] : [operands(bucket)])].join(
    " ",
  );
}

/**
 * The text of the command `name` for one key, quoted so that the user can paste it into a shell. `ways` are further
 * options of the command; empty ones are left out.
 */
export function keyCommand(
  cli: Pick<Cli, "command">,
  name: string,
  { bucket, key, sort = "" }: Name,
  ways: readonly string[],
  client: ClientOptions,
): string {
  // No command is suggested for a key with a NUL character: a shell would drop it, and the command would change another
  // key.
  if ((key + sort).includes("\0")) return "# no argument can hold the NUL in this key: use the console";
  const options = [...ways, sort === "" ? "" : `--sort ${quoted(sort)}`, ...nodeOptions(client)];
  return [cli.command(name), ...options, operands(bucket, key)].filter((part) => part !== "").join(" ");
}

function nodeOptions({ url, tls }: ClientOptions): string[] {
  return [
    ...(url === undefined ? [] : [`--url ${quoted(url)}`]),
    ...(tls === undefined ? [] : [`--tls ${quoted(tls)}`]),
  ];
}
