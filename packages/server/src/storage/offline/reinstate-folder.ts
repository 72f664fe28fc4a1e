/**
 * `kvorum reinstate`: lets a member start from a data folder even if that is an old copy, such as a restored snapshot.
 * All data is kept.
 */
import { resolve } from "node:path";
import { systemClock } from "@kvorum/client/internal";
import { reinstate, type Log, type Reinstated, type StorageError } from "@kvorum/core";
import { engines } from "../../config/engine.js";
import { openDataFolder } from "../data-folder/data-folder.js";
import { DataFolderError } from "../data-folder/errors.js";
import { readFormat } from "../data-folder/format-file.js";
import { openMigrated } from "../migration/migrate-folder.js";
import { advice } from "@kvorum/core/checks";
import { loadEngine } from "../open-storage.js";
import { version } from "../../base/version.js";
import { createPrimitives } from "./log-folder.js";

const problems = {
  unreadable: `its identity or boot record is damaged; ${advice.damaged()}`,
  full: "its disk has no space",
  failed: "its disk failed; see the system's log",
} as const satisfies Record<StorageError | "unreadable", string>;

/**
 * Lets the member start from this data folder even if the folder is an old copy, such as a restored snapshot. Returns
 * `fine`, with nothing to do, if no member has used the folder yet. Rejects with a {@link DataFolderError} if a node
 * uses the folder, or if the folder does not say which member it belongs to.
 */
export async function reinstateFolder(data: string, log: Log = () => {}): Promise<Reinstated | "fine"> {
  const path = resolve(data);
  const format = await readFormat(path);
  const engine = engines.find((each) => each === format?.engine);
  if (engine === undefined) throw new DataFolderError(`${path} is not a Kvorum data directory`);
  const openStorage = await loadEngine(engine);
  await using folder = await openDataFolder(path, { engine, createdBy: `kvorum ${version}` });
  const primitives = await createPrimitives();
  const { storage } = await openMigrated(folder, openStorage, primitives, log);
  const result = await new Promise<Reinstated | StorageError | "fine" | "unreadable">((done) =>
    reinstate(primitives, storage, systemClock.wallMs(), done),
  );
  await new Promise<void>((done) => storage.close(done));
  if (typeof result === "object" || result === "fine") return result;
  throw new DataFolderError(`${path} stays as it was: ${problems[result]}`);
}
