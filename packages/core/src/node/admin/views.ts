/**
 * What a node reports about itself, its cluster and its ring: over HTTP, and to clients that choose nodes by the ring.
 */
import type { Forest } from "../../merkle/forest.js";
import type { Member } from "../../ring/members.js";
import { unmetWeights } from "../../ring/unmet-weights.js";
import { waitingText, type Awaited } from "../../ring/waiting.js";
import type { RingTable } from "../../wire/messages.js";
import type {
  ClusterView,
  DigestsView,
  MemberView,
  PlaceView,
  RingView,
  TombstonesView,
  TransferView,
} from "../api/api.js";
import type { RebalancingView } from "../api/cluster-views.js";
import { clusterIdText } from "../api/identity.js";
import type { Environment } from "../environment.js";
import type { Hints } from "../handoff/hints.js";
import type { MemberTable } from "../membership/members/member-table.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { SlowMembers } from "../membership/slow-members.js";

export interface ClusterViewOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly placements: Placements;
  readonly slowMembers: Pick<SlowMembers, "isSlow">;
  readonly hints: Hints;
  readonly transfers: readonly TransferView[];
  readonly awaited: readonly Awaited[];
  readonly tombstones: TombstonesView;
}

export function clusterView(options: ClusterViewOptions): ClusterView {
  const { environment, membership, hints, transfers, awaited, tombstones } = options;
  const { self, identity } = environment;
  const { partitions, replicas } = identity;
  const { count, bytes, oldestSinceMs } = hints.queue;
  const waiting = waitingText(awaited, membership.memberTable.members());
  const unmet = unmetWeights(membership.memberTable.ring);
  const settled = membership.settled();
  const rebalancing = settled ? undefined : rebalancingView(options.placements);
  return {
    cluster: clusterIdText(identity.clusterId),
    node: self,
    partitions,
    replicas,
    settled,
    ...(rebalancing !== undefined && { rebalancing }),
    ...(waiting !== undefined && { waitingFor: awaited.map(({ name }) => name), waiting }),
    isolated: membership.isIsolated,
    underReplicated: membership.memberTable.members().length < replicas,
    ...(unmet !== undefined && { unmetWeights: unmet }),
    members: membership.memberTable.members().map((member) => memberView(options, member)),
    transfers,
    hints: { count, bytes, oldest: oldestSinceMs ?? null },
    tombstones,
  };
}

/**
 * Compares each partition's owners with those that the ring gives it. Every member knows both, whereas it knows only
 * its own transfers. A new owner has received a partition once reads ask it.
 */
function rebalancingView(placements: Placements): RebalancingView | undefined {
  const { ring } = placements;
  const members = new Map<string, { name: string; toReceive: number; toHandOver: number; target: number }>();
  const memberOf = (name: string) => {
    const member = members.get(name) ?? { name, toReceive: 0, toHandOver: 0, target: 0 };
    members.set(name, member);
    return member;
  };
  let partitions = 0;
  for (let partition = 0; partition < ring.partitions; partition++) {
    const target = ring.owners(partition);
    const { reads, all } = placements.of(partition);
    const receivers = target.filter((name) => !reads.includes(name));
    const givers = all.filter((name) => !target.includes(name));
    for (const name of target) memberOf(name).target++;
    for (const name of receivers) memberOf(name).toReceive++;
    for (const name of givers) memberOf(name).toHandOver++;
    if (receivers.length + givers.length > 0) partitions++;
  }
  const busy = [...members.values()].filter(({ toReceive, toHandOver }) => toReceive + toHandOver > 0);
  return partitions === 0 ? undefined : { partitions, members: busy.sort((a, b) => (a.name < b.name ? -1 : 1)) };
}

function memberView(
  { environment, membership, slowMembers, hints: { queue } }: ClusterViewOptions,
  { name, zone, weight }: Member,
): MemberView {
  const { address = "", http = "" } = membership.memberTable.addressOf(name) ?? {};
  const hints = name === environment.self ? queue.count : (membership.backlogOf(name)?.hints ?? 0);
  const ownership = membership.memberTable.ring.ownership(name);
  const exposed = membership.isExposed(name);
  const status = membership.status(name);
  const version = membership.versionOf(name) ?? null;
  const health = membership.health(name);
  const view = { name, address, http, zone, weight, status, ownership, hints, exposed, version, ...health };
  if (!slowMembers.isSlow(name)) return view;
  const finding =
    name === environment.self ? "most other members find it slow" : "slow: it responds much later than the others";
  return { ...view, slow: true, why: `${health.why}; ${finding}` };
}

export function ringView(placements: Placements): RingView {
  const { ring } = placements;
  const partitions = Array.from({ length: ring.partitions }, (_, partition) => ({
    partition,
    owners: placements.of(partition).reads,
  }));
  return { version: ring.version, partitions };
}

export function placeView(placements: Placements, partition: number): PlaceView {
  return {
    partition,
    preferenceList: placements.of(partition).reads,
    fallbacks: placements.fallbacks(partition),
  };
}

/**
 * The root hashes of this node's Merkle trees, by partition. Partitions whose tree is missing or may be wrong are left
 * out.
 */
export function digestsView(placements: Placements, forest: Forest): DigestsView {
  const partitions: Record<string, string> = {};
  for (let partition = 0; partition < placements.ring.partitions; partition++) {
    const root = placements.isOwner(partition) ? forest.root(partition) : undefined;
    if (root !== undefined) partitions[partition] = root.toString(16).padStart(16, "0");
  }
  return { partitions };
}

/** The ring for clients: a list of members, and for each partition its owners as positions in that list. */
export function ringTable(placements: Placements, memberTable: MemberTable, valueBytesMax: number): RingTable {
  const { ring } = placements;
  const members = memberTable
    .members()
    .map(({ name }) => ({ name, address: memberTable.addressOf(name)?.address ?? "" }));
  const places = new Map(members.map(({ name }, index) => [name, index]));
  const owners = Array.from({ length: ring.partitions }, (_, partition) =>
    placements.of(partition).reads.flatMap((name) => places.get(name) ?? []),
  );
  return { kind: "ring-table", version: ring.version, members, owners, valueBytesMax };
}

/**
 * A ring without members, for a client that connects through a URL, and whose user must not learn the members'
 * addresses (I1040).
 */
export function emptyRingTable({ ring }: Placements, valueBytesMax: number): RingTable {
  return { kind: "ring-table", version: ring.version, members: [], owners: [[]], valueBytesMax };
}
