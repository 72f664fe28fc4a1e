/**
 * Serves snapshots of a running node for backups over HTTP. Each snapshot is a subdirectory of the data directory. It
 * is deleted when it has been sent, or at the next start if the process ended before that. Only one is sent at a time.
 * A snapshot that the client has named outlives its connection for a while, so that the client can resume the download.
 */
import { createHash } from "node:crypto";
import { open, readdir, rm, stat } from "node:fs/promises";
import { basename, join } from "node:path";
import { Readable } from "node:stream";
import type { LogSnapshot } from "@kvorum/store";
import { DataFolderError } from "../../storage/data-folder/errors.js";
import { FORMAT_FILE } from "../../storage/data-folder/format-file.js";
import type { Held, Resuming, Snapshot, Snapshots } from "./snapshot-port.js";
import {
  backupStream,
  ID_BYTES,
  streamBytes,
  type BackupFile,
  type Checkpoint,
  type SentFile,
  type StreamPlan,
} from "./backup-stream.js";
import { CutSnapshots } from "./cut-snapshots.js";
import { HeldPieces } from "./held-pieces.js";
import { LOG_FOLDER } from "../../storage/offline/log-folder.js";

/**
 * The subdirectory of the data directory with the snapshot that is being sent, or is kept for a resumed download. Its
 * hard links keep the snapshot's segments on the disk, so compacting those frees no space until it is deleted.
 */
const SNAPSHOT_FOLDER = "backup.tmp";

/**
 * How long a snapshot that the client has named is kept after its download has ended, so that the client can resume it,
 * unless the client has said that it needs no more. It is short, because the client may have been killed. A client that
 * had read nothing for this long before the connection closed is probably just busy with a slow upload, and gets
 * {@link KEPT_FOR_SLOW_MS} instead.
 */
const KEPT_MS = 60_000;
/**
 * How long a snapshot is kept for a resumed download, if the client had read nothing for {@link KEPT_MS} when its
 * connection closed. Such a client is probably alive, and busy uploading one file to the backup destination over a slow
 * connection.
 */
const KEPT_FOR_SLOW_MS = 3_600_000;
/**
 * `CutSnapshots` keeps snapshots by the id of their cut, which is a set of snapshots that all members take together.
 * This id stands for a snapshot that this node takes on its own.
 */
const OWN_CUT = 0;

interface Taken {
  readonly name: string | undefined;
  readonly plan: StreamPlan;
  readonly checkpoints: Checkpoint[];
  /** The stream that is being sent. Undefined while no client is downloading the snapshot. */
  stream?: Readable | undefined;
  expiry?: NodeJS.Timeout;
}

export class FolderSnapshots implements Snapshots {
  readonly cuts: CutSnapshots;
  readonly #pieces = new HeldPieces();
  #taken: Taken | undefined;
  #isTaking = false;
  #cleared: Promise<void> = Promise.resolve();

  private constructor(
    readonly data: string,
    readonly snapshotOfLog: () => LogSnapshot,
    readonly truncations: () => number,
  ) {
    this.cuts = new CutSnapshots(data);
  }

  /**
   * Deletes the snapshots that an earlier process has left behind. The caller must have locked the data directory.
   * `truncations` returns how often the running log has truncated a file, as it does when the disk is full. After a
   * truncation, bytes that matched an earlier backup may have changed, so those matches are no longer trusted.
   */
  static async open(
    data: string,
    snapshotOfLog: () => LogSnapshot,
    truncations = (): number => 0,
  ): Promise<FolderSnapshots> {
    for (const name of await readdir(data))
      if (/^backup(-\d+)?\.tmp$/.test(name)) await rm(join(data, name), { recursive: true, force: true });
    return new FolderSnapshots(data, snapshotOfLog, truncations);
  }

