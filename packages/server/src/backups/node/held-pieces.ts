/**
 * Finds out how much of a file the reader of a backup has already (I960). A name and a length prove nothing: a crash may
 * have cut off the file's end, and the folder may have been replaced. So the member compares the checksum of each piece.
 */
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import type { HeldPiece } from "./snapshot-port.js";
import { READ_BYTES, type BackupFile } from "./backup-stream.js";

/** Enough for the open segments of some dozens of destinations. */
const REMEMBERED_MAX = 4_096;

export class HeldPieces {
  /** The pieces of segments that were found equal, least recently used first. So a process reads each piece once. */
  readonly #equal = new Set<string>();

  /**
   * How many bytes at the start of `file` are equal to the reader's pieces. `truncations`: how often the log has cut a
   * file so far. Between two truncations, segments only grow.
   */
  async bytesOf(file: BackupFile, pieces: readonly HeldPiece[], truncations: number): Promise<number> {
    let offset = 0;
    for (const { bytes, sha256 } of pieces.filter(({ name }) => name === file.name)) {
      if (offset + bytes > file.bytes) break;
      const key = `${truncations} ${file.name} ${offset} ${bytes} ${sha256}`;
      if (!this.#equal.delete(key) && (await checksumOf(file.path, offset, bytes)) !== sha256) break;
      // The other files are replaced, not appended to.
      if (file.name.endsWith(".log")) this.#remember(key);
      offset += bytes;
    }
    return offset;
  }

  #remember(key: string): void {
    const [oldest] = this.#equal.add(key);
    if (this.#equal.size > REMEMBERED_MAX) this.#equal.delete(oldest as string);
  }
}

async function checksumOf(path: string, start: number, bytes: number): Promise<string> {
  const hash = createHash("sha256");
  const contents = createReadStream(path, { start, end: start + bytes - 1, highWaterMark: READ_BYTES });
  for await (const chunk of contents as AsyncIterable<Buffer>) hash.update(chunk);
  return hash.digest("hex");
}
