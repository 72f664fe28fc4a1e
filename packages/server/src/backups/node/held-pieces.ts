/**
 * Finds out how much of a file the backup destination already has (I960). A matching name and length prove nothing: a
 * crash may have truncated the file, and the data directory may have been replaced. So the member compares the checksum
 * of each stored piece with that of its own bytes.
 */
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import type { HeldPiece } from "./snapshot-port.js";
import { READ_BYTES, type BackupFile } from "./backup-stream.js";

/**
 * For an incremental backup, a node hashes each byte range (piece) of its log that the destination has, to check that
 * the bytes are the same. It remembers this many matches, so that the next backup need not hash them again. A growing
 * segment has at most 100 pieces in one destination, so that is enough for dozens of destinations.
 */
const REMEMBERED_MAX = 4_096;

export class HeldPieces {
  /**
   * An LRU cache of the byte ranges (pieces) in backup destinations whose checksums were found to match this node's log
   * segments, so that the node need not hash them for every backup.
   */
  readonly #equal = new Set<string>();

  /**
   * How many bytes at the start of `file` the backup destination already has, so that the backup can leave them out:
   * the total size of its `pieces` of that file, up to the first whose checksum does not match. `truncations` is how
   * often the log has truncated a file so far. Matches are cached under that number, because the written bytes of a
   * segment can change only after a truncation.
   */
  async bytesOf(file: BackupFile, pieces: readonly HeldPiece[], truncations: number): Promise<number> {
    let offset = 0;
    for (const { bytes, sha256 } of pieces.filter(({ name }) => name === file.name)) {
      if (offset + bytes > file.bytes) break;
      const key = `${truncations} ${file.name} ${offset} ${bytes} ${sha256}`;
      if (!this.#equal.delete(key) && (await checksumOf(file.path, offset, bytes)) !== sha256) break;
      // A match is cached only for a segment of the log, because segments are append-only. The other files can be
      // replaced at any time.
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