  async take(held?: Held, resuming?: Resuming, cut?: number): ReturnType<Snapshots["take"]> {
    const { name, offset = 0 } = resuming ?? {};
    if (name !== undefined && this.#taken?.name === name) return this.#send(this.#taken, offset);
    if (offset > 0 || (cut !== undefined && !this.cuts.has(cut))) return { kind: "gone" };
    // The result is `busy` only while another snapshot is being taken or downloaded. A snapshot that is merely kept for
    // resuming is replaced, so that a killed client delays no other.
    if (this.#isTaking || this.#taken?.stream !== undefined) return { kind: "busy" };
    this.#isTaking = true;
    try {
      await this.#clear();
      const folder = join(this.data, SNAPSHOT_FOLDER);
      const truncations = this.truncations();
      // To check that the member's identity can be read from the snapshot, the index of all its keys must be rebuilt.
      // That costs too much for an incremental backup, so only full backups do it.
      const checksIdentity = (held?.have.length ?? 0) + (held?.pieces?.length ?? 0) === 0;
      // The snapshot consists of hard links, because a copy of the segments that are still being written could take the
      // disk's last free space.
      if (cut === undefined) this.cuts.keep(OWN_CUT, this.snapshotOfLog());
      const lengths = await this.cuts.move(cut ?? OWN_CUT, folder, { checksIdentity });
      const files = await filesOf(folder, lengths);
      let plan = await this.#plan(files, held, truncations);
      // If the log has truncated a file meanwhile, bytes that matched the destination's pieces may have changed since.
      // Then leave out only the closed files that the destination has, and send all others whole.
      if (this.truncations() !== truncations) plan = await this.#plan(files, held && { have: held.have }, truncations);
      this.#taken = { name, plan, checkpoints: [] };
      return this.#send(this.#taken, 0);
    } catch (error) {
      await this.#clear();
      if (error instanceof DataFolderError) return { kind: "failed", reason: error.message };
      throw error;
    } finally {
      this.#isTaking = false;
    }
  }

  async #plan(files: readonly BackupFile[], held: Held | undefined, truncations: number): Promise<StreamPlan> {
    const have = new Set(held?.have);
    const sent: SentFile[] = [];
    for (const file of files) {
      const isHeld = file.id !== undefined && have.has(file.id);
      const heldBytes = isHeld ? file.bytes : await this.#pieces.bytesOf(file, held?.pieces ?? [], truncations);
      sent.push({ ...file, isHeld, heldBytes });
    }
    return { version: held === undefined ? 1 : held.pieces === undefined ? 2 : 3, files: sent };
  }

  #send(taken: Taken, offset: number): Snapshot {
    const { plan, checkpoints } = taken;
    const bytes = streamBytes(plan);
    let readAtMs = performance.now();
    async function* contents(): AsyncGenerator<Buffer> {
      if (offset >= bytes) return;
      for await (const chunk of backupStream(plan, { offset, checkpoints })) {
        readAtMs = performance.now();
        if (chunk.length > 0) yield chunk;
      }
    }
    const stream = Readable.from(contents(), { objectMode: false, highWaterMark: 1 });
    // End the earlier download of this snapshot. It may still seem open here, because the client can notice a broken
    // connection before this node does.
    taken.stream?.destroy();
    clearTimeout(taken.expiry);
    taken.stream = offset < bytes ? stream : undefined;
    const discard = async (): Promise<void> => {
      stream.destroy();
      if (this.#taken !== taken) return;
      if (taken.name === undefined || offset >= bytes) return await this.#clear();
      if (taken.stream !== stream) return;
      taken.stream = undefined;
      const keptMs = performance.now() - readAtMs < KEPT_MS ? KEPT_MS : KEPT_FOR_SLOW_MS;
      // If the removal fails, the next call of `take` tries it again, and reports the error.
      taken.expiry = setTimeout(() => void this.#clear().catch(() => {}), keptMs).unref();
    };
    return { kind: "snapshot", bytes, stream, discard };
  }

  #clear(): Promise<void> {
    clearTimeout(this.#taken?.expiry);
    this.#taken = undefined;
    const remove = (): Promise<void> => rm(join(this.data, SNAPSHOT_FOLDER), { recursive: true, force: true });
    return (this.#cleared = this.#cleared.then(remove, remove));
  }
}

/**
 * Lists a snapshot's files in the order of the backup stream: the log's files by name, and then FORMAT. Each size is
 * limited to the file's length at the moment of the snapshot (`lengths`), because a segment may have grown since.
 */
async function filesOf(folder: string, lengths: ReadonlyMap<string, number>): Promise<readonly BackupFile[]> {
  const names = (await readdir(join(folder, LOG_FOLDER))).toSorted();
  const files: BackupFile[] = [];
  for (const name of [...names.map((each) => `${LOG_FOLDER}/${each}`), FORMAT_FILE]) {
    const path = join(folder, name);
    const bytes = Math.min((await stat(path)).size, lengths.get(basename(name)) ?? Infinity);
    const index = name.replace(/\.log$/, ".idx");
    const isClosed = index.endsWith(".idx") && names.includes(basename(index));
    files.push({ name, path, bytes, id: isClosed ? await idOf(name, bytes, join(folder, index)) : undefined });
  }
  return files;
}

/**
 * The size of the header of a log segment's index file (design/formats/log.md). A node hashes this header and the
 * checksum at the file's end into the id by which backups recognize a closed segment, without reading the segment.
 */
const INDEX_HEAD_BYTES = 48;
const INDEX_CHECK_BYTES = 8;

/**
 * Computes the id by which a later backup recognizes a closed segment of the log, or its index file. It hashes the name
 * and size, and the header and checksum of the segment's index file at `index`. That file lists the segment's keys with
 * digests of their values, so its checksum stands in for the segment, which need not be read.
 */
async function idOf(name: string, bytes: number, index: string): Promise<string> {
  await using file = await open(index);
  const { size } = await file.stat();
  const ends = Buffer.alloc(INDEX_HEAD_BYTES + INDEX_CHECK_BYTES);
  await file.read(ends, 0, INDEX_HEAD_BYTES, 0);
  await file.read(ends, INDEX_HEAD_BYTES, INDEX_CHECK_BYTES, Math.max(0, size - INDEX_CHECK_BYTES));
  return createHash("sha256")
    .update(`${name} ${bytes} `)
    .update(ends)
    .digest("hex")
    .slice(0, 2 * ID_BYTES);
}
