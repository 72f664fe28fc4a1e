/**
 * The catalog of a backup (design/formats/backup.md): a JSON file that lists what the backup contains, and is written
 * last. It describes each file of each member as a list of byte ranges (pieces), each stored as one file in the
 * destination, by this backup or by an earlier one.
 */
import { createHash } from "node:crypto";
import { gunzipSync, gzipSync } from "node:zlib";
import { z } from "zod";
import { BACKUP_FILE_NAME, wholeOf } from "../node/read-backup.js";
import type { BackupStore, ListedFile } from "./store.js";

export const CATALOG_FORMAT = 3;
export const CATALOGS_FOLDER = "backups/";
export const FILES_FOLDER = "files/";

const storedName = z.string().regex(/^files\/(?:[A-Za-z0-9_-][A-Za-z0-9._-]*\/){2}[A-Za-z0-9][A-Za-z0-9._-]*$/);
const sha256 = z.string().regex(/^[0-9a-f]{64}$/);
/** A piece: a range of bytes of a member's file, which the backup destination stores as one file of its own. */
const piece = z.strictObject({
  bytes: z.int().nonnegative(),
  /**
   * The SHA-256 of this piece before encryption. A restore computes it again from the bytes that it has read, and
   * rejects the piece if the two differ.
   */
  sha256,
  /** The path of the piece's file in the backup destination. */
  stored: storedName,
  /**
   * The size and checksum of the piece after encryption, with which it can be verified without the secret key. Catalogs
   * have this from format 2 on.
   */
  encrypted: z.strictObject({ bytes: z.int().nonnegative(), sha256 }).optional(),
  /**
   * The ETag or modification time that the destination listed for the piece's file when its checksum was last known to
   * be right. While the listing shows the same, the piece is taken to be intact, and checking the backup does not
   * download it, except with `--verify`. Catalogs have this from format 2 on.
   */
  stamp: z.string().optional(),
});
const fileHead = {
  name: z.string().regex(BACKUP_FILE_NAME),
  /**
   * Identifies the contents of a file that never changes again, such as a closed segment of the log. Other files have
   * none. If the stored file is still intact, the next backup can send the id to the member, which then leaves the file
   * out.
   */
  id: z.string().optional(),
};
const file = z
  .strictObject({ ...fileHead, bytes: z.int().nonnegative(), pieces: z.array(piece) })
  .refine(({ bytes, pieces }) => bytes === pieces.reduce((sum, each) => sum + each.bytes, 0));
/**
 * Parses a file's entry in a backup catalog of format 1 or 2, where each file is stored whole. The result has the
 * current form, in which a file is a list of pieces: here a list of one.
 */
const wholeFile = piece
  .extend(fileHead)
  .transform(({ name, id, ...only }): StoredFile => ({ name, id, bytes: only.bytes, pieces: [only] }));
const membersWith = <File extends z.ZodType>(each: File) =>
  z.array(z.strictObject({ name: z.string().min(1), files: z.array(each) })).min(1);
/**
 * A group of `count` partitions whose data was on the same members. A backup's catalog lists such groups, from which it
 * can be told whether a backup that lacks members still has enough replicas of each partition.
 */
const partitionGroup = z.strictObject({
  count: z.int().positive(),
  /**
   * The members that own the partitions of this group, without those that were still receiving their data when the
   * backup began.
   */
  holders: z.array(z.string()),
  /**
   * How many of the holders a backup must include, so that at least one of them has each write that a majority of the
   * owners acknowledged.
   */
  needed: z.int().positive(),
});
const backup = z.strictObject({
  format: z.literal([1, 2, CATALOG_FORMAT]),
  createdBy: z.string(),
  /**
   * When the backup began, in ms since the epoch. A backup that has all members contains every write that was
   * acknowledged before then. One that lacks members may miss some (coverage.ts).
   */
  at: z.int().positive(),
  /**
   * The number by which backups are sorted by age. It is `at`, or one more than the highest `order` in the destination
   * if that is greater. So a new backup counts as the newest even if an earlier one was taken with a clock that was
   * ahead. Catalogs have this from format 2 on.
   */
  order: z.int().positive().optional(),
  cluster: z.string(),
  /**
   * The name of the member that the backup command reached at its `--url`. Given the destination's directory,
   * `kvorum restore DIR` and `kvorum check --data DIR` work on that member by default.
   */
  via: z.string().optional(),
  /** The public keys for which the files are encrypted; none if they are not. */
  recipients: z.array(z.string()),
  members: membersWith(file),
  missing: z.array(z.strictObject({ name: z.string(), why: z.string() })),
  /**
   * How many partitions each set of members owned. If the backup lacks members, this tells whether the others have
   * enough replicas of each partition. Catalogs have this from format 2 on.
   */
  partitions: z.array(partitionGroup).optional(),
  /**
   * Whether the members' snapshots together show one moment (I501), so that no transaction is restored in part. The
   * field's name comes from earlier releases, which paused the members for that. Catalogs have this from format 2 on.
   */
  paused: z.boolean().optional(),
});

