/** Copies the data folders of a test cluster, and starts the cluster on such copies. */
import { beginNewCluster } from "../../src/node/start/restoring.js";
import type { Image } from "../../src/ports/image.js";
import { testPrimitives } from "../primitives.js";
import type { TestCluster } from "./cluster.js";
import { TestStorage } from "./test-storage.js";

export type Folders = ReadonlyMap<string, Image>;

export function foldersOf(cluster: TestCluster): Folders {
  return new Map([...cluster.members].map(([name, { storage }]) => [name, storage.disk.clone()]));
}

export function storageOn(cluster: TestCluster, folder: Image): TestStorage {
  return new TestStorage((delayMs, run) => void cluster.timeline.after(delayMs, run), folder.clone());
}

/** With a label, the copies are restored as a new cluster. */
export function startOn(cluster: TestCluster, folders: Folders, label?: string): void {
  for (const { name, alive } of cluster.members.values()) if (alive) cluster.kill(name);
  for (const [name, folder] of folders) {
    const storage = storageOn(cluster, folder);
    if (label !== undefined) cluster.wait((done) => beginNewCluster(testPrimitives, storage, label, 0, done));
    cluster.start(name, storage);
  }
  cluster.settle();
}
