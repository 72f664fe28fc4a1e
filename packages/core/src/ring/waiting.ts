/** Tells an operator whom a change of the ring waits for, and what to do. Every entrance shows these words (I336). */
import { advice } from "../base/advice.js";
import { operands } from "../base/shell.js";
import type { Member } from "./members.js";

/** A member that seems down, and the number of partitions that cannot get their new owners without it. */
export interface Awaited {
  readonly name: string;
  readonly partitions: number;
}

/**
 * Sentences without the last full stop, because a command may end them. Undefined if no member is awaited.
 * `areDown`: false if some have only missed an answer. They may be alive, and their removal would be refused.
 */
export function waitingText(
  awaited: readonly Awaited[],
  members: readonly Member[] = [],
  areDown = true,
): string | undefined {
  if (awaited.length === 0) return undefined;
  const who = awaited.map(({ name, partitions }) => `${name} (${partitions} partition${partitions === 1 ? "" : "s"})`);
  const cause = !areDown
    ? "which did not respond"
    : `which ${awaited.length === 1 ? "is" : "are"} down. ${advice.awaited(awaited.map(({ name }) => name))}`;
  const leaver = members.find(({ leaving }) => leaving);
  const back = leaver === undefined ? "" : `; to take the leave back: kvorum leave --cancel ${operands(leaver.name)}`;
  return `rebalancing waits for ${who.join(" and ")}, ${cause}${back}`;
}
