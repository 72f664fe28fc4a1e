/**
 * Computes the owners of all partitions after a change of the members, moving as few replicas as possible (Dynamo §6.2,
 * strategy 3).
 */
import { assert } from "../base/assert.js";
import { balanceLoads } from "./balance.js";
import { balanceFirstOwners } from "./first-owners.js";
import { spreadReplicas } from "./spread.js";
import type { Table } from "./table.js";
import { EMPTY_TABLE, VACANT, Worktable } from "./table.js";
import type { PlacedMember } from "./targets.js";
import { targetsOf } from "./targets.js";

/**
 * Computes the table of each partition's owners for a new set of `members` (ordered by name). It starts from `before`,
 * the table for the previous members, and moves as few replicas as it can. Every partition is owned by distinct
 * members, spread over the zones as evenly as possible. Every member holds close to its ideal number of replicas, and
 * is the first owner of its fair share of partitions.
 */
export function rebalance(
  before: Table,
  members: readonly PlacedMember[],
  partitions: number,
  replicas: number,
): Table {
  if (members.length === 0) return EMPTY_TABLE;
  const table = new Worktable(members, partitions, targetsOf(members, partitions, replicas), before);
  balanceLoads(table, spreadReplicas(table));
  balanceFirstOwners(table);
  assert(!table.owners.includes(VACANT), "every partition of a finished ring has all its owners");
  return table.finish();
}
