/**
 * Reads the facts (the node's metadata) of a store without opening or changing it, for example to tell which node a
 * data directory belongs to.
 */
import { wait, type Primitives, type Task } from "@kvorum/core";
import type { Disk } from "./disk.js";
import { recover } from "./recovery/recover.js";

/** Returns all facts of the store by name. A damaged fact has the value undefined. */
export function* readFacts(
  disk: Disk,
  primitives: Primitives,
): Task<ReadonlyMap<string, Uint8Array | undefined> | "failed"> {
  const state = yield* recover({ disk, primitives });
  if (typeof state === "string") return state === "new" ? new Map() : state;
  const facts = new Map([...state.index.facts].map(([name, { value }]) => [name, value]));
  for (const segment of state.segments.all) yield* wait<void>((done) => segment.release(done));
  return facts;
}
