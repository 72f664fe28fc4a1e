/** Finds the members that seem down and thereby block partitions from moving to their new owners. */
import { decidersOf } from "../../ring/assignment-step.js";
import { STABLE, isSameList } from "../../ring/assignment.js";
import type { Ring } from "../../ring/ring.js";
import type { AssignmentTable } from "../membership/placement/assignment-table.js";

export interface Awaited {
  readonly name: string;
  /** The number of partitions that cannot move to their new owners while this member is down. */
  readonly partitions: number;
}

export interface WaitingView {
  readonly ring: Ring;
  readonly table: AssignmentTable;
  readonly seemsDown: (name: string) => boolean;
}

/**
 * Returns the members that seem down and block changes of owners, ordered by name, each with the number of partitions
 * that wait for it.
 */
export function awaitedMembers({ ring, table, seemsDown }: WaitingView): Awaited[] {
  const members = ring.members.map(({ name }) => name);
  const counts = new Map(members.filter(seemsDown).map((name) => [name, 0]));
  if (counts.size === 0) return [];
  const names = new Set(members);
  const view = { members, needsAll: false, isMember: (name: string) => names.has(name) };
  for (let partition = 0; partition < ring.partitions; partition++) {
    const record = table.record(partition);
    const target = ring.owners(partition);
    if (record.phase === STABLE && isSameList(record.to, target)) continue;
    const deciders = decidersOf(record, view);
    for (const [name, count] of counts)
      if (deciders.includes(name) || target.includes(name)) counts.set(name, count + 1);
  }
  return [...counts].filter(([, partitions]) => partitions > 0).map(([name, partitions]) => ({ name, partitions }));
}
