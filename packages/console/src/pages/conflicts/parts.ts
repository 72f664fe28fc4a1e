/** Questions about the parts of a merge that both the table and the editor have. */
import { isGroup, type Group, type Part, type PartValue } from "@kvorum/core/checks";

/** A value of a part, and the places of the versions that have it. */
export interface Candidate {
  readonly value: PartValue;
  readonly places: readonly number[];
}

/** Each different value once. */
export function candidatesOf({ values }: Part): readonly Candidate[] {
  const places = new Map<PartValue, number[]>();
  for (const [at, value] of values.entries()) places.set(value, [...(places.get(value) ?? []), at]);
  return Array.from(places, ([value, each]) => ({ value, places: each }));
}

/** The parts that stand for the order of a list, each with its list. */
export function ordersOf(node: Part | Group, found = new Map<Part, Group>()): ReadonlyMap<Part, Group> {
  if (!isGroup(node)) return found;
  if (node.order !== undefined) found.set(node.order, node);
  for (const part of node.parts) ordersOf(part, found);
  return found;
}
