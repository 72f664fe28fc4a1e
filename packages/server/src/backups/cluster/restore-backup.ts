/**
 * Creates data directories from a backup in a {@link BackupStore}, for one member or for all. The restore fails if a
 * downloaded file does not match its checksum in the backup's catalog. A member that rejoins its running cluster gets
 * an empty directory, for which nothing is downloaded.
 */
import { randomBytes, type KeyObject } from "node:crypto";
import { basename, join } from "node:path";
import { DataFolderError } from "../../storage/data-folder/errors.js";
import { makePrivateFolder } from "../../storage/data-folder/owner.js";
import { createPrimitives, LOG_FOLDER, logFolderOf, ownerOf } from "../../storage/offline/log-folder.js";
import { written } from "../node/receive-backup.js";
import { makeJoiningFolder, restoreFolder, type Restored } from "../node/restore-folder.js";
import { staged, type StagedFolder } from "../node/staged-folder.js";
import { decrypted } from "./age/age-file.js";
import { backupName, piecesOf, type StoredFile } from "./catalog.js";
import { Meter } from "./meter.js";
import type { Judged } from "./place.js";
import { removeNote, writeNote } from "./running.js";
import type { BackupStore } from "./store.js";

export interface RestoreBackupOptions {
  readonly store: BackupStore;
  readonly found: Judged;
  /** The secret keys, if the backup is encrypted. */
  readonly identities: readonly KeyObject[];
  /**
   * The data directory to create. When all members are restored, it is the parent that gets one data directory for
   * each.
   */
  readonly data: string;
  /** The name of the one member to restore. Undefined to restore all members. */
  readonly member: string | undefined;
  /**
   * The label from which the restored members derive the id of their new cluster, so it must be the same for all of
   * them. If it is undefined and `member` is set, that member is restored to rejoin its running cluster. If both are
   * undefined, a random label is used.
   */
  readonly newCluster: string | undefined;
  /** Reports progress: called with the size of each chunk of a member's files, after decryption. */
  readonly onFetched?: (member: string, bytes: number) => void;
}

export async function restoreBackup(options: RestoreBackupOptions): Promise<readonly Restored[]> {
  const { found, member, newCluster, data } = options;
  if (member === undefined) {
    const label = newCluster ?? `${found.name} ${randomBytes(8).toString("hex")}`;
    const targets = found.members.map((name) => join(data, folderName(name)));
    return await holding(options, () =>
      staged(targets, (folder, at) => restoreMember(options, found.members[at] as string, folder, label)),
    );
  }
  if (newCluster === undefined) {
    // The member rejoins its running cluster, whose other members have newer copies of its data. So it gets an empty
    // directory, and the backup's files are not read.
    return await staged([data], (folder) =>
      makeJoiningFolder(folder.data, { name: member, cluster: found.backup.cluster }),
    );
  }
  if (!found.members.includes(member)) {
    const why = found.missing.find(({ name }) => name === member)?.why;
    throw new DataFolderError(
      `the backup has no ${member}${why === undefined ? "" : ` (${why})`}; it has ${found.members.join(", ")}`,
    );
  }
  return await holding(options, () => staged([data], (folder) => restoreMember(options, member, folder, newCluster)));
}

/**
 * Runs `read`, and meanwhile keeps a note in the destination's `running/` that lists the backup's stored files, so that
 * other processes do not prune them (I963). They are unprotected if the note cannot be written, or once it is a day
 * old.
 */
async function holding<T>({ store, found }: RestoreBackupOptions, read: () => Promise<T>): Promise<T> {
  const needs = piecesOf(found.backup).map(({ stored }) => stored);
  // If the note that protects the files from pruning cannot be written, the restore goes on without it, because a
  // restore must also work with read-only credentials.
  const note = await writeNote(store, backupName(Date.now()), needs).catch(() => undefined);
  try {
    return await read();
  } finally {
    if (note !== undefined) await removeNote(store, note);
  }
}

function folderName(member: string): string {
  if (member === basename(member) && !/^\.\.?$/.test(member)) return member;
  throw new DataFolderError(`a directory cannot be named ${JSON.stringify(member)}: restore this member with --member`);
}

async function restoreMember(
  options: RestoreBackupOptions,
  name: string,
  { scratch, data }: StagedFolder,
  newCluster: string,
): Promise<Restored> {
  const { members, cluster } = options.found.backup;
  await makePrivateFolder(join(scratch, LOG_FOLDER));
  for (const file of members.find((each) => each.name === name)?.files ?? []) {
    const path = join(scratch, file.name);
    await written(path, async (handle) => {
      for await (const chunk of contentsOf(options, file)) {
        await handle.writeFile(chunk);
        options.onFetched?.(name, chunk.length);
      }
    }).catch((error: unknown) => {
      if (error instanceof DataFolderError) throw error;
      throw new DataFolderError(`${path} can't be written: ${(error as Error).message}`, { cause: error });
    });
  }
  const owner = await ownerOf(await logFolderOf(scratch), await createPrimitives());
  if (owner !== undefined && (owner.name !== name || owner.cluster !== cluster)) {
    throw new DataFolderError(
      `what the backup has as ${name} of cluster ${cluster} is ${owner.name} of cluster ${owner.cluster}: restore another backup (--at)`,
    );
  }
  return await restoreFolder({ from: scratch, data, newCluster, move: true });
}

/**
 * Streams a member's file from its pieces, decrypted. Each checksum is compared only after its piece, so the caller may
 * use the bytes only if the stream ends without an error.
 */
export async function* contentsOf(
  { store, found, identities }: Pick<RestoreBackupOptions, "store" | "found" | "identities">,
  { name, pieces }: StoredFile,
): AsyncGenerator<Uint8Array> {
  for (const { stored, bytes, sha256 } of pieces) {
    const meter = new Meter();
    try {
      const contents = await store.get(stored);
      yield* meter.through(found.backup.recipients.length === 0 ? contents : decrypted(contents, identities));
    } catch (error) {
      throw new DataFolderError(`${stored} of the backup can't be read: ${(error as Error).message}`, { cause: error });
    }
    const fetched = meter.end();
    if (fetched.bytes !== bytes || fetched.sha256 !== sha256) {
      throw new DataFolderError(`${stored} of the backup (${name}) is damaged: restore another backup (--at)`);
    }
  }
}
