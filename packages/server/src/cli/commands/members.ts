/** `leave`, `remove`, `plan`: change who is a member, or show what a change would move. */
import type { ChangeView, RemovalView } from "@kvorum/core";
import { WEIGHT_MAX } from "@kvorum/core/checks";
import { Argument, type Command } from "commander";
import { addClientCommand, wholeNumber, type Cli, type ClientOptions } from "../cli.js";
import type { KvorumApi } from "../../rest-client/api.js";
import { usageError } from "../../terminal/exit.js";
import { formatBytes, plural, printable } from "../../terminal/output.js";
import { columns } from "../../terminal/table.js";

interface LeaveOptions extends ClientOptions {
  readonly yes?: boolean;
}

interface RemoveOptions extends LeaveOptions {
  readonly force?: boolean;
  readonly loseWrites?: boolean;
}

interface PlanOptions extends RemoveOptions {
  readonly zone?: string;
  readonly weight?: number;
}

export function addMemberCommands(program: Command, cli: Cli): void {
  addClientCommand(program, "leave", "decommission a node: move its data to the other nodes, then stop its process")
    .argument("<name>")
    .option("--yes", "do not ask for confirmation")
    .option("--cancel", "cancel the leave, so that the node stays in the cluster")
    .action((name: string, options: LeaveOptions & { readonly cancel?: boolean }) =>
      options.cancel === true ? cancelLeave(cli, name, options) : leave(cli, name, options),
    );

  addClientCommand(program, "remove", "remove a dead node from the cluster")
    .argument("<name>")
    .option("--force", "remove the node even if it is up; data that only this node has is lost")
    .option(
      "--lose-writes",
      "remove the node even if a partition loses the majority of its replicas; strongly consistent buckets may " +
        "lose writes",
    )
    .option("--yes", "do not ask for confirmation")
    .action((name: string, options: RemoveOptions) => remove(cli, name, options));

  addClientCommand(program, "plan", "preview how much data a join, leave or remove would move")
    .addArgument(new Argument("<change>").choices(["join", "leave", "remove"]))
    .argument("<name>")
    .option("--zone <zone>", "for join: the zone of the new node")
    .option(
      "--weight <weight>",
      "for join: the weight of the new node, as in start --weight",
      wholeNumber(1, WEIGHT_MAX),
    )
    .option("--yes", "for leave and remove: apply the change after showing the plan")
    .option("--force", "with --yes: remove the node even if it is up")
    .option("--lose-writes", "with --yes: remove the node even if strongly consistent buckets may lose writes")
    .action((change: string, name: string, options: PlanOptions) => plan(cli, change, name, options));
}

/**
 * Makes a member leave the cluster. `isShown` says that the caller has already printed which data the leave will move,
 * so that this is not printed again.
 */
async function leave(cli: Cli, name: string, options: LeaveOptions, isShown = false): Promise<void> {
  await cli.client(options, async (api) => {
    const isAsked = await confirmed(cli, api, "leave", name, options);
    if (isAsked === "no") return;
    const view = await api.leave(name);
    if (options.json === true) return await cli.printJson(view);
    if (!isShown && isAsked !== "yes") await cli.print(movesText(cli, view));
    const when =
      view.waitingFor === undefined ? "" : `, which waits for ${view.waitingFor.map(printable).join(" and ")}`;
    cli.say(
      `${printable(name)} is leaving; it stops by itself when its data has been moved${when}. Follow the ` +
        "progress with status, or cancel with --cancel",
    );
  });
}

async function cancelLeave(cli: Cli, name: string, options: ClientOptions): Promise<void> {
  await cli.client(options, async (api) => {
    const view = await api.cancelLeave(name);
    if (options.json === true) return await cli.printJson(view);
    const what = view.wasLeaving ? "stays, and gets its partitions again" : "is not leaving; nothing was changed";
    cli.say(`${printable(name)} ${what}`);
  });
}

