/** `kvorum check`: says what a data folder contains, and which records are damaged. */
import { checkStore, run, type CheckReport } from "@kvorum/store";
import { openDataFolder } from "../data-folder/data-folder.js";
import { DataFolderError } from "../data-folder/errors.js";
import { NodeDisk } from "../node-disk.js";
import { createPrimitives, LOG_FOLDER, logFolderOf } from "./log-folder.js";

export interface FolderReport extends CheckReport {
  readonly format: number;
}

/**
 * Checks the folder's log. This is refused while a node uses the folder, because its incomplete writes would look like
 * damage.
 */
export async function checkFolder(data: string): Promise<FolderReport> {
  const logFolder = await logFolderOf(data);
  await using folder = await openDataFolder(data, { engine: LOG_FOLDER, createdBy: "" });
  const primitives = await createPrimitives();
  const report = await new Promise<CheckReport | "failed" | "empty">((done) =>
    run(checkStore(new NodeDisk(logFolder), primitives), done),
  );
  if (report === "failed") throw new DataFolderError(`${logFolder} can't be read: see the system's log`);
  if (report === "empty") throw new DataFolderError(`${logFolder} holds no store`);
  return { ...report, format: folder.format };
}
