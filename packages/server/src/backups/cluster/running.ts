/**
 * Lets several processes use one backup destination without a lock, which a killed process would never release.
 * Instead, a running backup or restore writes a *note* into `running/`: a file that lists the pieces of earlier backups
 * that it needs.
 *
 * A backup writes its note and then lists the catalogs. Pruning removes catalogs and then lists the notes. So at least
 * one of the two sees what the other did, and no backup reuses a piece that is being removed.
 */
import { randomBytes } from "node:crypto";
import { z } from "zod";
import { wholeOf } from "../node/read-backup.js";
import { putJson, timeOf } from "./catalog.js";
import type { BackupStore } from "./store.js";

const FOLDER = "running/";
const note = z.object({ needs: z.array(z.string()) });

export interface Note {
  readonly path: string;
  /**
   * When the backup or restore that wrote this note began, as a UTC time in the form of a backup's name. Pruning uses
   * it to recognize the notes that killed processes have left.
   */
  readonly name: string;
}

export async function writeNote(store: BackupStore, name: string, needs: readonly string[]): Promise<Note> {
  const path = `${FOLDER}${name}_${randomBytes(8).toString("hex")}.json`;
  await putJson(store, path, { needs });
  return { path, name };
}

export async function listNotes(store: BackupStore): Promise<readonly Note[]> {
  const notes = (await store.list(FOLDER)).map(({ name: path }) => ({
    path,
    name: path.slice(FOLDER.length).split("_")[0] ?? "",
  }));
  return notes.filter(({ name }) => timeOf(name) !== undefined);
}

/**
 * Reads the note of a running backup or restore: the paths of the stored files that it needs, which pruning must keep.
 * Undefined if the note cannot be read.
 */
export async function needsOf(store: BackupStore, { path }: Note): Promise<readonly string[] | undefined> {
  try {
    return note.parse(JSON.parse((await wholeOf(await store.get(path))).toString())).needs;
  } catch {
    return undefined;
  }
}

/**
 * Removes the note with which a running backup or restore has protected files from pruning. Errors are ignored: the
 * credentials may lack the permission to delete, and pruning disregards a note once it is a day old.
 */
export async function removeNote(store: BackupStore, { path }: Note): Promise<void> {
  await store.remove(path).catch(() => undefined);
}
