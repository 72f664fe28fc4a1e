/**
 * Finds the members to back up. Each reachable one is asked for its identity and its list of members, because another
 * node may have taken over a member's address, and the member at `--url` may not have heard of one that has just
 * joined.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterView, CutView, MemberView } from "@kvorum/core";
import type { Held } from "../../backups/node/snapshot-port.js";
import { partitionGroups } from "../../backups/cluster/coverage.js";
import type { BackupOptions, BackupSource } from "../../backups/cluster/take-backup.js";
import { KvorumApi } from "../../rest-client/api.js";
import { CliError, messageOf } from "../../terminal/exit.js";

/**
 * How long a backup keeps retrying a member that refuses its request for a snapshot as `overloaded`. A member sends one
 * snapshot at a time, and refuses others in this way while another process is downloading one.
 */
const BUSY_MS_MAX = 30_000;
const BUSY_PAUSE_MS = 200;

export async function sourcesOf(
  api: KvorumApi,
): Promise<Pick<BackupOptions, "cluster" | "via" | "members" | "partitions" | "cut">> {
  const first = await api.cluster();
  const ring = await api.ring();
  const { cluster, node: via } = first;
  const { protocol } = new URL(api.http.url);
  const connect = ({ name, http }: MemberView): KvorumApi => {
    // For the member that the user's `--url` has reached, keep using that URL: behind a tunnel or a published container
    // port, that member's own address may be unreachable from here.
    const url = name === via ? api.http.url : `${protocol}//${http}`;
    return new KvorumApi(api.http.toMember(name, url));
  };
  const sources = new Map<string, BackupSource>();
  const views = new Map<string, ClusterView>();
  for (let asked = first.members; asked.length > 0;) {
    const answers = await Promise.all(asked.map((member) => viewOf(member, first, connect)));
    for (const [at, member] of asked.entries()) {
      const { name } = member;
      const answer = answers[at] as ClusterView | string;
      if (typeof answer !== "string") views.set(name, answer);
      const away = typeof answer === "string" ? answer : undefined;
      sources.set(name, {
        name,
        away,
        snapshot: (held, cut) => snapshotOf(connect(member), held, cut),
      });
    }
    const unknown = [...views.values()].flatMap(({ members }) => members).filter(({ name }) => !sources.has(name));
    asked = [...new Map(unknown.map((member) => [member.name, member])).values()];
  }
  const transfers = [...views.values()].flatMap((view) => view.transfers);
  const filling = new Set(transfers.map(({ to, partition }) => `${partition} ${to}`));
  const partitions = partitionGroups(ring.partitions, (name, partition) => !filling.has(`${partition} ${name}`));
  const cut = (): Promise<CutView> => cutAt(new KvorumApi(api.http.toMember(via, api.http.url)));
  return { cluster, via, members: [...sources.values()], partitions, cut };
}

function cutAt(api: KvorumApi): Promise<CutView> {
  return api.backupCut().finally(() => api.http.close());
}

/**
 * Asks a member for its own view of the cluster. Returns a text instead if the member cannot be backed up, with the
 * reason.
 */
async function viewOf(
  member: MemberView,
  first: ClusterView,
  connect: (member: MemberView) => KvorumApi,
): Promise<ClusterView | string> {
  if (member.name === first.node) return first;
  if (member.status === "down") return "it is down";
  if (member.http === "") return "it serves no HTTP";
  const api = connect(member);
  try {
    const view = await api.cluster();
    if (view.cluster === first.cluster && view.node === member.name) return view;
    return `${view.node} of cluster ${view.cluster} responds at its address ${member.http}`;
  } catch (error) {
    // Remove the error's advice to check `--url` or to start a node. That is meant for an address that the user has
    // typed, whereas this one comes from the cluster.
    return messageOf(error).replace(/; is a node running.*/, "");
  } finally {
    api.http.close();
  }
}

/**
 * Starts the download of a member's snapshot, and waits for up to {@link BUSY_MS_MAX} if the member is busy with
 * another. When the stream ends, the member is told to delete the snapshot, so that it can send the next one.
 */
async function snapshotOf(api: KvorumApi, held: Held, cut?: number): Promise<AsyncIterable<Uint8Array>> {
  for (const endMs = performance.now() + BUSY_MS_MAX; ; await sleep(BUSY_PAUSE_MS)) {
    try {
      return await api.backup(held, cut);
    } catch (error) {
      // `held.pieces` lists what the backup destination has of the files that it does not have whole, such as growing
      // segments, so that the member can leave those parts out. A member with a small `--value-bytes-max` may refuse
      // that list as too large. Without the list, it sends those files whole.
      if (error instanceof CliError && error.problem.status === 413 && held.pieces !== undefined)
        return await snapshotOf(api, { have: held.have }, cut);
      const isBusy = error instanceof CliError && error.problem.type === "urn:kvorum:overloaded";
      if (isBusy && performance.now() < endMs) continue;
      api.http.close();
      throw error;
    }
  }
}
