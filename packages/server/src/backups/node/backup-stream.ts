/**
 * A backup as one stream of bytes (design/formats/backup.md): each file with its name and size, then an end with the
 * number of files and a checksum of all bytes. An incomplete stream has no such end and is refused. The bytes
 * that the reader already has are left out.
 */
import { createHash, type Hash } from "node:crypto";
import { createReadStream } from "node:fs";
import { DataFolderError } from "../../storage/data-folder/errors.js";

export const MAGIC = Buffer.from("KVRMBKUP");
/** Version 2 has files with ids, and version 3 leaves out the start of a file. A reader gets the one that its request fits. */
export const STREAM_VERSION = 3;
export const marks = { end: 0, file: 1, closed: 2, held: 3 } as const;
export const DIGEST_BYTES = 32;
/** mark u8, name length u16, size u64. The name follows. */
export const FILE_HEAD_BYTES = 11;
/** mark u8, files u32. The checksum follows. */
export const END_HEAD_BYTES = 5;
/** The id of a closed file, which follows its name. */
export const ID_BYTES = 8;
/** How much of a file is left out, which follows its name and id in version 3. */
export const HELD_BYTES = 8;

export const READ_BYTES = 256 * 1024;

/** A file of a backup. */
export interface BackupFile {
  /** The file's path below the backup's folder, with slashes. */
  readonly name: string;
  readonly path: string;
  readonly bytes: number;
  /** Of a file that never changes again: 16 hexadecimal digits that no other file of the member has. */
  readonly id?: string | undefined;
}

/** What a stream has. */
export interface StreamPlan {
  readonly version: number;
  readonly files: readonly SentFile[];
}

export interface SentFile extends BackupFile {
  /** The reader has this closed file. */
  readonly isHeld: boolean;
  /** So many bytes at its start are left out. */
  readonly heldBytes: number;
}

/** The length of the whole stream. */
export function streamBytes({ version, files }: StreamPlan): number {
  const own = MAGIC.length + 1 + END_HEAD_BYTES + DIGEST_BYTES;
  return files.reduce((sum, file) => sum + fileHead(version, file).length + file.bytes - file.heldBytes, own);
}

/** The state of a stream before one of its files. */
export interface Checkpoint {
  readonly offset: number;
  readonly hash: Hash;
}

/**
 * The stream from `offset` on. It adds to `checkpoints`, one for each file: with those of an earlier stream of the same
 * files, at most one file is read again for the checksum.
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
