/**
 * Repairs each partition after a change of the members: fills the slots of departed owners and restores the spread over
 * zones (Dynamo §4.3, §6.2).
 */
import { assert } from "../base/assert.js";
import { highest } from "./path.js";
import type { Worktable } from "./table.js";
import { VACANT } from "./table.js";

/**
 * Gives each partition a new owner in place of each departed one, and replaces owners where a zone has too many or too
 * few of the partition's replicas. Each new owner is the eligible member that is furthest below its ideal number of
 * replicas. Returns whether any partition changed.
 */
export function spreadReplicas(table: Worktable): boolean {
  let hasChanged = false;
  for (let partition = 0; partition < table.partitions; partition++) {
    const filled = fillVacantSlots(table, partition);
    const spread = spreadOverZones(table, partition);
    hasChanged ||= filled || spread;
  }
  return hasChanged;
}

function fillVacantSlots(table: Worktable, partition: number): boolean {
  let filled = false;
  for (let slot = partition * table.width; slot < (partition + 1) * table.width; slot++) {
    if (table.owners[slot] !== VACANT) continue;
    table.assign(slot, leastLoaded(table, partition));
    filled = true;
  }
  return filled;
}

/**
 * Replaces owners of the partition until each zone has an allowed number of its replicas. The loop ends, because each
 * replacement brings one zone closer to its allowed range, and takes no zone further from it.
 */
function spreadOverZones(table: Worktable, partition: number): boolean {
  let moved = false;
  for (;;) {
    const counts = table.countZones(partition);
    const zones = table.targets.zones;
    const crowded = zones.some((bounds, zone) => (counts[zone] as number) > bounds.most);
    const lacking = zones.some((bounds, zone) => (counts[zone] as number) < bounds.least);
    if (!crowded && !lacking) return moved;
    const mayLeave = zones.map((bounds, zone) => (counts[zone] as number) > (crowded ? bounds.most : bounds.least));
    const taker = leastLoaded(table, partition);
    table.assign(slotOfMostLoaded(table, partition, mayLeave), taker);
    moved = true;
  }
}

/**
 * Chooses a new owner for the partition: the member that is furthest below its ideal number of replicas, among those
 * whose zone has room for another of the partition's replicas. If some zone has too few of them, only members of such a
 * zone qualify.
 */
function leastLoaded(table: Worktable, partition: number): number {
  const { zones, zoneOf, ideal } = table.targets;
  const counts = table.countZones(partition);
  const lacking = zones.some((bounds, zone) => (counts[zone] as number) < bounds.least);
  const hasRoom = zones.map((bounds, zone) => (counts[zone] as number) < (lacking ? bounds.least : bounds.most));
  const member = highest(table.members.length, (m) =>
    hasRoom[zoneOf[m] as number] && table.slotOf(partition, m) < 0
      ? (ideal[m] as number) - (table.load[m] as number)
      : -Infinity,
  );
  assert(member !== undefined, "a partition with a vacant slot has a member to take it");
  return member;
}

/**
 * Chooses the owner of the partition to replace: the one that is furthest above its ideal number of replicas, among
 * those in the zones that `mayLeave` allows. Returns its index in `table.owners`.
 */
function slotOfMostLoaded(table: Worktable, partition: number, mayLeave: readonly boolean[]): number {
  const { zoneOf, ideal } = table.targets;
  const at = highest(table.width, (i) => {
    const member = table.owners[partition * table.width + i] as number;
    return mayLeave[zoneOf[member] as number] ? (table.load[member] as number) - (ideal[member] as number) : -Infinity;
  });
  assert(at !== undefined, "a partition that is badly spread has an owner to spare");
  return partition * table.width + at;
}
