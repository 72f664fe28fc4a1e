/**
 * The list of what a backup contains (docs/formats/backup.md): one JSON file for each backup, which is written last. It
 * names the files of all members, some of which were stored by earlier backups.
 */
import { z } from "zod";
import { BACKUP_FILE_NAME, wholeOf } from "../read-backup.js";
import type { BackupStore } from "./store.js";

export const CATALOGUE_FORMAT = 1;
const FOLDER = "backups/";
export const FILES_FOLDER = "files/";

const storedName = z.string().regex(/^files\/(?:[A-Za-z0-9_-][A-Za-z0-9._-]*\/){2}[A-Za-z0-9][A-Za-z0-9._-]*$/);
const file = z.strictObject({
  name: z.string().regex(BACKUP_FILE_NAME),
  bytes: z.int().nonnegative(),
  /** Of the contents, before encryption. */
  sha256: z.string().regex(/^[0-9a-f]{64}$/),
  /** Set for a file that never changes again. */
  id: z.string().optional(),
  /** Where its contents are. */
  stored: storedName,
});
const backup = z.strictObject({
  format: z.literal(CATALOGUE_FORMAT),
  createdBy: z.string(),
  /** When it began, in ms since the epoch. It contains everything that was acknowledged before. */
  at: z.int().positive(),
  cluster: z.string(),
  /** The member that answered at `--url`. */
  via: z.string().optional(),
  /** The public keys for which the files are encrypted; none if they are not. */
  recipients: z.array(z.string()),
  members: z.array(z.strictObject({ name: z.string().min(1), files: z.array(file) })).min(1),
  missing: z.array(z.strictObject({ name: z.string(), why: z.string() })),
});

export type StoredFile = z.infer<typeof file>;
export type Backup = z.infer<typeof backup>;

/** A catalogue is damaged, or of another version. */
export class CatalogueError extends Error {
  override readonly name = "CatalogueError";
}

/** The name of a backup: its time in UTC. Names are in the order of their times. */
export function backupName(at: number): string {
  return new Date(at).toISOString().replaceAll(":", "-");
}

/** The time that a name says, in ms since the epoch; undefined if it is no name of a backup. */
export function timeOf(name: string): number | undefined {
  const match = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3}Z)$/.exec(name);
  const at = match === null ? Number.NaN : Date.parse(`${match[1]}:${match[2]}:${match[3]}`);
  return Number.isNaN(at) ? undefined : at;
}

/** The names of all backups, oldest first. */
export async function listBackups(store: BackupStore): Promise<readonly string[]> {
  const names = (await store.list(FOLDER)).map(({ name }) => name.slice(FOLDER.length).replace(/\.json$/, ""));
  return names.filter((name) => timeOf(name) !== undefined).toSorted();
}

export async function readBackupOf(store: BackupStore, name: string): Promise<Backup> {
  const path = `${FOLDER}${name}.json`;
  const document = parseJson((await wholeOf(await store.get(path))).toString());
  const { format } = z
    .looseObject({ format: z.int().catch(0) })
    .catch({ format: 0 })
    .parse(document);
  if (format > CATALOGUE_FORMAT) {
    throw new CatalogueError(`${path} has format ${format}, this reads ${CATALOGUE_FORMAT}: use a newer Kvorum`);
  }
  const read = backup.safeParse(document);
  if (!read.success) throw new CatalogueError(`${path} in ${store.place} is damaged: use another backup (--at)`);
  return read.data;
}

export async function writeBackup(store: BackupStore, contents: Backup): Promise<void> {
  const bytes = Buffer.from(`${JSON.stringify(contents)}\n`);
  await store.put(`${FOLDER}${backupName(contents.at)}.json`, only(bytes));
}

export async function removeBackup(store: BackupStore, name: string): Promise<void> {
  await store.remove(`${FOLDER}${name}.json`);
}

async function* only(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