const earlierBackup = backup.extend({ members: membersWith(wholeFile) });

export type Piece = z.infer<typeof piece>;
export type StoredFile = z.infer<typeof file>;
export type PartitionGroup = z.infer<typeof partitionGroup>;
export type Backup = z.infer<typeof backup>;

/** A catalog is damaged, or has a newer format than this release can read. */
export class CatalogError extends Error {
  override readonly name = "CatalogueError";
}

/**
 * The name of the backup that began at `at`: that time in UTC. It has dashes in place of colons, and sorting such names
 * as text sorts them by time.
 */
export function backupName(at: number): string {
  return new Date(at).toISOString().replaceAll(":", "-");
}

/** The time in a backup's name, in ms since the epoch. Undefined if `name` is not the name of a backup. */
export function timeOf(name: string): number | undefined {
  const match = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3}Z)$/.exec(name);
  const at = match === null ? Number.NaN : Date.parse(`${match[1]}:${match[2]}:${match[3]}`);
  return Number.isNaN(at) ? undefined : at;
}

/** The name of the backup that uploaded the piece with the path `stored`. */
export function storedBy(stored: string): string {
  return stored.slice(FILES_FOLDER.length).split("/")[0] ?? "";
}

export function filesOf({ members }: Backup): StoredFile[] {
  return members.flatMap(({ files }) => files);
}

export function piecesOf(contents: Backup): Piece[] {
  return filesOf(contents).flatMap(({ pieces }) => pieces);
}

export function bytesOf(contents: Backup): number {
  return filesOf(contents).reduce((sum, { bytes }) => sum + bytes, 0);
}

/**
 * Lists the catalog files of all backups, sorted by the time in their names, the earliest first. In each entry, `name`
 * is the backup's name, not the file's path.
 */
export async function listCatalogs(store: BackupStore): Promise<readonly ListedFile[]> {
  return (await store.list(CATALOGS_FOLDER))
    .filter(({ name }) => name.endsWith(".json"))
    .map((listed) => ({ ...listed, name: listed.name.slice(CATALOGS_FOLDER.length, -".json".length) }))
    .filter(({ name }) => timeOf(name) !== undefined)
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** The names of all backups, sorted by the time in the name, the earliest first. */
export async function listBackups(store: BackupStore): Promise<readonly string[]> {
  return (await listCatalogs(store)).map(({ name }) => name);
}

export async function readBackupOf(store: BackupStore, name: string): Promise<Backup> {
  const path = `${CATALOGS_FOLDER}${name}.json`;
  const { check, ...document } = z
    .record(z.string(), z.unknown())
    .catch({})
    .parse(parseJson((await wholeOf(await store.get(path))).toString()));
  const { format } = document;
  if (typeof format === "number" && format > CATALOG_FORMAT) {
    throw new CatalogError(`${path} has format ${format}, this reads up to ${CATALOG_FORMAT}: use a newer Kvorum`);
  }
  const read =
    format === CATALOG_FORMAT
      ? backup.safeParse({ ...document, members: unpacked(document["members"]) })
      : earlierBackup.safeParse(document);
  const isUnchanged = check === (format === 1 ? undefined : checkOf(document));
  if (!read.success || !isUnchanged || read.data.at !== timeOf(name)) throw new CatalogError(`${path} is damaged`);
  return read.data;
}

export async function writeBackup(store: BackupStore, contents: Backup): Promise<void> {
  // `members`, the list of all members' files, is compressed. A backup of an idle cluster uploads little else than this
  // catalog, so the catalog's size decides what such a backup costs.
  const document = { ...contents, members: gzipSync(JSON.stringify(contents.members)).toString("base64") };
  await putJson(store, `${CATALOGS_FOLDER}${backupName(contents.at)}.json`, {
    ...document,
    check: checkOf(document),
  });
}

function unpacked(members: unknown): unknown {
  try {
    return JSON.parse(gunzipSync(Buffer.from(members as string, "base64")).toString());
  } catch {
    return undefined;
  }
}

export async function putJson(store: BackupStore, path: string, document: unknown): Promise<void> {
  await store.put(path, only(Buffer.from(`${JSON.stringify(document)}\n`)));
}

function checkOf(document: object): string {
  return createHash("sha256").update(JSON.stringify(document)).digest("hex");
}

export async function removeBackup(store: BackupStore, name: string): Promise<void> {
  await store.remove(`${CATALOGS_FOLDER}${name}.json`);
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
