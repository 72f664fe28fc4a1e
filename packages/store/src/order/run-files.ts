/**
 * Manages the *runs* (immutable sorted files) of the sorted index, and their manifest. A run is fsynced before the
 * manifest lists it, and deleted only after the manifest no longer does. So a power cut at any step leaves runs that
 * are complete up to the log position in their manifest (I556).
 */
import { wait, type Task } from "@kvorum/core";
import type { Disk, DiskError, DiskFile } from "../disk.js";
import type { Hash64 } from "../format/hash.js";
import {
  decodeOrderManifest,
  encodeOrderManifest,
  ORDER_MANIFEST,
  runFile,
  runIdOf,
  type Watermark,
} from "../format/order-manifest.js";
import { readWhole } from "../recovery/recover.js";
import { replaceFile } from "../segment-files.js";
import { TaskQueue } from "../task-queue.js";
import { RunWriter, type NoRun, type RunJob } from "./run-writer.js";
import { Run } from "./run.js";

export class RunFiles {
  /** The index's current files, the newest first. */
  runs: readonly Run[] = [];
  /**
   * The log position up to which the index's files contain all changes. Undefined while they are not known to be
   * complete up to any position.
   */
  watermark: Watermark | undefined;
  /** The watermark (the log position up to which the files are complete) in the manifest that is on disk. */
  savedWatermark: Watermark | undefined;
  /** Files that a merge has replaced. They cannot be deleted yet, because the manifest on disk may still list them. */
  #replaced: Run[] = [];
  #nextId = 1;
  readonly #saves = new TaskQueue();

  constructor(
    readonly disk: Disk,
    readonly hash64: Hash64,
  ) {}

  /** Opens the files that the manifest lists, without reading any of their blocks. It changes nothing on disk. */
  *load(): Task<"whole" | "absent" | "damaged"> {
    const { disk, hash64 } = this;
    const bytes = yield* readWhole(disk, ORDER_MANIFEST);
    const manifest = bytes && decodeOrderManifest(hash64, bytes);
    if (manifest === undefined) return bytes === undefined ? "absent" : "damaged";
    for (const info of manifest.runs) {
      const file = yield* wait<DiskFile | "absent" | "failed">((done) => disk.open(runFile(info.id), done));
      if (typeof file === "string") return "damaged";
      const run = new Run(hash64, info, file);
      this.runs = [...this.runs, run];
      if ((yield* wait((done) => file.size(done))) !== run.bytes) return "damaged";
    }
    this.watermark = this.savedWatermark = manifest.watermark;
    return "whole";
  }

  /**
   * Deletes index files that the manifest does not list, which a crash has left behind. Call this before any file is
   * written. Returns whether there were any.
   */
  *clean(): Task<boolean> {
    const names = (yield* wait<readonly string[] | undefined>((done) => this.disk.list(done))) ?? [];
    const known = this.runs.map(({ info }) => info.id);
    const found = names.map(runIdOf).filter((id) => id !== undefined);
    this.#nextId = Math.max(0, ...known, ...found) + 1;
    const stray = found.filter((id) => !known.includes(id));
    for (const id of stray) yield* wait((done) => this.disk.remove(runFile(id), done));
    return stray.length > 0;
  }

  /** Writes and fsyncs a new file. It becomes part of the sorted index only with {@link replace}. */
  *write(job: RunJob, blockBytes: number): Task<Run | NoRun> {
    const { disk, hash64 } = this;
    const id = this.#nextId++;
    const file = yield* wait<DiskFile | DiskError>((done) => disk.create(runFile(id), done));
    if (typeof file === "string") return file;
    let written = yield* new RunWriter(hash64, id, file, blockBytes).write(job);
    if (typeof written !== "string") written = (yield* this.#flush(file)) ?? written;
    if (typeof written !== "string" && job.isWanted()) return new Run(hash64, written, file);
    yield* wait<void>((done) => file.close(done));
    yield* wait((done) => disk.remove(runFile(id), done));
    return typeof written === "string" && job.isWanted() ? written : "unwanted";
  }

  /**
   * Replaces the adjacent files `inputs` with `output`. Without inputs, `output` is added as the newest file. Readers
   * see the change at once.
   */
  replace(inputs: readonly Run[], output: Run | "empty"): void {
    const at = inputs[0] === undefined ? 0 : this.runs.indexOf(inputs[0]);
    this.runs = this.runs.toSpliced(at, inputs.length, ...(output === "empty" ? [] : [output]));
    this.#replaced.push(...inputs);
  }

  /** Writes the manifest, or deletes it if there is no `watermark`. Then it deletes the files that were replaced. */
  save(): Task<DiskError | undefined> {
    return wait((done) => this.#saves.run(() => this.#save(), done));
  }

  *close(): Task<void> {
    for (const run of [...this.runs, ...this.#replaced]) yield* wait<void>((done) => run.release(done));
  }

  *#flush(file: DiskFile): Task<DiskError | undefined> {
    const error = yield* wait<DiskError | undefined>((done) => file.flush(done));
    return error ?? (yield* wait<DiskError | undefined>((done) => this.disk.flushFolder(done)));
  }

  *#save(): Task<DiskError | undefined> {
    const { disk, hash64, watermark } = this;
    const unnamed = this.#replaced.length;
    const bytes = watermark && encodeOrderManifest(hash64, { watermark, runs: this.runs.map(({ info }) => info) });
    const error = yield* bytes === undefined ? this.#deleteManifest() : replaceFile(disk, ORDER_MANIFEST, bytes);
    if (error !== undefined) return error;
    this.savedWatermark = watermark;
    for (const run of this.#replaced.splice(0, unnamed)) {
      yield* wait<void>((done) => run.release(done));
      yield* wait((done) => disk.remove(runFile(run.info.id), done));
    }
    return undefined;
  }

  *#deleteManifest(): Task<DiskError | undefined> {
    const error = yield* wait<DiskError | undefined>((done) => this.disk.remove(ORDER_MANIFEST, done));
    return error ?? (yield* wait<DiskError | undefined>((done) => this.disk.flushFolder(done)));
  }
}