async function remove(cli: Cli, name: string, options: RemoveOptions, isShown = false): Promise<void> {
  await cli.client(options, async (api) => {
    const isAsked = await confirmed(cli, api, "remove", name, options);
    if (isAsked === "no") return;
    const view = await api.remove(name, options);
    if (options.json === true) return await cli.printJson(view);
    await cli.print(isShown || isAsked === "yes" ? removalText(view) : `${movesText(cli, view)}${removalText(view)}`);
    cli.say(`${printable(name)} is removed. See with status whether its partitions have moved`);
  });
}

/**
 * At a terminal, shows which data the change would move, and asks for confirmation. Nothing is asked without a
 * terminal, or with `--yes` or `--json`.
 */
async function confirmed(
  cli: Cli,
  api: KvorumApi,
  change: "leave" | "remove",
  name: string,
  { yes, json }: LeaveOptions,
): Promise<"yes" | "no" | "not asked"> {
  if (yes === true || json === true || cli.io.stdin.isTTY !== true) return "not asked";
  cli.say(movesText(cli, await api.plan(change, name, {})));
  const { Answers } = await import("../conflicts/answers.js");
  const answers = new Answers(cli.io);
  const answer = await answers.ask(
    `${change === "leave" ? "Let" : "Remove"} ${printable(name)}${change === "leave" ? " leave" : ""}? [y/N] `,
  );
  answers.close();
  if (/^y(es)?$/i.test(answer ?? "")) return "yes";
  cli.say("nothing was changed");
  return "no";
}

async function plan(cli: Cli, change: string, name: string, options: PlanOptions): Promise<void> {
  if (change !== "join" && change !== "leave" && change !== "remove") {
    throw usageError("plan takes join, leave or remove, and a member's name");
  }
  const placing = options.zone !== undefined || options.weight !== undefined;
  if (change !== "join" && placing) throw usageError("--zone and --weight apply only to plan join");
  if (change === "join" && options.yes === true) {
    throw usageError("a member joins by being started with --seeds; plan shows what that would move");
  }
  await cli.client(options, async (api) => {
    const view = await api.plan(change, name, options);
    if (options.json !== true) await cli.print(movesText(cli, view));
    else if (options.yes !== true) await cli.printJson(view);
  });
  if (options.yes !== true || cli.exit !== 0) return;
  await (change === "leave" ? leave(cli, name, options, true) : remove(cli, name, options, true));
}

function movesText(cli: Cli, view: ChangeView): string {
  const seconds = `about ${Math.ceil(view.expectedMs / 1000)} s`;
  const time =
    view.waitingFor === undefined
      ? `in ${seconds}, or longer under heavy client load`
      : `done ${seconds} after the return of ${view.waitingFor.map(printable).join(" and ")}`;
  const lines = [
    `${view.change} ${printable(view.name)}: ${plural(view.partitions, "partition")} get new replicas`,
    `${plural(view.replicas, "copy", "copies")} to make: ${plural(view.keys, "key")}, ${formatBytes(view.bytes)}, ${time}`,
    `at least ${plural(view.fewestReplicas, "replica")} of every key meanwhile, ${view.fewestAfter} afterwards`,
  ];
  if (view.unreached.length > 0) {
    lines.push(
      `not counting the data on these nodes, which did not respond: ${view.unreached.map(printable).join(" ")}`,
    );
  }
  lines.push(...(view.warnings ?? []).map((warning) => cli.colours.yellow(printable(warning))));
  const rows = view.arrivals.map(({ to, partitions, keys, bytes }) => [
    printable(to),
    partitions,
    keys,
    formatBytes(bytes),
  ]);
  const table = rows.length === 0 ? "" : `\n${columns(cli.colours, ["to", "partitions", "keys", "bytes"], rows)}`;
  return `${lines.join("\n")}\n${table}`;
}

function removalText(view: RemovalView): string {
  const below = `${plural(view.keysBelowN, "key")} below N until copied\n`;
  if (view.partitionsAtRisk === 0) return below;
  return (
    `${below}too few replicas of ${plural(view.partitionsAtRisk, "partition")} are reachable to guarantee that ` +
    "every acknowledged write is kept\n"
  );
}
