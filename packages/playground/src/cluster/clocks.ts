/** Compares the vector clocks of versions, for the reader: counter by counter, and in words (Dynamo §4.4). */
import { names } from "@kvorum/console";
import type { Sibling } from "@kvorum/core";
import type { Labels } from "./labels.js";

export interface Counter {
  readonly actor: string;
  readonly count: number;
  /** Higher than in each of the version's rivals. */
  readonly isAhead: boolean;
}

/** A version's clock. Its `rivals` are versions concurrent with it, whose counters it lists too, so that they line up. */
export function clockOf(labels: Labels, { clock }: Sibling, rivals: readonly Sibling[] = []): Counter[] {
  const all = rivals.reduce((union, rival) => union.union(rival.clock), clock);
  const counters = [...all.entries()].map(([actor]) => {
    const count = clock.get(actor);
    const isAhead = rivals.length > 0 && rivals.every((rival) => rival.clock.get(actor) < count);
    return { actor: labels.ofActor(actor), count, isAhead };
  });
  return counters.sort((a, b) => (a.actor < b.actor ? -1 : 1));
}

/**
 * Names a counter in which each of these concurrent versions is ahead of all others. The counter of its own write is always
 * one, since a version that had seen this write would have replaced it.
 */
export function whyConcurrent(labels: Labels, versions: readonly Sibling[]): string {
  const leads = versions.map((version, at) => {
    const { actor, n } = version.dot;
    const behind = Math.max(...versions.toSpliced(at, 1).map(({ clock }) => clock.get(actor)));
    return `${labels.of(version)}${at === 0 ? " is ahead" : ""} in the counter of ${labels.ofActor(actor)} (${n} > ${behind})`;
  });
  const verdict =
    versions.length === 2
      ? "neither writer had seen the other's write, and neither version replaces the other"
      : "no writer had seen another's write, and no version replaces another";
  return `${names(leads, Infinity)}. So they are concurrent: ${verdict}.`;
}
