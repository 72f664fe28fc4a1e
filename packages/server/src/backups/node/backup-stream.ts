/**
 * Writes a member's snapshot as one stream of bytes (design/formats/backup.md): each file with its name and size, then
 * a trailer with the number of files and a checksum of all bytes. An incomplete stream lacks the trailer, and is
 * refused. Bytes that the client already has from an earlier backup are left out.
 */
import { createHash, type Hash } from "node:crypto";
import { createReadStream } from "node:fs";
import { DataFolderError } from "../../storage/data-folder/errors.js";

export const MAGIC = Buffer.from("KVRMBKUP");
/**
 * The newest version of the format in which a member streams its snapshot to a backup. Version 2 can leave out whole
 * files that the client already has, and version 3 also the start of a file. A client gets the oldest version that
 * supports the fields in its request.
 */
export const STREAM_VERSION = 3;
export const marks = { end: 0, file: 1, closed: 2, held: 3 } as const;
export const DIGEST_BYTES = 32;
/**
 * The size of the fixed part of each file's header in a backup stream: the kind of entry (u8, one of `marks`), the
 * length of the file's name (u16), and the file's size (u64). The name follows.
 */
export const FILE_HEAD_BYTES = 11;
/**
 * The size of the fixed part of the trailer that ends a backup stream: `marks.end` (u8), and the number of files (u32).
 * The checksum follows.
 */
export const END_HEAD_BYTES = 5;
/**
 * The size of a file's id in a backup stream, where it follows the file's name. Only closed files, which never change
 * again, have an id. A later backup sends it back to say that it already has the file.
 */
export const ID_BYTES = 8;
/**
 * The size of the field in a backup stream that says how many bytes at a file's start are left out, because the client
 * already has them. From version 3 of the stream on, it ends the header of each file that is not left out whole.
 */
export const HELD_BYTES = 8;

export const READ_BYTES = 256 * 1024;

export interface BackupFile {
  /** The file's path in the data directory, with slashes, such as `log/MANIFEST`. */
  readonly name: string;
  readonly path: string;
  readonly bytes: number;
  /**
   * Set only for a file that never changes again: 16 hexadecimal digits that identify its name and contents, by which a
   * later backup says that it already has the file.
   */
  readonly id?: string | undefined;
}

/** What a member will send for a backup: the version of the stream's format, and the files in their order. */
export interface StreamPlan {
  readonly version: number;
  readonly files: readonly SentFile[];
}

export interface SentFile extends BackupFile {
  /** The backup destination already has this file, which never changes again, so the stream has only its header. */
  readonly isHeld: boolean;
  /** How many bytes at the file's start the backup destination already has. The stream leaves them out. */
  readonly heldBytes: number;
}

/** The length in bytes of the whole backup stream that sends these files, with its headers and its trailer. */
export function streamBytes({ version, files }: StreamPlan): number {
  const own = MAGIC.length + 1 + END_HEAD_BYTES + DIGEST_BYTES;
  return files.reduce((sum, file) => sum + fileHead(version, file).length + file.bytes - file.heldBytes, own);
}

/**
 * The offset in a backup stream at which one file's header begins, and the running checksum of the bytes before it. A
 * resumed download continues from there, and need not hash the earlier files again.
 */
export interface Checkpoint {
  readonly offset: number;
  readonly hash: Hash;
}

/**
 * Produces a snapshot's backup stream from byte `offset` on, which is above 0 when a download is resumed. The checksum
 * at the stream's end also covers the bytes before `offset`. So the function saves the running hash at the start of
 * each file in `checkpoints`. Given those of an earlier attempt, it rereads at most one file's bytes before `offset`.
 */
export async function* backupStream(
  { version, files }: StreamPlan,
  { offset, checkpoints }: { readonly offset: number; readonly checkpoints: Checkpoint[] } = {
    offset: 0,
    checkpoints: [],
  },
): AsyncGenerator<Buffer> {
  const first = checkpoints.findLastIndex((each) => each.offset <= offset);
  const hash = checkpoints[first]?.hash.copy() ?? createHash("sha256");
  let at = checkpoints[first]?.offset ?? 0;
  const unsent = (bytes: Buffer): Buffer => {
    const skipped = Math.max(0, offset - at);
    at += bytes.length;
    return bytes.subarray(skipped);
  };
  const said = (bytes: Buffer): Buffer => {
    hash.update(bytes);
    return unsent(bytes);
  };
  if (first < 0) yield said(Buffer.concat([MAGIC, Buffer.from([version])]));
  for (const [index, file] of files.entries()) {
    if (index < first) continue;
    checkpoints[index] ??= { offset: at, hash: hash.copy() };
    yield said(fileHead(version, file));
    let left = file.bytes - file.heldBytes;
    if (left > 0) {
      const contents = createReadStream(file.path, {
        start: file.heldBytes,
        end: file.bytes - 1,
        highWaterMark: READ_BYTES,
      });
      for await (const chunk of contents as AsyncIterable<Buffer>) {
        left -= chunk.length;
        yield said(chunk);
      }
    }
    if (left > 0) throw new DataFolderError(`${file.path} became shorter while it was read`);
  }
  const end = Buffer.alloc(END_HEAD_BYTES);
  end.writeUInt8(marks.end);
  end.writeUInt32BE(files.length, 1);
  yield said(end);
  yield unsent(hash.digest());
}

export function fileHead(version: number, { name, bytes, id, isHeld, heldBytes }: Omit<SentFile, "path">): Buffer {
  const mark = version === 1 || id === undefined ? marks.file : isHeld ? marks.held : marks.closed;
  const encoded = Buffer.from(name);
  const head = Buffer.alloc(FILE_HEAD_BYTES);
  head.writeUInt8(mark);
  head.writeUInt16BE(encoded.length, 1);
  head.writeBigUInt64BE(BigInt(bytes), 3);
  const parts = [head, encoded, Buffer.from(mark === marks.file ? "" : (id as string), "hex")];
  if (version < 3 || isHeld) return Buffer.concat(parts);
  const held = Buffer.alloc(HELD_BYTES);
  held.writeBigUInt64BE(BigInt(heldBytes));
  return Buffer.concat([...parts, held]);
}
