/** `subscriptions`: lists the subscriptions with their backlogs and failing keys, or deletes one. */
import { durationText, shownNames } from "@kvorum/core/checks";
import type { Command } from "commander";
import type { SubscriptionList, SubscriptionStatus } from "../../api/rest/subscriptions/schemas.js";
import type { KvorumApi } from "../../rest-client/api.js";
import { addClientCommand, type Cli, type ClientOptions } from "../cli.js";
import { usageError } from "../../terminal/exit.js";
import { formatTime, plural, printable } from "../../terminal/output.js";
import { columns } from "../../terminal/table.js";

interface SubscriptionsOptions extends ClientOptions {
  readonly delete?: string;
}

export function addSubscriptionsCommand(program: Command, cli: Cli): void {
  addClientCommand(program, "subscriptions", "list the subscriptions, with their backlogs and failing keys")
    .argument("[bucket]")
    .option("--delete <name>", "delete this subscription, with its backlog; its running workers fail")
    .action((bucket: string | undefined, options: SubscriptionsOptions) =>
      cli.client(options, (api) =>
        options.delete === undefined
          ? list(cli, api, bucket, options)
          : remove(cli, api, bucket, options.delete, options),
      ),
    );
}

async function list(cli: Cli, api: KvorumApi, bucket: string | undefined, { json }: ClientOptions): Promise<void> {
  const found = await api.subscriptions(bucket);
  if (json === true) return await cli.printJson(found);
  if (found.subscriptions.length === 0) return cli.say("there are no subscriptions");
  await cli.print(tableOf(cli, found) + found.subscriptions.map(failuresOf).join(""));
  if (found.unreached.length > 0) cli.say(`no response from ${found.unreached.map(printable).join(", ")}`);
  for (const { bucket: its, name, state } of found.subscriptions)
    if (state === "ended") cli.say(`to begin ${name} again, delete it: kvorum subscriptions ${its} --delete ${name}`);
}

async function remove(
  cli: Cli,
  api: KvorumApi,
  named: string | undefined,
  name: string,
  { json }: ClientOptions,
): Promise<void> {
  const buckets =
    named === undefined
      ? (await api.subscriptions()).subscriptions.flatMap((each) => (each.name === name ? each.bucket : []))
      : [named];
  const [bucket] = buckets;
  if (bucket === undefined)
    throw usageError(`no bucket has a subscription ${printable(name)}; kvorum subscriptions lists them`);
  if (buckets.length > 1)
    throw usageError(`the buckets ${buckets.join(", ")} each have a subscription ${name}; name the bucket`);
  await api.deleteSubscription(bucket, name);
  if (json === true) await cli.printJson({ bucket, deleted: name });
  else cli.say(`deleted the subscription ${name} of ${bucket}`);
}

function tableOf(cli: Cli, { subscriptions }: SubscriptionList): string {
  const rows = subscriptions.map(({ bucket, name, state, backlog, estimated, ageSeconds, failing, endsAt }) => [
    printable(bucket),
    printable(name),
    state,
    ...(state === "ended"
      ? ["-", "-", "-"]
      : [estimated ? `~${backlog}` : backlog, backlog === 0 ? "-" : durationText(1_000 * ageSeconds), failing]),
    state === "running" ? "-" : formatTime(endsAt),
  ]);
  return columns(cli.colours, ["bucket", "name", "state", "backlog", "age", "failing", "ends"], rows);
}

function failuresOf({ bucket, name, failing, failingKeys }: SubscriptionStatus): string {
  if (failingKeys.length === 0) return "";
  const lines = failingKeys.map(
    ({ key, sort, failures, problem }) =>
      `  ${printable(shownNames({ bucket, key, sort }))}, ${plural(failures, "time")}: ${printable(problem)}\n`,
  );
  const more = failing > failingKeys.length ? `  and ${failing - failingKeys.length} more\n` : "";
  return `\nfailing in ${printable(name)}:\n${lines.join("")}${more}`;
}
