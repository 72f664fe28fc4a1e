/**
 * Lets several processes use one place without a lock, which a killed process would leave closed. A backup that is being
 * taken has a note in `running/`, with the files of earlier backups that it counts on. So has a restore.
 *
 * A backup writes its note and then looks which catalogs are there. Pruning removes catalogs and then looks which
 * notes are there. So one of the two sees what the other did.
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
  /** The name of its backup. */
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

/** Undefined if the note can't be read. */
export async function needsOf(store: BackupStore, { path }: Note): Promise<readonly string[] | undefined> {
  try {
    return note.parse(JSON.parse((await wholeOf(await store.get(path))).toString())).needs;
  } catch {
    return undefined;
  }
}

/** Never fails: credentials for backups may lack the right to delete, and a note that stays does no harm. */
export async function removeNote(store: BackupStore, { path }: Note): Promise<void> {
  await store.remove(path).catch(() => undefined);
}
