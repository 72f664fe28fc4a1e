/** Members repair their damaged records from the other owners by themselves. This waits until they have. */
import { decodeRecord, isRegister } from "@kvorum/core";
import type { Lens } from "../lens.js";
import type { World } from "../world/world.js";
import type { HealStage } from "./drive.js";

const LOOK_MS = 200;
/** Longer than the longest pause between two attempts to repair a record. */
const WAIT_MS = 60_000;

export function waitForRecords(stage: HealStage, done: () => void): void {
  look(stage, stage.world.nowMs + WAIT_MS, done);
}

function look(stage: HealStage, untilMs: number, done: () => void): void {
  const { world } = stage;
  const isHealing = world.standing.some((name) => recordsToMend(stage, name) > 0);
  if (!isHealing || world.nowMs >= untilMs) return done();
  world.after(LOOK_MS, () => look(stage, untilMs, done));
}

interface Seen {
  readonly world: World;
  readonly lens: Lens;
}

/** How many damaged records a member is still repairing, without those that have no other owner. */
export function recordsToMend(seen: Seen, name: string): number {
  const healing = seen.world.node(name)?.healing ?? 0;
  if (healing === 0) return 0;
  const beyondHelp = ownedAlone(seen, name, () => true).filter((record) => record?.incomplete !== false);
  return Math.max(0, healing - beyondHelp.length);
}

/** How many damaged registers a member has that have no other owner. */
export function lostRegisters(seen: Seen, name: string): number {
  return ownedAlone(seen, name, isRegister).filter((record) => record === undefined).length;
}

/** The matching records that only this member owns; undefined for each that cannot be read. */
function ownedAlone(
  { world, lens }: Seen,
  name: string,
  matches: (id: Uint8Array) => boolean,
): ReturnType<typeof decodeRecord>[] {
  const alone = world.records(name, matches).filter(({ key }) => lens.ownersOf(key.partition).join() === name);
  return alone.map(({ key, bytes }) => decodeRecord(world.primitives, key.hash, bytes));
}
