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
 * How many verified pieces are cached. That is enough for the open segments in backups to some dozens of destinations.
 */
const REMEMBERED_MAX = 4_096;

export class HeldPieces {
  /**
   * An LRU cache of the pieces that were found equal to this node's segments, so that the node need not hash them for
   * every backup.
   */
  readonly #equal = new Set<string>();

  /**
   * How many bytes at the start of `file` are equal to the pieces that the destination has. `truncations` is how often
   * the log has truncated a file so far. It is part of the cache's key, because only between two truncations are a
   * segment's bytes sure not to change.
   */
  async bytesOf(file: BackupFile, pieces: readonly HeldPiece[], truncations: number): Promise<number> {
    let offset = 0;
    for (const { bytes, sha256 } of pieces.filter(({ name }) => name === file.name)) {
      if (offset + bytes > file.bytes) break;
      const key = `${truncations} ${file.name} ${offset} ${bytes} ${sha256}`;
      if (!this.#equal.delete(key) && (await checksumOf(file.path, offset, bytes)) !== sha256) break;
      // Only segments are cached, because they are append-only. The other files can be replaced at any time.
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
