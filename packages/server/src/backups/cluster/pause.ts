/** Where a member knows no cuts, pauses the commits and streams of all while they take their snapshots, so that no transaction is cut in two (I487). */
import { setTimeout as sleep } from "node:timers/promises";
import { limits } from "@kvorum/core";

/** Ends a pause, and tells whether it has lasted until then, with no running member left out. */
export type Resume = () => Promise<boolean>;

export interface Pausable {
  pause(): Promise<Resume>;
}

/** A member that is slow to pause must leave the others time for their snapshots. */
const BEGIN_MS_MAX = limits.backupPauseMs / 2;

/** Never rejects: a backup without a pause is better than no backup. */
export async function pauseAll(members: readonly Pausable[]): Promise<Resume> {
  const pauses = members.map((member) => member.pause());
  const isInTime = await Promise.race([
    Promise.allSettled(pauses).then(() => true),
    sleep(BEGIN_MS_MAX, false, { ref: false }),
  ]);
  return async () => {
    const lasted = await Promise.all(pauses.map((pause) => pause.then((resume) => resume()).catch(() => false)));
    return isInTime && lasted.every(Boolean);
  };
}
