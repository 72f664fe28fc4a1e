/**
 * `repair [--wait]`: asks all members to compare their replicas now. With `--wait` it shows the progress until they
 * have finished.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { RepairView } from "@kvorum/core";
import type { Command } from "commander";
import type { KvorumApi } from "../../rest-client/api.js";
import { progressBar } from "../../terminal/progress.js";
import { addClientCommand, type Cli, type ClientOptions } from "../cli.js";
import { exitCodes } from "../../terminal/exit.js";
import { formatBytes, plural, printable } from "../../terminal/output.js";
import { columns } from "../../terminal/table.js";

interface RepairOptions extends ClientOptions {
  readonly wait?: boolean;
}

const LOOK_MS = 200;

export function addRepairCommand(program: Command, cli: Cli): void {
  addClientCommand(
    program,
    "repair",
    "run anti-entropy now: all nodes compare their replicas and repair any differences",
  )
    .option("--wait", "wait until the repair is done, and show its progress; exits with 6 if a node was unreachable")
    .action((options: RepairOptions) =>
      cli.client(options, async (api) => {
        const begun = await api.repair();
        const view = options.wait === true ? await watch(cli, api, begun, options.json !== true) : begun;
        if (options.json === true) await cli.printJson(view);
        else await cli.print(options.wait === true ? outcome(cli, begun, view) : beginning(view));
        // The repair is complete only if every member was reached both when it began (`begun`) and at the last poll
        // (`view`). A member that missed the request to begin has not run this repair, even if it responds at the end.
        const isWhole = [...begun.members, ...view.members].every(({ reached }) => reached);
        return isWhole || options.wait !== true ? exitCodes.done : exitCodes.partial;
      }),
    );
}

/**
 * Polls the repair until it has ended, and shows a progress bar if `withBar` is set. Members count repaired keys and
 * sent bytes since their process started, so this repair's figures are the differences from `begun`, the status at its
 * beginning.
 */
async function watch(cli: Cli, api: KvorumApi, begun: RepairView, withBar: boolean): Promise<RepairView> {
  const bar = progressBar(cli.io.stderr, begun.total, withBar);
  let view = begun;
  let shown = 0;
  while (view.running) {
    await sleep(LOOK_MS);
    view = await api.repairStatus();
    const done = view.running ? view.done : begun.total;
    const now = view;
    bar.advance(done - shown, () => added(begun, now));
    shown = done;
  }
  bar.clear();
  return view;
}

function added(begun: RepairView, now: RepairView): string {
  const keys = plural(Math.max(0, now.keysRepaired - begun.keysRepaired), "key");
  return `${keys} repaired, ${formatBytes(Math.max(0, now.bytesSent - begun.bytesSent))} sent`;
}

function beginning({ members }: RepairView): string {
  const reached = members.filter((member) => member.reached).length;
  return `started on ${plural(reached, "member")}${unreached(members)}; follow the progress with kvorum repair --wait\n`;
}

function outcome(cli: Cli, begun: RepairView, view: RepairView): string {
  const before = new Map(begun.members.map((member) => [member.node, member]));
  const rows = view.members.map((member) => {
    const { node, reached, keysRepaired, bytesSent } = member;
    const earlier = before.get(node);
    if (!reached) return [printable(node), "not reached", "-", "-"];
    return [
      printable(node),
      "done",
      keysRepaired - (earlier?.keysRepaired ?? 0),
      formatBytes(Math.max(0, bytesSent - (earlier?.bytesSent ?? 0))),
    ];
  });
  const table = columns(cli.colours, ["node", "state", "keys repaired", "sent"], rows);
  return `${table}${added(begun, view)}${unreached(view.members)}\n`;
}

function unreached(members: RepairView["members"]): string {
  const names = members.filter(({ reached }) => !reached).map(({ node }) => printable(node));
  return names.length === 0 ? "" : `; not reached: ${names.join(" ")}`;
}
