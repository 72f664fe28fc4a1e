/**
 * `transaction`: runs operations on keys of strongly consistent buckets atomically, given in the form that
 * `POST /v1/transactions` takes.
 */
import { isUtf8 } from "node:buffer";
import { AT_RECORD, jsonProblem, sharedLimits, versionOfTag } from "@kvorum/core/checks";
import type { Command } from "commander";
import { savedText, utf16Of } from "../../config/typed-text.js";
import type { KvorumApi, TransactionResult } from "../../rest-client/api.js";
import { addClientCommand, addTimeoutOption, type Cli, type ClientOptions } from "../cli.js";
import { CliError, oneLine, usageError } from "../../terminal/exit.js";
import { printable } from "../../terminal/output.js";
import { givenOrRead, withOwnKey } from "./data.js";

const DRAWS_MAX = 16;

interface TransactionOptions extends ClientOptions {
  readonly idempotencyKey?: string;
}

export function addTransactionCommand(program: Command, cli: Cli): void {
  const description =
    "run get, check, put and delete operations on strongly consistent buckets atomically; prints the version " +
    "and value for each operation";
  const command = addClientCommand(program, "transaction", description)
    .argument("[operations]", "a JSON array of operations, or a complete HTTP request body; read from stdin if omitted")
    .option(
      "--idempotency-key <key>",
      "makes the transaction safe to retry: repeating it with the same idempotency key applies it only once",
    );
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
  const body = bodyOf(await givenOrRead(cli, text, "operations"));
  const send = (drawsLeft: number): ReturnType<KvorumApi["transact"]> =>
    withOwnKey(options, (named) => api.transact(body, { ...named, timeoutMs: options.timeout })).catch(
      (error: unknown) => {
        if (drawsLeft > 0 && performance.now() < endMs && isRecordAway(error)) return send(drawsLeft - 1);
        throw error;
      },
    );
  const endMs = performance.now() + 2 * (options.timeout ?? sharedLimits.requestTimeoutMs);
  const answer = await send(options.idempotencyKey === undefined ? DRAWS_MAX : 0);
  if (options.json === true) return await cli.printJson(answer);
  await cli.print(answer.results.map(lineOf).join(""));
}

/**
 * Whether the transaction failed without any effect because too few replicas of its transaction record are reachable.
 * That record stores whether the transaction commits, and its replicas follow from the idempotency key. So a retry
 * under a new idempotency key is safe, and may place the record on replicas that are up (I553).
 */
function isRecordAway(error: unknown): boolean {
  return error instanceof CliError && error.problem["effect"] === "none" && error.problem.detail.includes(AT_RECORD);
}

/**
 * Builds the request's body from the user's JSON, which may be UTF-8 or UTF-16, as editors and Windows shells save it.
 * The node validates the operations.
 */
function bodyOf(given: Buffer): Buffer {
  if (utf16Of(given) === undefined && !isUtf8(given))
    throw usageError("the operations are neither UTF-8 nor UTF-16: save them as UTF-8");
  const text = savedText(given);
  if (!/^\s*[[{]/.test(text))
    throw usageError(
      'the operations must be JSON such as [{"op":"get","bucket":"accounts","key":"ada"}]; a file is read with < FILE',
    );
  const problem = jsonProblem(text);
  if (problem !== undefined) throw usageError(`the operations are not JSON: ${printable(oneLine(problem))}`);
  return Buffer.from(/^\s*\[/.test(text) ? `{"operations":${text}}` : text);
}

function lineOf({ etag, value, encoding }: TransactionResult): string {
  const shown = value === undefined ? "" : `  ${encoding === "base64" ? "base64:" : ""}${printable(value)}`;
  return `${etag === undefined ? "-" : versionOfTag(etag)}${shown}\n`;
}
