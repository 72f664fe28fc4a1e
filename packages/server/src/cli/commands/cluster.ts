/** `status`, `members`, `ring`: an overview of the cluster. */
import type { JobsView } from "@kvorum/core";
import { shownNames } from "@kvorum/core/checks";
import type { ClusterView, MemberStatus } from "@kvorum/core";
import type { Command } from "commander";
import { addClientCommand, sortOption, type Cli, type ClientOptions, type KeyOptions } from "../cli.js";
import { usageError } from "../../terminal/exit.js";
import { jobsText } from "../cluster/jobs-text.js";
import { rememberMembers } from "../cluster/known-members.js";
import { linkTable } from "../links/link-text.js";
import { plural, printable, type Colours, formatBytes, formatTime } from "../../terminal/output.js";
import { resourcesText } from "../cluster/own-resources.js";
import { columns } from "../../terminal/table.js";
import { refuseTable } from "../../rest-client/table-names.js";

const RANGES_SHOWN = 12;

export function addClusterCommands(program: Command, cli: Cli): void {
  addClientCommand(program, "status", "show a summary of the cluster's state")
    .option("--jobs", "also show what each node's background jobs are waiting for, and their latest failures")
    .action((options: ClientOptions & { readonly jobs?: boolean }) =>
      cli.client(options, async (api) => {
        const cluster = await api.cluster();
        rememberMembers(cli.io.env, api.http.url, cluster);
        const jobs = options.jobs === true ? await api.json<JobsView>("/v1/jobs") : undefined;
        if (options.json === true) return await cli.printJson({ ...cluster, ...(jobs && { jobs: jobs.members }) });
        await cli.print(
          `${summary(cluster)}\n\n${memberTable(cluster, cli.colours)}${transferTable(cluster, cli.colours)}`,
        );
        if (cluster.links !== undefined) await cli.print(`\n${linkTable(cli, cluster.links)}`);
        await cli.print(resourcesText(cluster.node, cluster, cli.colours));
        if (jobs !== undefined) await cli.print(jobsText(jobs, cli.colours));
      }),
    );

  addClientCommand(program, "members", "list the cluster's nodes with their addresses and states").action(
    (options: ClientOptions) =>
      cli.client(options, async (api) => {
        const cluster = await api.cluster();
        rememberMembers(cli.io.env, api.http.url, cluster);
        if (options.json === true) await cli.printJson(cluster);
        else await cli.print(`${memberTable(cluster, cli.colours)}\n${healthTable(cluster, cli.colours)}`);
      }),
  );

  addClientCommand(program, "ring", "show which nodes store each partition, or one key")
    .argument("[bucket]")
    .argument("[key]")
    .addOption(sortOption())
    .action((bucket: string | undefined, key: string | undefined, options: KeyOptions) => {
      if ((bucket ?? options.sort) !== undefined && key === undefined)
        throw usageError("ring takes a bucket and a key, or neither");
      return bucket === undefined || key === undefined ? showRing(cli, options) : showPlace(cli, bucket, key, options);
    });
}

async function showRing(cli: Cli, options: ClientOptions): Promise<void> {
  await cli.client(options, async (api) => {
    const ring = await api.ring();
    if (options.json === true) return await cli.printJson(ring);
    // Partitions with the same owners, in the same order, share a line.
    const byOwners = new Map<string, number[]>();
    for (const { partition, owners } of ring.partitions) {
      const names = owners.map(printable).join(" ");
      byOwners.getOrInsert(names, []).push(partition);
    }
    const rows = [...byOwners].map(([names, partitions]) => [names, partitions.length, rangesOf(partitions)] as const);
    await cli.print(columns(cli.colours, ["owners", "count", "partitions"], rows));
    cli.say(`${plural(ring.partitions.length, "partition")}, ring ${printable(ring.version)}`);
  });
}

/** Formats partition numbers as ranges, such as `0-3 7 9`. A long list is truncated; `--json` has all of them. */
function rangesOf(partitions: readonly number[]): string {
  const ranges: [from: number, to: number][] = [];
  for (const partition of partitions) {
    const last = ranges.at(-1);
    if (last?.[1] === partition - 1) last[1] = partition;
    else ranges.push([partition, partition]);
  }
  const shown = ranges.slice(0, RANGES_SHOWN).map(([from, to]) => (from === to ? String(from) : `${from}-${to}`));
  return `${shown.join(" ")}${ranges.length > RANGES_SHOWN ? " …" : ""}`;
}

async function showPlace(cli: Cli, bucket: string, key: string, options: KeyOptions): Promise<void> {
  await cli.client(options, async (api) => {
    await refuseTable(api, bucket);
    const place = await api.place(bucket, { key, sort: options.sort });
    if (options.json === true) return await cli.printJson(place);
    const row = [
      place.partition,
      place.preferenceList.map(printable).join(" "),
      place.fallbacks.map(printable).join(" "),
    ];
    await cli.print(columns(cli.colours, ["partition", "preference list", "fallbacks"], [row]));
  });
}

