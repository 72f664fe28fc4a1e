/** Reads from a disk's image how far its member had counted its ticks, and what it knows of those of others (decision 25). */
import { decodeOwnTicks, loadWitnessed, MemoryStorage, ownTicksMetaName, run } from "@kvorum/core";
import type { Image, Primitives, Tick } from "@kvorum/core";

export function lastTickIn(primitives: Primitives, image: Image): Tick | undefined {
  const value = image.meta.get(ownTicksMetaName);
  return value && decodeOwnTicks(primitives, { kind: "found", value }).at(-1);
}

/** Whether the image has a mark of the instance that is later than `last`, and of the same start. */
export function hasLaterMark(primitives: Primitives, image: Image, instance: number, last: Tick): boolean {
  let marks: readonly Tick[] = [];
  const storage = new MemoryStorage((now) => now(), image);
  run(loadWitnessed(primitives, storage), (witnessed) => (marks = witnessed.get(instance) ?? []));
  return marks.some(({ boot, tick }) => boot === last.boot && tick > last.tick);
}
