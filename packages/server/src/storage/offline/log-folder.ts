/**
 * Finds the log engine's files in a data folder, and reads its metadata without opening the store, for tools such as
 * backup, restore and `kvorum check`.
 */
import { stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { createPrimitives } from "@kvorum/client/internal";
import { copyOf, type CopyOf, type Primitives } from "@kvorum/core";
import { readFacts, run } from "@kvorum/store";
import { deniedIn } from "../data-folder/denied.js";
import { DataFolderError } from "../data-folder/errors.js";
import { missingFormat, readFormat } from "../data-folder/format-file.js";
import { NodeDisk } from "../node-disk.js";

export const LOG_FOLDER = "log";

/**
 * The log's folder within a data folder. Rejects if `data` is not a data folder, or belongs to another storage engine.
 */
export async function logFolderOf(data: string): Promise<string> {
  const folder = resolve(data);
  const format = await readFormat(folder);
  if (format === undefined)
    throw missingFormat(folder) ?? new DataFolderError(`${folder} is not a Kvorum data directory`);
  if (format.engine !== LOG_FOLDER) {
    throw new DataFolderError(
      `${folder} was created for the storage engine "${format.engine}"; this works only with the engine "log"`,
    );
  }
  return join(folder, LOG_FOLDER);
}

export async function refuseExisting(path: string): Promise<void> {
  const exists = await stat(path).then(
    () => true,
    () => false,
  );
  if (exists) throw new DataFolderError(`${path} already exists: name a new directory`);
}

/**
 * Reads from a log's files the name and cluster of the member that they belong to. Undefined if that identity is
 * missing or unreadable. It changes nothing, and rejects if this process has no permission to read the log.
 */
export async function ownerOf(logFolder: string, primitives: Primitives): Promise<CopyOf | undefined> {
  const facts = await factsOf(logFolder, primitives);
  const owner = facts === "failed" ? undefined : copyOf(primitives, facts.get("identity"));
  const denied = owner === undefined ? await deniedIn(logFolder, "r") : undefined;
  if (denied !== undefined) throw denied;
  return owner;
}

export function factsOf(
  logFolder: string,
  primitives: Primitives,
): Promise<ReadonlyMap<string, Uint8Array | undefined> | "failed"> {
  return new Promise((done) => run(readFacts(new NodeDisk(logFolder, undefined, "r"), primitives), done));
}

export { createPrimitives };
