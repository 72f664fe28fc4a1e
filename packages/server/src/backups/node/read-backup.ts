/** Reads the stream of a backup (design/formats/backup.md), and verifies that nothing is missing or changed. */
import { createHash } from "node:crypto";
import {
  DIGEST_BYTES,
  END_HEAD_BYTES,
  FILE_HEAD_BYTES,
  HELD_BYTES,
  ID_BYTES,
  MAGIC,
  marks,
  STREAM_VERSION,
} from "./backup-stream.js";

/** The stream in which a member sends its snapshot for a backup is incomplete, damaged or otherwise unusable. */
export class BrokenBackupError extends Error {
  override readonly name = "BrokenBackupError";
}

/** The file names that a backup may contain. None of them can point outside of the target directory. */
export const BACKUP_FILE_NAME = /^(?:FORMAT|log\/[A-Za-z0-9][A-Za-z0-9._-]{0,63})$/;

export interface StreamedFile {
  /** The file's path in the data directory: `FORMAT`, or `log/` and a name. */
  readonly name: string;
  readonly bytes: number;
  /**
   * Identifies the contents of a file that never changes again. Other files have none. A later backup sends the id to
   * the member to say that it already has the file.
   */
  readonly id: string | undefined;
  /** The member left out the whole file, because the request listed its id as already stored. */
  readonly isHeld: boolean;
  /**
   * How many bytes at the file's start the member left out, because an earlier backup has them. With `isHeld`, that is
   * the whole file.
   */
  readonly heldBytes: number;
  /** The file's bytes after `heldBytes`. The caller must read them all before the next file can be parsed. */
  readonly contents: AsyncIterable<Buffer>;
}

/**
 * Parses a backup stream, calls `store` for each file in turn, and returns the number of files. If this rejects with a
 * {@link BrokenBackupError}, what was stored so far must not be used.
 */
export async function readBackup(
  source: AsyncIterable<Uint8Array>,
  store: (file: StreamedFile) => Promise<void>,
): Promise<number> {
  const chunks = source[Symbol.asyncIterator]();
  try {
    return await readFiles(new Bytes(chunks), store);
  } finally {
    // Close the download, also after an error: a member sends no other snapshot while this one is open.
    await chunks.return?.();
  }
}

async function readFiles(stream: Bytes, store: (file: StreamedFile) => Promise<void>): Promise<number> {
  const begin = await stream.exactly(MAGIC.length + 1);
  if (!begin.subarray(0, MAGIC.length).equals(MAGIC)) throw new BrokenBackupError("the received data is not a backup");
  const version = begin[MAGIC.length] as number;
  if (version < 1 || version > STREAM_VERSION) {
    throw new BrokenBackupError(`the backup has version ${version}, this reads 1 to ${STREAM_VERSION}`);
  }
  for (let files = 0; ; files++) {
    const mark = (await stream.exactly(1))[0] as number;
    if (mark === marks.end) {
      await refuseWrongEnd(stream, files);
      return files;
    }
    if (mark > (version === 1 ? marks.file : marks.held)) throw new BrokenBackupError("what came is damaged");
    const head = await stream.exactly(FILE_HEAD_BYTES - 1);
    const bytes = Number(head.readBigUInt64BE(2));
    const name = (await stream.exactly(head.readUInt16BE(0))).toString();
    if (!BACKUP_FILE_NAME.test(name)) {
      throw new BrokenBackupError(`what came names a file ${JSON.stringify(name.slice(0, 80))}`);
    }
    const id = mark === marks.file ? undefined : (await stream.exactly(ID_BYTES)).toString("hex");
    const isHeld = mark === marks.held;
    const heldBytes = isHeld ? bytes : version < 3 ? 0 : Number((await stream.exactly(HELD_BYTES)).readBigUInt64BE());
    if (heldBytes > bytes) throw new BrokenBackupError("what came is damaged");
    await store({ name, bytes, id, isHeld, heldBytes, contents: stream.next(bytes - heldBytes) });
  }
}

async function refuseWrongEnd(source: Bytes, files: number): Promise<void> {
  const said = (await source.exactly(END_HEAD_BYTES - 1)).readUInt32BE();
  const digest = source.digest();
  const isSame = (await source.exactly(DIGEST_BYTES)).equals(digest);
  if (said !== files || !isSame || !(await source.isAtEnd())) throw new BrokenBackupError("what came is damaged");
}

export async function wholeOf(contents: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  for await (const piece of contents) pieces.push(piece);
  return Buffer.concat(pieces);
}

/** Reads a given number of bytes at a time from a stream, and computes the checksum of everything read. */
class Bytes {
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #hash = createHash("sha256");
  #held: Buffer = Buffer.alloc(0);

  constructor(chunks: AsyncIterator<Uint8Array>) {
    this.#chunks = chunks;
  }

  async exactly(size: number): Promise<Buffer> {
    return await wholeOf(this.next(size));
  }

  async *next(size: number): AsyncGenerator<Buffer> {
    for (let left = size; left > 0;) {
      if (this.#held.length === 0 && !(await this.#more())) {
        throw new BrokenBackupError("the backup was cut off before its end");
      }
      const piece = this.#held.subarray(0, left);
      this.#held = this.#held.subarray(piece.length);
      this.#hash.update(piece);
      left -= piece.length;
      yield piece;
    }
  }

  async isAtEnd(): Promise<boolean> {
    return this.#held.length === 0 && !(await this.#more());
  }

  /** The checksum of everything that was read so far. */
  digest(): Buffer {
    return this.#hash.copy().digest();
  }

  /** Buffers the next chunk that is not empty. Returns false at the end of the stream. */
  async #more(): Promise<boolean> {
    const { done, value } = await this.#chunks.next();
    if (done === true) return false;
    this.#held = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
    return this.#held.length > 0 || (await this.#more());
  }
}
