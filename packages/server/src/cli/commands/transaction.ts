/** `transaction`: sends operations on keys of consistent buckets, as `POST /v1/transactions` takes them. */
import type { Command } from "commander";
import type { KvorumApi, TransactionResult } from "../api.js";
import { addClientCommand, addTimeoutOption, type Cli, type ClientOptions } from "../cli.js";
import { printable } from "../output.js";
import { givenOrRead, withOwnKey } from "./data.js";

interface TransactionOptions extends ClientOptions {
  readonly idempotencyKey?: string;
}

export function addTransactionCommand(program: Command, cli: Cli): void {
  const description =
    "get, check, put and delete keys of consistent buckets, all or nothing; prints a line for each: version and value";
  const command = addClientCommand(program, "transaction", description)
    .argument("[operations]", "a JSON list, or the whole body as over HTTP; stdin when none is given")
    .option("--idempotency-key <key>", "names this transaction: with the same key it takes effect once");
  addTimeoutOption(command).action((text: string | undefined, options: TransactionOptions) =>
    cli.client(options, (api) => transact(cli, api, text, options)),
  );
}

async function transact(
  cli: Cli,
  api: KvorumApi,
  text: string | undefined,
  options: TransactionOptions,
): Promise<void> {
  const given = await givenOrRead(cli, text, "operations");
  const isList = /^\s*\[/.test(given.subarray(0, 1024).toString());
  const body = isList ? Buffer.concat([Buffer.from('{"operations":'), given, Buffer.from("}")]) : given;
  const answer = await withOwnKey(options, ({ idempotencyKey }) =>
    api.transact(body, { idempotencyKey, timeoutMs: options.timeout }),
  );
  if (options.json === true) return await cli.printJson(answer);
  await cli.print(answer.results.map(lineOf).join(""));
}

function lineOf({ etag, value, encoding }: TransactionResult): string {
  const shown = value === undefined ? "" : `  ${encoding === "base64" ? "base64:" : ""}${printable(value)}`;
  return `${etag?.slice(1, -1) ?? "-"}${shown}\n`;
}
