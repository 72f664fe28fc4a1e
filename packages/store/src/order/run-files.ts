/**
 * The runs of the order and their manifest. A run is flushed before the manifest names it, and deleted after the manifest
 * has ceased to, so a power cut at any step leaves runs that are complete up to their watermark (I556).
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
  /** The newest first. */
  runs: readonly Run[] = [];
  /** Up to where the runs contain the log's changes. Undefined while they are not known to contain any. */
  watermark: Watermark | undefined;
  /** That of the manifest on disk. */
  savedWatermark: Watermark | undefined;
  /** Runs that the manifest on disk may still name. */
  #replaced: Run[] = [];
  #nextId = 1;
  readonly #saves = new TaskQueue();

  constructor(
    readonly disk: Disk,
    readonly hash64: Hash64,
  ) {}

  /** Opens what the manifest names, and reads no block. Changes nothing on disk. */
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

  /** Deletes the runs that a process has left which ended between two steps. Call this before any is written. Gives whether there were some. */
  *clean(): Task<boolean> {
    const names = (yield* wait<readonly string[] | undefined>((done) => this.disk.list(done))) ?? [];
    const known = this.runs.map(({ info }) => info.id);
    const found = names.map(runIdOf).filter((id) => id !== undefined);
    this.#nextId = Math.max(0, ...known, ...found) + 1;
    const stray = found.filter((id) => !known.includes(id));
    for (const id of stray) yield* wait((done) => this.disk.remove(runFile(id), done));
    return stray.length > 0;
  }

  /** Writes and flushes a run. It is part of the order only after {@link replace}. */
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

  /** Puts a run in the place of some neighbours, or without any in front. Readers see that at once. */
  replace(inputs: readonly Run[], output: Run | "empty"): void {
    const at = inputs[0] === undefined ? 0 : this.runs.indexOf(inputs[0]);
    this.runs = this.runs.toSpliced(at, inputs.length, ...(output === "empty" ? [] : [output]));
    this.#replaced.push(...inputs);
  }

  /** Writes the manifest, or without a watermark deletes it. Then it deletes the replaced runs. */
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
