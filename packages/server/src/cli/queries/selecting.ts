/** The options by which `find`, `count`, `patch` and `delete` select items, and the requests that carry them. */
import {
  isJsonObject,
  keyProblem,
  parseJson,
  printJson,
  syntaxErrorSuffix,
  type Json,
  type JsonObject,
} from "@kvorum/core/checks";
import { InvalidArgumentError, type Command } from "commander";
import type { KvorumApi } from "../../rest-client/api.js";
import type { HttpReply } from "../../rest-client/messages.js";
import type { Parameters } from "../../rest-client/paths.js";
import { CliError, failedError, usageError } from "../../terminal/exit.js";
import type { ClientOptions } from "../cli.js";

export interface SelectingOptions extends ClientOptions {
  readonly where?: JsonObject;
  readonly search?: string;
  readonly scan?: true;
  readonly key?: string;
  readonly prefix?: string;
  readonly r?: string;
}

export type Body = Readonly<Record<string, Json | undefined>>;

export function addSelectingOptions(command: Command): Command {
  return command
    .option("--where <json>", `only documents that match this filter, such as '{"status":"open"}'`, filterOf)
    .option("--search <text>", "only documents in which each of these terms begins a word; needs an index with words")
    .option("--scan", "read the whole bucket if no index serves the query")
    .option("--key <key>", "only the items of this key, in an ordered bucket");
}

/** A second `--where` must hold too. To let it replace the first would select more than the user has meant. */
function filterOf(text: string, earlier: JsonObject | undefined): JsonObject {
  const parsed = parseJson(text.replace(/^\ufeff/, ""));
  if (parsed.ok && isJsonObject(parsed.value))
    return earlier === undefined ? parsed.value : { $and: [earlier, parsed.value] };
  const why = parsed.ok ? "is no object" : `${parsed.reason}${syntaxErrorSuffix(text)}`;
  throw new InvalidArgumentError(`It ${why}. A filter is a JSON object in single quotes, such as '{"status":"open"}'.`);
}

/** Parses an option with paths that are separated by commas. It can be repeated. */
export function paths(text: string, earlier: readonly string[] = []): string[] {
  return [...earlier, ...text.split(",").map((path) => path.trim())];
}

/** Sends one request of a query, with the selecting options beside the fields of `body`. */
export async function ask(
  api: KvorumApi,
  bucket: string,
  below: string,
  options: SelectingOptions,
  body: Body,
  more?: Parameters,
): Promise<HttpReply> {
  const { where, search, scan, key, prefix, r, timeout } = options;
  const problem = key === undefined ? undefined : keyProblem(key, true);
  if (problem !== undefined) throw usageError(problem);
  const fields = Object.entries({ where, search, scan, ...body }).filter(([, value]) => value !== undefined);
  try {
    return await api.query(bucket, below, printJson(Object.fromEntries(fields) as Json), {
      key,
      prefix,
      r,
      timeout,
      ...more,
    });
  } catch (error) {
    if (!(error instanceof CliError) || error.problem.type !== "urn:kvorum:needs-index") throw error;
    const detail = `${error.problem.detail.replace("pass scan: true", "pass --scan")}; kvorum bucket --index 'NAME=DEFINITION' adds an index`;
    throw new CliError(error.exit, { ...error.problem, detail });
  }
}

/** The JSON of a response, with all digits of its numbers. */
export function exactJsonOf({ body }: HttpReply): JsonObject {
  const parsed = parseJson(body.toString());
  if (parsed.ok && isJsonObject(parsed.value)) return parsed.value;
  throw failedError("not-kvorum", "Not a Kvorum node", "the response is not the result of a query");
}
