/**
 * Tells an operator which members a change of the ring is waiting for, and what to do. All APIs and commands show this
 * same text (I336).
 */
import { advice } from "../base/advice.js";
import { operands } from "../base/shell.js";
import type { Member } from "./members.js";

/** A member that seems down, and the number of partitions that cannot get their new owners without it. */
export interface Awaited {
  readonly name: string;
  readonly partitions: number;
}

/**
 * The message that says which members rebalancing is waiting for, or undefined if there are none. It has no final full
 * stop, so that a command can append to it.
 *
 * `areDown` is false if some of these members have only failed to respond. They may be alive, and their removal would
 * be refused, so the message then does not advise it.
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
