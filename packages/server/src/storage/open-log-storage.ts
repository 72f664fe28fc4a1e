/** Opens the log, the default storage engine, on real files. */
import { getRandomValues } from "node:crypto";
import { statfs } from "node:fs/promises";
import { dirname } from "node:path";
import { setImmediate, setTimeout } from "node:timers";
import { ampleMemory, limits, type Primitives } from "@kvorum/core";
import { openLog, run, type LogOptions, type LogStorage, type OpenLog, type Pace } from "@kvorum/store";
import { makePrivateFolder } from "./data-folder/owner.js";
import { syncFolder } from "./data-folder/sync-folder.js";
import { gatherBatches } from "./gather-batches.js";
import { NodeDisk } from "./node-disk.js";

/**
 * On a small disk, the log's segment files are made smaller than usual, down to `SEGMENT_BYTES_MIN`, so that this many
 * fit. Compaction then has enough space to copy one.
 */
const SEGMENTS_ON_A_DISK = 32;
const SEGMENT_BYTES_MIN = 256 * 1024;
/**
 * The least disk space that the store keeps in reserve, so that it can still delete and compact when the disk is
 * otherwise full. A part of it must hold the small files that a compaction writes, each of which takes a whole block.
 */
const RESERVE_BYTES_MIN = 512 * 1024;

export interface LogStorageOptions {
  /** The folder for the log's files. It is created if it does not exist. */
  readonly path: string;
  readonly primitives: Primitives;
  /**
   * Whether an existing log may open even if the disk has no space for the writes of its recovery, provided that reads
   * are correct without them. It then serves reads, and accepts writes as soon as there is space.
   */
  readonly opensWhenFull?: boolean;
  /** Sizes that replace the defaults. A node passes the sizes from its memory budget, and tests pass small ones. */
  readonly sizes?: Partial<
    Pick<LogOptions, "segmentBytes" | "cacheBytes" | "orderBytes" | "spaceTarget" | "reserveBytes">
  >;
  /**
   * Called when the log has truncated one of its files, before it appends to it again. An incremental backup needs to
   * know, because bytes that it has found equal to those of an earlier backup may then change.
   */
  readonly onTruncated?: () => void;
}

/**
 * Opens the log in the folder `path`, which it creates if need be. If the log is locked, or its disk has failed or is
 * too full to open it (see `opensWhenFull`), it rejects with an error that says what an operator can do.
 */
export async function openLogStorage(given: LogStorageOptions): Promise<LogStorage> {
  const { path, primitives, sizes, onTruncated, opensWhenFull = false } = given;
  await makePrivateFolder(path);
  await syncFolder(dirname(path));
  const { blocks, bsize } = await statfs(path);
  const segmentBytes = clamp((blocks * bsize) / SEGMENTS_ON_A_DISK, SEGMENT_BYTES_MIN, limits.segmentBytes);
  const options: LogOptions = {
    disk: new NodeDisk(path, onTruncated),
    primitives,
    segmentBytes,
    pace,
    opensWhenFull,
    reserveBytes: Math.max(segmentBytes, RESERVE_BYTES_MIN),
    cacheBytes: ampleMemory.storeCacheBytes,
    spaceTarget: limits.storeSpaceTarget,
    segmentBytesMin: limits.segmentBytesMin,
    salt: () => new DataView(getRandomValues(new Uint8Array(8)).buffer).getBigUint64(0),
    // While the log opens, the index files that it reads may take as much memory as is planned for its cache, which is
    // still empty then.
    listsBytesMax: sizes?.cacheBytes ?? ampleMemory.storeCacheBytes,
    ...gatherBatches(),
    ...sizes,
  };
  const opened = await new Promise<OpenLog>((resolve) => run(openLog(options), resolve));
  if (typeof opened !== "string") return opened;
  throw new Error(problem(path, opened));
}

/**
 * Limits how fast compaction uses the disk: for each step that copies `bytes`, it pauses before it calls `go`. `haste`
 * rises from 0 to 1 as the log's space gets short, and shortens the pauses in proportion. Even without a pause, the
 * event loop runs other work in between.
 */
const pace: Pace = (bytes, haste, go) => {
  const restMs = (bytes / limits.mergeBytesPerSecond) * 1_000 * (1 - haste);
  if (restMs < 1) setImmediate(go);
  else setTimeout(go, restMs);
};

function problem(path: string, opened: "locked" | "full" | "failed"): string {
  switch (opened) {
    case "locked":
      return `${path} is in use by another process: stop it first, or name another directory`;
    case "full":
      return `the disk under ${path} has no space: make some, then start again`;
    case "failed":
      return `the disk under ${path} can't be read or synced: see the system log, then start again or use another disk`;
  }
}

function clamp(value: number, least: number, most: number): number {
  return Math.max(least, Math.min(most, Math.floor(value)));
}
