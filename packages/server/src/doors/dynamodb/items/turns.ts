/**
 * Lets the writes of an available table's item take turns at each node. Writes that overlap become siblings, and every
 * later write merges them all, so a busy item would cost more with each client. With turns it has about one for each node.
 */
import type { Calling } from "./holding.js";

type Waiting = Pick<Calling, "node" | "clock" | "deadlineAtMs">;

/** For each node and item, the end of the write that came last. */
const lastEnds = new WeakMap<Calling["node"], Map<string, Promise<void>>>();

export function inTurn<T>(context: Waiting, id: Uint8Array, write: () => Promise<T>): Promise<T> {
  const ends = lastEnds.get(context.node) ?? new Map<string, Promise<void>>();
  const item = Buffer.from(id).toString("latin1");
  const before = ends.get(item);
  const writing = before === undefined ? write() : waitFor(context, before).then(write);
  const forget = (): void => void (ends.get(item) === end && ends.delete(item));
  const end: Promise<void> = writing.then(forget, forget);
  lastEnds.set(context.node, ends.set(item, end));
  return writing;
}

/** Each write may wait a second for a quorum that doesn't answer. So after half its time, a write goes on out of turn (I470). */
function waitFor({ clock, deadlineAtMs }: Waiting, before: Promise<void>): Promise<void> {
  return new Promise((resolve) => {
    const cancel = clock.after((deadlineAtMs - clock.monotonicMs()) / 2, resolve);
    void before.then(cancel).then(resolve);
  });
}
