/**
 * One backup of a running cluster. All members take their snapshots at the same time, and send only files that the
 * backup before does not have. The catalogue is written last, so an interrupted backup does not count as a backup.
 */
import { createHash } from "node:crypto";
import { limits } from "@kvorum/core";
import { version } from "../../version.js";
import { BrokenBackupError, readBackup } from "../read-backup.js";
import { encrypted } from "./age/age-file.js";
import {
  backupName,
  CATALOGUE_FORMAT,
  FILES_FOLDER,
  listBackups,
  readBackupOf,
  writeBackup,
  type Backup,
  type StoredFile,
} from "./catalogue.js";
import type { BackupStore } from "./store.js";

/** A member of the cluster, as the backup sees it. */
export interface BackupSource {
  readonly name: string;
  /** Why it can't be asked; undefined if it can. */
  readonly away: string | undefined;
  /** Takes a snapshot, and sends it without the files whose ids are in `have`. */
  snapshot(have: readonly string[]): Promise<AsyncIterable<Uint8Array>>;
}

export interface BackupOptions {
  readonly store: BackupStore;
  readonly cluster: string;
  /** The member that answered at `--url`. */
  readonly via?: string;
  readonly members: readonly BackupSource[];
  /** The public keys for which files are encrypted; none to store them as they are. */
  readonly recipients: readonly string[];
}

export interface TakenBackup {
  readonly backup: Backup;
  /** The size of the files that this backup has stored. */
  readonly newBytes: number;
}

/**
 * Members keep the tombstone of a deleted key for `operationMemoryMs` at least. If one member's snapshot were from before
 * the deletion, and the others' from after the tombstone was removed, the key would come back.
 */
const SPREAD_MS_MAX = limits.operationMemoryMs / 2;
/** How many files a member is told that we have. A request with more would be too large for it. */
const HAVE_MAX = 50_000;

/** No member could be backed up. Nothing was kept. */
export class NoBackupError extends Error {
  override readonly name = "NoBackupError";
}

export async function takeBackup({ store, cluster, via, members, recipients }: BackupOptions): Promise<TakenBackup> {
  const earlier = await earlierFiles(store, cluster, recipients);
  const at = Date.now();
  const startedMs = performance.now();
  const missing: { name: string; why: string }[] = [];
  let newBytes = 0;
  const taken = await Promise.all(
    members.map(async (member, place) => {
      if (member.away !== undefined) {
        missing.push({ name: member.name, why: member.away });
        return undefined;
      }
      const held = earlier.get(member.name) ?? new Map<string, StoredFile>();
      try {
        const stream = await member.snapshot([...held.keys()].slice(-HAVE_MAX));
        if (performance.now() - startedMs > SPREAD_MS_MAX) throw new Error("its snapshot came too late");
        const folder = `${FILES_FOLDER}${backupName(at)}/${place + 1}-${member.name.replaceAll(/[^A-Za-z0-9._-]/g, "_")}/`;
        const received = await receive(stream, { store, folder, held, recipients });
        newBytes += received.newBytes;
        return { name: member.name, files: received.files };
      } catch (error) {
        missing.push({ name: member.name, why: (error as Error).message });
        return undefined;
      }
    }),
  );
  const complete = taken.filter((member) => member !== undefined);
  if (complete.length === 0) {
    throw new NoBackupError(
      `no member could be backed up: ${missing.map(({ name, why }) => `${name}: ${why}`).join("; ")}`,
    );
  }
  const createdBy = `kvorum ${version}`;
  const backup: Backup = {
    ...{ format: CATALOGUE_FORMAT, createdBy, at, cluster, via },
    ...{ recipients: [...recipients], members: complete, missing },
  };
  await writeBackup(store, backup);
  return { backup, newBytes };
}

/**
 * The files of the newest backup that never change, by member and id. Older backups are not considered, because another
 * process may be removing them.
 */
async function earlierFiles(
  store: BackupStore,
  cluster: string,
  recipients: readonly string[],
): Promise<ReadonlyMap<string, ReadonlyMap<string, StoredFile>>> {
  const newest = (await listBackups(store)).at(-1);
  const backup = newest === undefined ? undefined : await readBackupOf(store, newest);
  if (backup?.cluster !== cluster || backup.recipients.join() !== recipients.join()) return new Map();
  return new Map(
    backup.members.map(({ name, files }) => [
      name,
      new Map(files.flatMap((file) => (file.id === undefined ? [] : [[file.id, file] as const]))),
    ]),
  );
}

interface Receiving {
  readonly store: BackupStore;
  readonly folder: string;
  readonly held: ReadonlyMap<string, StoredFile>;
  readonly recipients: readonly string[];
}

async function receive(
  stream: AsyncIterable<Uint8Array>,
  { store, folder, held, recipients }: Receiving,
): Promise<{ readonly files: StoredFile[]; readonly newBytes: number }> {
  const files: StoredFile[] = [];
  let newBytes = 0;
  await readBackup(stream, async ({ name, bytes, id, isHeld, contents }) => {
    if (isHeld) {
      const file = held.get(id as string);
      if (file?.name !== name) throw new BrokenBackupError(`${name} was left out, and no earlier backup has it`);
      files.push(file);
      return;
    }
    const hash = createHash("sha256");
    const read = hashed(contents, hash);
    const stored = folder + name.replace(/^log\//, "");
    await store.put(stored, recipients.length === 0 ? read : encrypted(read, recipients));
    newBytes += bytes;
    files.push({ name, bytes, sha256: hash.digest("hex"), ...(id !== undefined && { id }), stored });
  });
  return { files, newBytes };
}

export async function* hashed(
  contents: AsyncIterable<Uint8Array>,
  hash: ReturnType<typeof createHash>,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of contents) {
    hash.update(chunk);
    yield chunk;
  }
}
