/**
 * Backups of a running node over HTTP. Each is a snapshot in a folder of its own inside the data folder, which is
 * deleted when it has been sent, or at the next start if the process ended before that. Only one is sent at a time.
 * A snapshot that its reader has named outlives its connection for a while, so that the reader can ask for the rest.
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

/** While this folder exists, its hard links keep old segments on the disk, so merging frees no space. */
const SNAPSHOT_FOLDER = "backup.tmp";

/** How long a named snapshot is kept after its connection was cut. The reader may have been killed. */
const KEPT_MS = 60_000;
/** The same if the reader had stopped reading: it may be uploading one file over a slow line. */
const KEPT_FOR_SLOW_MS = 3_600_000;
/** The id of a snapshot that belongs to no cut of the cluster. */
const OWN_CUT = 0;

interface Taken {
  readonly name: string | undefined;
  readonly plan: StreamPlan;
  readonly checkpoints: Checkpoint[];
  /** Undefined while no connection reads it. */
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
   * Deletes the snapshots that an earlier process has left. The caller must have locked the data folder.
   * `truncations` tells how often the running log has cut a file, as it does when the disk is full.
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
    // A snapshot that is only kept gives way, so that a killed reader delays no other.
    if (this.#isTaking || this.#taken?.stream !== undefined) return { kind: "busy" };
    this.#isTaking = true;
    try {
      await this.#clear();
      const folder = join(this.data, SNAPSHOT_FOLDER);
      const truncations = this.truncations();
      // Reading the identity rebuilds the index of all keys. That is too much for a backup that sends only new bytes.
      const checksIdentity = (held?.have.length ?? 0) + (held?.pieces?.length ?? 0) === 0;
      // The snapshot consists of hard links. A copy of the open segments could take the last free space of the disk.
      if (cut === undefined) this.cuts.keep(OWN_CUT, this.snapshotOfLog());
      const lengths = await this.cuts.move(cut ?? OWN_CUT, folder, { checksIdentity });
      const files = await filesOf(folder, lengths);
      let plan = await this.#plan(files, held, truncations);
      // What was remembered about the pieces may have become wrong meanwhile.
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
    // The reader may notice the end of its earlier connection before we do.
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
      // If this fails, the next snapshot tries again, and reports it.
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

/** FORMAT comes last: without it, the received folder does not count as a backup. */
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

/** The beginning of an index file: the store's salt, the segment's number, and the length and count of its records. */
const INDEX_HEAD_BYTES = 48;
const INDEX_CHECK_BYTES = 8;

/**
 * The id of a closed segment or of its index file. The index file's head and checksum depend on every record of the
 * segment, so the segment itself need not be read.
 */
async function idOf(name: string, bytes: number, index: string): Promise<string> {
  const file = await open(index);
  try {
    const { size } = await file.stat();
    const ends = Buffer.alloc(INDEX_HEAD_BYTES + INDEX_CHECK_BYTES);
    await file.read(ends, 0, INDEX_HEAD_BYTES, 0);
    await file.read(ends, INDEX_HEAD_BYTES, INDEX_CHECK_BYTES, Math.max(0, size - INDEX_CHECK_BYTES));
    return createHash("sha256")
      .update(`${name} ${bytes} `)
      .update(ends)
      .digest("hex")
      .slice(0, 2 * ID_BYTES);
  } finally {
    await file.close();
  }
}
