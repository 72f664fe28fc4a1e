/** Commands about a key that Kvorum prints, complete and ready to be pasted into a shell. */
import { operands, quoted } from "@kvorum/core/checks";
import type { Envelope } from "./api.js";
import type { Cli, ClientOptions } from "./cli.js";

/** `way`: an option such as `--pick 1`; empty if the user has not seen the versions yet. */
export function resolveCommand(
  cli: Pick<Cli, "command">,
  { bucket, key, context }: Pick<Envelope, "bucket" | "key" | "context">,
  way: string,
  options: ClientOptions,
): string {
  const ways = [way, context === null ? "" : `--context ${quoted(context)}`];
  return keyCommand(cli, "resolve", { bucket, key }, ways, options);
}

/** `ways`: options of the command; empty ones are left out. */
export function keyCommand(
  cli: Pick<Cli, "command">,
  name: string,
  { bucket, key }: Pick<Envelope, "bucket" | "key">,
  ways: readonly string[],
  { url, tls }: ClientOptions,
): string {
  // A shell would drop the NUL, and the command would change another key.
  if (key.includes("\0")) return "# no argument can hold the NUL in this key: use the console";
  const options = [
    ...ways,
    url === undefined ? "" : `--url ${quoted(url)}`,
    tls === undefined ? "" : `--tls ${quoted(tls)}`,
  ];
  return [cli.command(name), ...options, operands(bucket, key)].filter((part) => part !== "").join(" ");
}
