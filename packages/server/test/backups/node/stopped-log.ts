/** Snapshots of a data directory that no node uses, so that a test can change its files between two of them. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { FolderSnapshots } from "../../../src/backups/node/snapshots.js";

export function snapshotsOfStopped(data: string, truncations?: () => number) {
  const log = join(data, "log");
  const snapshot = () => ({
    manifest: readFileSync(join(log, "MANIFEST")),
    files: new Map(readdirSync(log).flatMap((name) => (/^\d+\.(log|idx)$/.test(name) ? [[name, Infinity]] : []))),
    release: () => {},
  });
  return FolderSnapshots.open(data, snapshot, truncations);
}
