/**
 * Members that are down hold up only the partitions in which they play a part. All others reach their new owners, and their tombstones are reaped,
 * within a bound. Each demand lets time pass; network and disks must work, and no member may start or die meanwhile.
 */
import { STABLE, EVERYONE, type Node } from "@kvorum/core";
import type { Report, Skip } from "../excuses.js";
import type { Operation } from "../history.js";
import { Client } from "../workload/client.js";
import type { Clients } from "../workload/clients.js";
import type { WorkloadStep } from "../workload/workload.js";
import type { SimulatedWorld } from "../world/simulated-world.js";
import { waitingJobs } from "../world/waiting-jobs.js";

export interface ProgressStage {
  readonly world: SimulatedWorld;
  readonly clients: Clients;
  readonly report: Report;
  readonly skip: (why: Skip) => void;
}

const MOVED_MS = 60_000;
const REAPED_MS = 60_000;
const LOOK_MS = 100;
const PROBES_MAX = 12;
/** Without retries, so that the tombstone is due at once. */
const PROBE = { quorum: "all", timeoutMs: 5_000, thinkMs: 0, filler: 0, attempts: 1, again: false } as const;
/** These end an instance, with its notes on where copies went. Then all members must answer once, before any is skipped. */
const DEPARTURES = ["wipe", "remove", "leave"];

/** Every partition whose old and new owners are all up is at rest on its new ones, and all running members know it. */
export function demandRingProgress({ world, report }: ProgressStage): void {
  if (!world.until(() => firstUnmoved(world) === undefined, MOVED_MS, LOOK_MS))
    report(
      "ring-changes-go-on",
      `${firstUnmoved(world)}, while ${absent(world).join(", ")} are down${waitingJobs(world)}`,
    );
}

/** Deletes a key in each of some partitions of which no absent member can hold a copy. Their tombstones must go. */
export function demandReapingProgress(stage: ProgressStage): void {
  const { world, clients, report } = stage;
  const { lens } = clients;
  if (DEPARTURES.some((fault) => world.chronicle.hasBegun(fault))) return stage.skip("reaping-after-departure");
  const deleted = probe(stage, unconcerned(stage));
  const isKept = ({ bucket, key }: Operation): boolean =>
    lens.owners(bucket, key).some((owner) => world.stored(owner, bucket, key) !== undefined);
  world.until(() => !deleted.some(isKept), REAPED_MS, LOOK_MS);
  for (const operation of deleted) {
    const { bucket, key } = operation;
    const [first = ""] = lens.owners(bucket, key);
    const why = `${first} says of its oldest tombstone: ${world.node(first)?.cluster().tombstones.oldest?.why}`;
    if (isKept(operation))
      report(
        "reaping-goes-on",
        `${bucket}/${key} stays while ${absent(world).join(", ")} are down; ${why}${waitingJobs(world)}`,
      );
    else clients.taken.mark("a tombstone was reaped while a member was down");
  }
}

function absent(world: SimulatedWorld): string[] {
  return world.standing.filter((name) => !world.isUp(name));
}

function running(world: SimulatedWorld): [string, Node][] {
  return world.standing.flatMap((name) => (world.isUp(name) ? [[name, world.node(name) as Node]] : []));
}

function firstUnmoved(world: SimulatedWorld): string | undefined {
  const nodes = running(world);
  const ring = nodes[0]?.[1].ring;
  if (ring === undefined) return undefined;
  const other = nodes.find(([, node]) => node.ring.version !== ring.version);
  if (other !== undefined) return `${other[0]} has another ring than ${nodes[0]?.[0]}`;
  const down = new Set(absent(world));
  for (let partition = 0; partition < ring.partitions; partition++) {
    const target = ring.owners(partition);
    const behind = nodes.find(([, node]) => {
      const { phase, all, readsRemoved } = node.placement(partition);
      return phase !== STABLE || readsRemoved > 0 || all.join() !== target.join() || node.isSyncing(partition);
    });
    if (behind === undefined) continue;
    const participants = [...target, ...nodes.flatMap(([, node]) => node.placement(partition).all)];
    if (participants.some((name) => down.has(name))) continue;
    const { epoch, phase, all } = behind[1].placement(partition);
    return `partition ${partition} shall move to ${target.join("+")}, but ${behind[0]} has it in phase ${phase} of epoch ${epoch} on ${all.join("+")}`;
  }
  return undefined;
}

/**
 * The partitions at rest of which no absent member can hold a copy. That is certain if none of them ever owned it, no client has used it, and no
 * member has lost track of copies in a restart. For the others, the members' own notes tell.
 */
function unconcerned({ world, clients }: ProgressStage): Set<number> {
  const down = absent(world);
  const nodes = running(world).map(([, node]) => node);
  const used = new Set(world.askedPartitions);
  for (const { bucket, key } of clients.history) used.add(world.keyOf(bucket, key).partition);
  const mayHaveForgotten = world.roster.all.some(({ boots }) => boots > 1);
  const isUnconcerned = (partition: number): boolean => {
    if (nodes.some((node) => node.placement(partition).phase !== STABLE)) return false;
    if (clients.lens.ownersOf(partition).some((owner) => down.includes(owner))) return false;
    if (!mayHaveForgotten && !used.has(partition) && !down.some((name) => world.ownersSoFar.has(name, partition)))
      return true;
    const noted = nodes.flatMap((node) => [...node.notes.of(partition)]);
    return !noted.some((name) => name === EVERYONE || down.includes(name));
  };
  return new Set(Array.from({ length: world.shape.partitions }, (_, partition) => partition).filter(isUnconcerned));
}

/** Writes and deletes new keys, each through an owner. Returns the deletes that all owners have confirmed. */
function probe({ world, clients }: ProgressStage, partitions: Set<number>): Operation[] {
  const bucket = clients.workload.buckets[0]?.name ?? "";
  const deleted: Operation[] = [];
  let begun = 0;
  let ended = 0;
  for (let i = 0; partitions.size > 0 && begun < PROBES_MAX; i++) {
    const key = `probe-${i}`;
    if (!partitions.delete(world.keyOf(bucket, key).partition)) continue;
    begun++;
    const client = new Client(clients, key);
    const node = world.names.indexOf(clients.lens.owners(bucket, key)[0] ?? "");
    const put: WorkloadStep = { ...PROBE, kind: "put", context: "blind", tag: key, bucket, key, node };
    client.act(put, (written) => {
      if (written.outcome !== "done") return void ended++;
      client.act({ ...put, kind: "delete", context: "last", tag: `${key}-deleted` }, (operation) => {
        if (operation.outcome === "done") deleted.push(operation);
        ended++;
      });
    });
  }
  world.until(() => ended === begun, 3 * PROBE.timeoutMs);
  return deleted;
}
