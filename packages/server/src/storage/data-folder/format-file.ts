/** The file `FORMAT` of a data folder, which names the format of all other files. See design/formats/data-folder.md. */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { link, open, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { version } from "../../base/version.js";
import { deniedBy } from "./denied.js";
import { DataFolderError } from "./errors.js";
import { keepOwner } from "./owner.js";
import { PRIVATE_FILE } from "./private.js";
import { syncFolder } from "./sync-folder.js";

export const FORMAT_FILE = "FORMAT";
/** The file in the folder `lmdb` that holds the data of a node with that engine. */
export const LMDB_DATA_FILE = "data.mdb";
const TEMPORARY = `${FORMAT_FILE}.tmp`;

/** Whether this is a temporary file from the creation of FORMAT, which a process leaves behind if it is killed then. */
export function isFormatLeftover(name: string): boolean {
  return name.startsWith(TEMPORARY);
}

/**
 * The version of a data folder's on-disk format that this release writes. Folders of earlier formats, back to
 * {@link OLDEST}, are migrated to it.
 */
export const FORMAT = 9;
export const FORMAT_OF_RELEASE_02 = 4;
export const FORMAT_OF_RELEASE_03 = 5;
export const FORMAT_OF_RELEASE_04 = 6;
/** The format of the first release. Folders of this format and of later ones can be migrated. */
const OLDEST = 2;

/**
 * Whether a folder's records must be rewritten in a migration. Only format 2 needs that: the records of format 3 and
 * later are still valid, because later formats only add to it.
 */
export function needsConversion(format: number): boolean {
  return format === OLDEST;
}

/**
 * While a data folder is migrated, its FORMAT file states its old format number plus this. The release that wrote the
 * old format takes that for a future format, and so refuses the half-migrated folder. This release subtracts it again,
 * and continues the migration.
 */
const MIGRATING = 1_000;

const formatNumber = z
  .int()
  .min(1)
  .transform((format) => (format >= MIGRATING + OLDEST && format < MIGRATING + FORMAT ? format - MIGRATING : format));
const anyFormat = z.object({ format: formatNumber, createdBy: z.string() });
const thisFormat = anyFormat.extend({ engine: z.string() });

export interface Format {
  /** The folder's format number. If a migration has begun, it is the format from which the folder is being migrated. */
  readonly format: number;
  readonly engine: string;
  /** Name and version of the program that created the folder, or that last migrated it. */
  readonly createdBy: string;
}

/**
 * Reads the data folder's FORMAT file. Returns undefined if it does not exist. Throws a {@link DataFolderError} if it
 * is damaged, or if its format is older or newer than this version can read.
 */
export async function readFormat(folder: string): Promise<Format | undefined> {
  let text: string;
  try {
    text = await readFile(join(folder, FORMAT_FILE), "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw deniedBy(error, folder) ?? error;
  }
  const json = parseJson(text);
  // Check the format number before the rest of the file, because a newer format may have changed the other fields, and
  // must not be reported as damage.
  const any = anyFormat.safeParse(json);
  if (any.success && any.data.format > FORMAT) {
    const { format, createdBy } = any.data;
    throw new DataFolderError(
      `${folder} has format ${format}, made by ${oneLine(createdBy)}; this Kvorum reads up to ${FORMAT}: start a newer one on it`,
    );
  }
  if (any.success && any.data.format < OLDEST) {
    const { format, createdBy } = any.data;
    throw new DataFolderError(
      `${folder} has format ${format}, made by ${oneLine(createdBy)}; this Kvorum reads formats ${OLDEST} to ` +
        `${FORMAT}: export its keys with the older one, and import them into a new directory`,
    );
  }
  const read = thisFormat.safeParse(json);
  if (!read.success) throw formatLost(folder, "damaged");
  return read.data;
}

/** The storage engine whose files are in the folder; undefined if there are none. */
function engineIn(folder: string): string | undefined {
  if (existsSync(join(folder, "lmdb", LMDB_DATA_FILE))) return "lmdb";
  return ["MANIFEST", "LOCK"].some((name) => existsSync(join(folder, "log", name))) ? "log" : undefined;
}

/**
 * The error for a folder that has no FORMAT file but contains a store. It tells the operator how to write the file
 * again. Undefined if there is no store.
 */
export function missingFormat(folder: string): DataFolderError | undefined {
  return engineIn(folder) === undefined ? undefined : formatLost(folder, "missing");
}

/**
 * The error that tells the operator how to replace a lost FORMAT file. The node does not write the file itself, because
 * only the operator knows which release has used the folder last.
 */
function formatLost(folder: string, how: "damaged" | "missing"): DataFolderError {
  const text = JSON.stringify({ format: FORMAT, engine: engineIn(folder) ?? "log", createdBy: `kvorum ${version}` });
  return new DataFolderError(
    `${join(folder, FORMAT_FILE)} is ${how}; keep the directory, since the file holds no data. If this release has ` +
      `used the directory last, write ${text} into the file. Otherwise copy it from a directory or backup of the ` +
      "release that has",
  );
}

/**
 * Creates the data folder's FORMAT file atomically, so that it is never incomplete. An existing one is not replaced,
 * because the folder's lock is a kernel lock on that file (lock.ts), and would not apply to a replacement.
 */
export async function createFormat(folder: string, format: Omit<Format, "format">): Promise<void> {
  const temporary = join(folder, `${TEMPORARY}-${randomBytes(8).toString("hex")}`);
  const file = await open(temporary, "wx", PRIVATE_FILE.mode);
  try {
    keepOwner(temporary);
    await file.writeFile(`${JSON.stringify({ format: FORMAT, ...format })}\n`);
    await file.sync();
  } finally {
    await file.close();
  }
  try {
    await link(temporary, join(folder, FORMAT_FILE));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
  } finally {
    await rm(temporary, { force: true });
  }
  await syncFolder(folder);
}

export async function markMigrating(folder: string, from: number): Promise<void> {
  await rewriteFormat(folder, MIGRATING + from, `kvorum ${version}, still migrating`);
}

export async function markMigrated(folder: string): Promise<void> {
  await rewriteFormat(folder, FORMAT, `kvorum ${version}`);
}

/**
 * Rewrites the FORMAT file in place. It cannot be replaced by a rename, because the data folder's kernel lock is on
 * this file. Each step leaves valid JSON, also after a power cut: the length only changes by white space at the end,
 * and the text is written at once, within one sector of the disk.
 */
async function rewriteFormat(folder: string, format: number, createdBy: string): Promise<void> {
  const text = `${JSON.stringify({ format, engine: (await readFormat(folder))?.engine, createdBy })}\n`;
  await using file = await open(join(folder, FORMAT_FILE), "r+");
  const { size } = await file.stat();
  if (size < text.length) {
    await file.write(" ".repeat(text.length - size), size);
    await file.sync();
  }
  await file.write(text.padEnd(size), 0);
  await file.sync();
  await file.truncate(text.length);
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Makes text from a file, which may contain anything, short and printable. */
function oneLine(text: string): string {
  return text.replaceAll(/[^\x20-\x7e]/g, "?").slice(0, 40);
}
