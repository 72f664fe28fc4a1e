/** Builds the commands about a key that Kvorum suggests, complete and ready to be pasted into a shell. */
import { operands, quoted } from "@kvorum/core/checks";
import type { Envelope } from "../../rest-client/envelope.js";
import type { Cli, ClientOptions } from "../cli.js";
import type { Name } from "../../rest-client/table-names.js";

/**
 * The `resolve` command for a key, with its causal context. `way` is an option such as `--pick 1`, or empty if the user
 * has not seen the versions yet.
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

/** The `resolve` command that starts the dialog about the conflicts of a bucket or table, or of all buckets. */
export function walkCommand(cli: Pick<Cli, "command">, bucket: string | undefined, options: ClientOptions): string {
  return [cli.command("resolve"), ...nodeOptions(options), ...(bucket === undefined ? [] : [operands(bucket)])].join(
    " ",
  );
}

/**
 * The command `name` for one key, with quoting for a shell. `ways` are further options of the command; empty ones are
 * left out.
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
