/**
 * Prints a hint if the user has given the name of a DynamoDB table as the bucket of `put`, `patch`, `get` or `delete`.
 */
import { notOrderedText } from "@kvorum/core/checks";
import type { KvorumApi } from "../../rest-client/api.js";
import type { Cli } from "../cli.js";
import { CliError, exitCodes, type ExitCode } from "../../terminal/exit.js";
import { bucketOfTable } from "../../rest-client/table-names.js";
import { tellIfUnknown, withBucketHint } from "./unknown-bucket.js";

/**
 * How a command's work has ended. `missed` means that it has succeeded, but found no value, as when a missing key is
 * deleted. The command then exits with 0, but prints a hint if the bucket's name is that of a DynamoDB table, or of no
 * known bucket.
 */
export type Outcome = ExitCode | "missed" | void;

/**
 * Runs a command about one key, and prints a hint if its bucket's name is also that of a DynamoDB table. It is only a
 * hint, because the user may mean the bucket. At a terminal the lookup of the table runs concurrently with the work. In
 * a script it is made only if the key was not found or the request was invalid, so that the usual case costs no extra
 * request.
 */
export async function hintingAtTable(
  cli: Cli,
  api: KvorumApi,
  name: string,
  work: () => Promise<Outcome>,
): Promise<ExitCode | void> {
  const ask = (): Promise<string | undefined> => bucketOfTable(api, name).catch(() => undefined);
  const asked = cli.io.stderr.isTTY === true ? ask() : undefined;
  const hint = async (): Promise<boolean> => {
    if ((await (asked ?? ask())) === undefined) return false;
    cli.say(
      `${name} is a table, but this command uses a bucket of that name: for the table's items, use DynamoDB's API, or ${cli.command("import")} and export with --table`,
    );
    return true;
  };
  const end = await work().catch(async (error: unknown) => {
    if (!(error instanceof CliError) || ![400, 404].includes(error.problem.status ?? 0)) throw error;
    if (!(await hint())) throw error.problem.status === 404 ? await withBucketHint(api, name, error) : error;
    // The user probably meant the DynamoDB table of this name. So replace the node's advice to make the bucket ordered,
    // which would not lead to the table's items.
    const detail = error.problem.detail.replace(
      notOrderedText(name),
      `the bucket ${name} is not ordered, so it takes no --sort`,
    );
    throw new CliError(error.exit, { ...error.problem, detail });
  });
  const isMiss = end === "missed" || end === exitCodes.notFound;
  if ((asked !== undefined || isMiss) && !(await hint()) && isMiss) await tellIfUnknown(cli, api, name);
  return end === "missed" ? exitCodes.done : end;
}