/**
 * The first lines of `status`: the cluster's size, whether it is settled (the members agree on the ring, and no data is
 * moving), and what needs the operator's attention.
 */
function summary(cluster: ClusterView): string {
  const { members, partitions, replicas, underReplicated, tombstones } = cluster;
  const up = members.filter(({ status }) => status === "up").length;
  const lines = [
    `cluster ${printable(cluster.cluster)}, seen by ${printable(cluster.node)}`,
    `${plural(members.length, "member")}, ${up} up; ${plural(partitions, "partition")}${replicas === undefined ? "" : `, ${replicas} replicas`}`,
    settledLine(cluster),
  ];
  if (underReplicated === true) lines.push("under-replicated: fewer members than replicas; add members");
  const slow = members.filter((member) => member.slow === true).map(({ name }) => printable(name));
  if (slow.length > 0) lines.push(`${slow.join(", ")} ${slow.length === 1 ? "is" : "are"} slow; run risk for advice`);
  const exposed = members.filter((member) => member.exposed).map(({ name }) => printable(name));
  if (exposed.length > 0)
    lines.push(
      `INSECURE: anyone who can reach ${exposed.join(", ")} needs no token or can read the traffic; use --auth ` +
        "and --tls",
    );
  if (cluster.hints !== undefined && cluster.hints.count > 0) lines.push(hintLine(cluster.hints));
  if (tombstones !== undefined && tombstones.count > 0) lines.push(tombstoneLine(tombstones));
  return lines.join("\n");
}

function settledLine({ settled, isolated, node, waiting }: ClusterView): string {
  if (settled) return "settled";
  // `isolated` means that the node has reached no other member since its start. The comparison with true allows for
  // nodes of older releases, which do not send that field.
  if (isolated === true) return `not settled: ${printable(node)} cannot reach any member; list one in --seeds`;
  return `not settled: ${printable(waiting ?? "members do not agree on the ring yet, or data is being moved")}`;
}

function tombstoneLine({ count, oldest }: ClusterView["tombstones"]): string {
  const line = `${plural(count, "tombstone")} here ${count === 1 ? "waits" : "wait"} for garbage collection`;
  if (oldest === null) return line;
  const { since, why } = oldest;
  return `${line}; the oldest (${printable(shownNames(oldest))}, ${formatTime(since)}): ${printable(why)}`;
}

function memberTable({ members, unmetWeights }: ClusterView, colours: Colours): string {
  // The column `note` comes last, because it is shown only if a member is slow. So scripts always find the other
  // columns in the same places.
  const hasNotes = members.some(({ slow }) => slow === true);
  const rows = members.map((member) => [
    printable(member.name),
    statusCell(member.status, colours),
    `${(member.ownership * 100).toFixed(1)}%`,
    printable(member.zone) || "-",
    printable(member.http),
    printable(member.address),
    member.hints,
    printable(member.version ?? "-"),
    member.weight ?? "-",
    ...(hasNotes ? [member.slow === true ? colours.yellow("slow") : ""] : []),
  ]);
  const head = [
    "name",
    "status",
    "owns",
    "zone",
    "http",
    "peer",
    "hints",
    "version",
    "weight",
    ...(hasNotes ? ["note"] : []),
  ];
  const warning = unmetWeights === undefined ? "" : `${colours.yellow(printable(unmetWeights))}\n`;
  return `${columns(colours, head, rows)}${warning}`;
}

/**
 * The table of `kvorum members` that shows why the responding node considers each member up, suspect or down, with the
 * time since it was last heard and the failure detector's suspicion level (phi).
 */
function healthTable({ members, node }: ClusterView, colours: Colours): string {
  const rows = members.map(({ name, status, heardMsAgo, phi, why }) => [
    printable(name),
    statusCell(status, colours),
    typeof heardMsAgo === "number" ? `${(heardMsAgo / 1_000).toFixed(1)} s ago` : "-",
    typeof phi === "number" ? phi.toFixed(1) : "-",
    printable(why ?? ""),
  ]);
  return columns(colours, ["name", "status", "last heard", "phi", `why, for ${printable(node)}`], rows);
}

function hintLine({ count, bytes, oldest }: ClusterView["hints"]): string {
  const since = oldest === null ? "" : `, the oldest since ${formatTime(oldest)}`;
  return `${plural(count, "hint")} kept here for others (${formatBytes(bytes)}${since})`;
}

function statusCell(status: MemberStatus, colours: Colours): string {
  if (status === "up") return colours.green(status);
  return status === "down" ? colours.red(status) : colours.yellow(printable(status));
}

function transferTable({ transfers }: ClusterView, colours: Colours): string {
  if (transfers.length === 0) return "";
  const rows = transfers.map(({ partition, from, to, done, total }) => [
    partition,
    printable(from),
    printable(to),
    `${done} of ${total}`,
  ]);
  return `\n${columns(colours, ["partition", "from", "to", "done"], rows)}`;
}
