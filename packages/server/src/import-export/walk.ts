/**
 * `import --dir`: makes one entry of each regular file below a directory. Its key is the file's relative path, with `/`
 * between the parts. Symbolic links are not followed.
 */
import { isUtf8 } from "node:buffer";
import { constants, type Dirent } from "node:fs";
import { lstat, open, readdir, type FileHandle } from "node:fs/promises";
import { Readable } from "node:stream";
import { messageOf } from "../terminal/exit.js";
import type { LazyBody } from "../rest-client/messages.js";
import { contentTypeOf } from "./content-types.js";
import type { ImportEntry, Rejected, SourceItem } from "./entry.js";

/**
 * A file up to this size is read into memory. A larger one becomes a `LazyBody`, which a write over HTTP streams once
 * the server has agreed to receive it. A write over the peer protocol still reads it whole.
 */
const READ_WHOLE_BYTES_MAX = 1024 * 1024;

const SLASH = Buffer.from("/");

/**
 * Yields an import item for each file below `root`, depth first, and in each directory in the byte order of the names.
 * Names are handled as bytes until they are known to be UTF-8, because any other name would be altered by a JavaScript
 * string, and then lead to no file or to a different one.
 */
export async function* walk(root: string): AsyncGenerator<SourceItem> {
  yield* walkFolder(Buffer.from(root), Buffer.alloc(0));
}

async function* walkFolder(root: Buffer, below: Buffer): AsyncGenerator<SourceItem> {
  const folder = below.length === 0 ? root : join(root, below);
  let names: Dirent<Buffer>[];
  try {
    names = await readdir(folder, { withFileTypes: true, encoding: "buffer" });
  } catch (error) {
    // If the given directory itself cannot be read, the import fails. A subdirectory is only reported, like a file that
    // cannot be read.
    if (below.length === 0) throw error;
    yield rejected(below, messageOf(error), "failed");
    return;
  }
  for (const entry of names.toSorted((a, b) => Buffer.compare(a.name, b.name))) {
    const path = below.length === 0 ? entry.name : join(below, entry.name);
    if (entry.isDirectory()) yield* walkFolder(root, path);
    else if (entry.isFile()) yield await fileItem(join(root, path), path);
    else yield rejected(path, entry.isSymbolicLink() ? "a link" : "not a regular file", "skipped");
  }
}

async function fileItem(file: Buffer, path: Buffer): Promise<SourceItem> {
  const key = path.toString("utf8");
  if (!isUtf8(path)) return rejected(path, "its name is not UTF-8, which keys are", "failed");
  try {
    const { size } = await lstat(file);
    return { entry: fileEntry(file, key, size), progress: 1 };
  } catch (error) {
    return rejected(path, messageOf(error), "failed");
  }
}

function fileEntry(file: Buffer, key: string, bytes: number): ImportEntry {
  return {
    key,
    bytes,
    contentType: contentTypeOf(key),
    value: async () => (bytes <= READ_WHOLE_BYTES_MAX ? await readWhole(file) : lazyFile(file, bytes)),
  };
}

/**
 * The flags for opening a file. With O_NOFOLLOW, the open fails if the file was replaced by a symbolic link after its
 * directory was listed.
 */
const READ_NO_LINK = constants.O_RDONLY | constants.O_NOFOLLOW;

async function readWhole(file: Buffer): Promise<Uint8Array> {
  let handle: FileHandle | undefined;
  try {
    handle = await open(file, READ_NO_LINK);
    return await handle.readFile();
  } finally {
    await handle?.close();
  }
}

function lazyFile(file: Buffer, bytes: number): LazyBody {
  return { bytes, open: () => Readable.from(chunksOf(file, bytes)) };
}

/**
 * Streams exactly `bytes` bytes of the file: its size when the directory was walked, which the upload has announced. If
 * the file has grown since, the rest is ignored. If it has shrunk, this throws, and so fails the upload.
 */
async function* chunksOf(file: Buffer, bytes: number): AsyncGenerator<Buffer> {
  const handle = await open(file, READ_NO_LINK);
  let left = bytes;
  try {
    for await (const chunk of handle.createReadStream({ start: 0, end: bytes - 1, autoClose: false })) {
      left -= (chunk as Buffer).length;
      yield chunk as Buffer;
    }
  } finally {
    await handle.close();
  }
  if (left > 0) throw new Error("the file became shorter while it was read");
}

function rejected(path: Buffer, reason: string, kind: Rejected["kind"]): SourceItem {
  return { rejected: { where: path.toString("utf8"), reason, kind }, progress: 1 };
}

function join(folder: Buffer, name: Buffer): Buffer {
  return Buffer.concat([folder, SLASH, name]);
}
