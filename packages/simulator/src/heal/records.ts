/** Members repair their damaged records from the other owners by themselves. This waits until they have. */
import { decodeRecord } from "@kvorum/core";
import type { History } from "../history.js";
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

/** How many damaged records a member is still repairing, without those that have no other owner. */
export function recordsToMend(
  { world, lens, history }: { readonly world: World; readonly lens: Lens; readonly history: History },
  name: string,
): number {
  const healing = world.node(name)?.healing ?? 0;
  if (healing === 0) return 0;
  const keys = [...history.keys.values()].flatMap(([first]) => first ?? []);
  const beyondHelp = keys.filter(({ bucket, key }) => {
    const isMine = lens.owners(bucket, key).includes(name);
    return isMine && isHurt(lens, name, bucket, key) && lens.hasOneOwner(bucket, key);
  });
  return healing - beyondHelp.length - lostRegisters({ world, lens }, name);
}

/** How many damaged registers a member has that have no other owner. */
export function lostRegisters({ world, lens }: { readonly world: World; readonly lens: Lens }, name: string): number {
  const alone = world.registers(name).filter(({ key }) => lens.ownersOf(key.partition).join() === name);
  return alone.filter(({ key, bytes }) => decodeRecord(world.primitives, key.hash, bytes) === undefined).length;
}

function isHurt(lens: Lens, name: string, bucket: string, key: string): boolean {
  return lens.isUnreadable(name, bucket, key) || lens.stored(name, bucket, key)?.incomplete === true;
}
