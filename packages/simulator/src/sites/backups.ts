/** Copies of all folders of a site, and the two ways back to them: by `kvorum restore`, and by hand. */
import { beginNewCluster } from "@kvorum/core";
import { DiskStorage } from "../world/disk-storage.js";
import type { DiskCopy } from "../world/disk.js";
import { Process } from "../world/process.js";
import { REQUEST_MS } from "./client.js";
import { answerOf, sleep, until, type Routine } from "../workload/routines.js";
import type { LinkedWorld } from "./linked-world.js";
import type { Site } from "./site.js";

export interface Backup {
  readonly atMs: number;
  readonly folders: ReadonlyMap<string, DiskCopy>;
}

const ignore = (): void => {};
const UNWATCHED = { flushing: ignore, flushed: ignore, failed: ignore, torn: ignore, refused: ignore, slowed: ignore };

/** `isCold`: the members are stopped for it. Otherwise it is a snapshot of their disks. */
export function* backUp(site: Site, isCold = false): Routine<Backup> {
  if (isCold) yield* keepDown(site, (member) => site.stop(member));
  site.chronicle.fault("backup", "all");
  const folders = new Map(site.standing.map((member) => [member, site.member(member).disk.copy()]));
  if (isCold) startAll(site);
  return { atMs: site.nowMs, folders };
}

/** With `restore`, the folders become a new cluster. With `rollback` they are only put back. */
export function* goBack(world: LinkedWorld, site: Site, backup: Backup, how: "restore" | "rollback"): Routine {
  yield* keepDown(site, (member) => site.crash(member, "kill"));
  // No client carries a context across.
  yield* sleep(2 * REQUEST_MS);
  site.chronicle.fault(how, "all");
  site.chronicle.bit(how);
  world.disks.wentBack(site);
  for (const line of world.linesOf(site)) world.ledger.upset.add(line);
  for (const write of world.ledger.writes) {
    if (write.site !== site || write.outcome !== "done" || write.endMs < backup.atMs) continue;
    write.isUndone = true;
    if (!write.isSynced) write.outcome = "unknown";
  }
  for (const [member, folder] of backup.folders) {
    site.member(member).disk.putBack(folder);
    if (how === "restore") while (!(yield* restore(site, member))) site.member(member).disk.putBack(folder);
  }
  startAll(site);
}

/** Returns false if a fault of the disk has spoiled it. */
function* restore(site: Site, member: string): Routine<boolean> {
  const { primitives, timeline, shape } = site;
  const { disk, wall } = site.member(member);
  const process = new Process(timeline, wall, (error) => {
    throw error;
  });
  disk.heal();
  disk.damageOrder("order-deleted");
  const storage = new DiskStorage(disk, process, shape, UNWATCHED, primitives);
  const result = yield* answerOf((done) => beginNewCluster(primitives, storage, site.name, wall.nowMs, done));
  if (result === "unreadable") throw new Error(`the backup of ${member} can't be read`);
  return typeof result === "object";
}

function* keepDown(site: Site, end: (member: string) => void): Routine {
  for (const member of site.standing) {
    site.roster.absent.add(member);
    end(member);
  }
  yield* until(() => site.roster.all.every(({ isRunning }) => !isRunning));
}

function startAll(site: Site): void {
  site.roster.absent.clear();
  for (const member of site.standing) site.start(member);
}
