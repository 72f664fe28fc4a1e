/**
 * The stored form of *ticks*, the counter that a node raises whenever its data has changed (ticks.ts, decision 25). A
 * data directory stores its own last tick for each recent start, and the signed ticks (*marks*) that it keeps for other
 * members.
 */
import { Reader, Writer } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import type { Primitives } from "../../base/primitives.js";
import { seal, unseal } from "../../base/sealed.js";
import { wait, type Task } from "../../base/task.js";
import type { MetaWrite, ReadOutcome, Storage } from "../../ports/storage.js";
import { list } from "../../wire/fields.js";
import { tickMark, type Tick, type TickMark } from "../../wire/start-messages.js";

export const ownTicksMetaName = "ticks";
const WITNESSED_PREFIX = "witnessed/";

/**
 * Encodes this node's own ticks, which count the changes of its data. `ticks` has the last tick of each of its latest
 * starts, oldest first.
 */
export function encodeOwnTicks(primitives: Primitives, ticks: readonly Tick[]): MetaWrite {
  const writer = new Writer(primitives.text);
  for (const { boot, tick } of ticks.slice(-limits.startsMax)) {
    writer.uvarint(boot);
    writer.uvarint(tick);
  }
  return { name: ownTicksMetaName, value: seal(primitives, ownTicksMetaName, writer.take()) };
}

/**
 * Decodes this node's last tick (the counter of its data changes) for each of its latest starts. Returns an empty list
 * if the record is missing or damaged. The ticks that other members have kept of those starts then have nothing to be
 * compared with, and cannot show that the data directory is an old copy.
 */
export function decodeOwnTicks(primitives: Primitives, outcome: ReadOutcome): Tick[] {
  const bytes = outcome.kind === "found" ? unseal(primitives, ownTicksMetaName, outcome.value) : undefined;
  const reader = new Reader(primitives.text, bytes ?? new Uint8Array());
  const ticks: Tick[] = [];
  while (reader.remaining > 0) ticks.push({ boot: reader.uvarint(), tick: reader.uvarint() });
  return ticks;
}

export function encodeWitnessed(primitives: Primitives, instance: number, marks: readonly TickMark[]): MetaWrite {
  const name = WITNESSED_PREFIX + instance.toString(16).padStart(12, "0");
  const writer = new Writer(primitives.text);
  list(tickMark).write(writer, marks);
  return { name, value: seal(primitives, name, writer.take()) };
}

/**
 * Returns the writes that remove all ticks that this node stores for other members. A tick is a signed counter of a
 * member's data changes, by which that member can recognize an earlier snapshot of its disk.
 */
export function* witnessedRemovals(storage: Storage): Task<MetaWrite[]> {
  const removals: MetaWrite[] = [];
  const visit = (name: string): void => void removals.push({ name, value: undefined });
  yield* wait<void>((done) => storage.scanMeta(WITNESSED_PREFIX, visit, done));
  return removals;
}

/**
 * Reads the signed ticks that this node keeps for other members, by instance id. A damaged record is skipped, and that
 * member's next tick replaces it.
 */
export function* loadWitnessed(primitives: Primitives, storage: Storage): Task<Map<number, readonly TickMark[]>> {
  const witnessed = new Map<number, readonly TickMark[]>();
  const visit = (name: string, value: Uint8Array): void => {
    const bytes = unseal(primitives, name, value);
    const instance = Number.parseInt(name.slice(WITNESSED_PREFIX.length), 16);
    if (bytes !== undefined) witnessed.set(instance, list(tickMark).read(new Reader(primitives.text, bytes)));
  };
  yield* wait<void>((done) => storage.scanMeta(WITNESSED_PREFIX, visit, done));
  return witnessed;
}
