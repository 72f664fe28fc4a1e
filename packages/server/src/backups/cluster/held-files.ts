/**
 * What an incremental backup need not download again: the stored byte ranges (pieces) of each member's newest backup
 * that the destination still has. Only a backup of the same cluster, with the same encryption keys, can be reused.
 */
import type { Held } from "../node/snapshot-port.js";
import { BrokenBackupError, type StreamedFile } from "../node/read-backup.js";
import type { Piece, StoredFile } from "./catalog.js";
import { piecesToKeep } from "./pieces.js";
import type { Cataloged, Place } from "./place.js";

/**
 * The request for a member's snapshot lists the ids of the files that the destination already has, so that the member
 * leaves them out. It lists at most this many, because the member limits the size of that request.
 */
const HAVE_MAX = 50_000;

/**
 * What the backup destination already has of one member's files, so that an incremental backup need not download it
 * again. For each file, these are the stored byte ranges (pieces) from its start on. A file keeps its `id` here only if
 * all its pieces are there, because a member that is sent the id leaves out the whole file.
 */
export class HeldFiles {
  static readonly none = new HeldFiles("", []);
  readonly #files: ReadonlyMap<string, StoredFile>;

  /**
   * `from` is the name of the earlier backup whose catalog lists `files`. A new backup reuses these files only if that
   * earlier one has not been pruned meanwhile.
   */
  private constructor(
    readonly from: string,
    files: readonly StoredFile[],
  ) {
    this.#files = new Map(files.map((file) => [file.name, file]));
  }

  /**
   * Collects the stored byte ranges (pieces) that a new backup can reuse, from the newest of `backups` that includes
   * the member. A file's pieces are taken from its start, and end before the first that cannot be restored; a message
   * about that one is added to `faults`. `piecesToKeep` may end them earlier, so that the file does not become too
   * fragmented.
   */
  static async of(place: Place, backups: readonly Cataloged[], member: string, faults: string[]): Promise<HeldFiles> {
    const newest = backups.findLast(({ backup }) => backup.members.some(({ name }) => name === member));
    if (newest === undefined) return HeldFiles.none;
    const files = newest.backup.members.find(({ name }) => name === member)?.files ?? [];
    const kept = piecesToKeep(files);
    const held: StoredFile[] = [];
    for (const file of files) {
      const pieces: Piece[] = [];
      for (const piece of file.pieces.slice(0, kept.get(file))) {
        // The oldest catalog format has no checksum with which to verify an encrypted file in the destination, so that
        // file is not reused, and the member sends it again.
        if (newest.backup.recipients.length > 0 && piece.encrypted === undefined) break;
        const fault = await place.faultOf(piece, newest.backup);
        if (fault !== undefined) {
          faults.push(fault);
          break;
        }
        pieces.push({ ...piece, stamp: place.files.get(piece.stored)?.stamp });
      }
      held.push(withPieces(file, pieces));
    }
    return new HeldFiles(newest.name, held);
  }

  get pieces(): readonly Piece[] {
    return [...this.#files.values()].flatMap(({ pieces }) => pieces);
  }

  /**
   * Returns a copy in which each file ends before its first piece that `isUsable` rejects. The later pieces are dropped
   * too, because a member can leave out only a file's start.
   */
  while(isUsable: (piece: Piece) => boolean): HeldFiles {
    const files = [...this.#files.values()].map((file) => {
      const end = file.pieces.findIndex((piece) => !isUsable(piece));
      return end < 0 ? file : withPieces(file, file.pieces.slice(0, end));
    });
    return new HeldFiles(this.from, files);
  }

  /**
   * What the request for a snapshot tells the member to leave out: the ids of the closed files that the destination has
   * whole, and the sizes and checksums of the stored pieces of the files without an id. Closed files beyond
   * {@link HAVE_MAX} are not mentioned, so the member sends them again.
   */
  get told(): Held {
    const files = [...this.#files.values()];
    return {
      have: files.flatMap(({ id }) => id ?? []).slice(-HAVE_MAX),
      pieces: files.flatMap(({ name, id, pieces }) =>
        id === undefined ? pieces.map(({ bytes, sha256 }) => ({ name, bytes, sha256 })) : [],
      ),
    };
  }

  /**
   * The stored byte ranges (pieces) of earlier backups that hold the bytes which the member has left out at the start
   * of a file. The new backup's catalog lists them in place of those bytes.
   * @throws BrokenBackupError if the member has left out something other than what the destination has
   */
  leftOutOf({ name, id, isHeld, heldBytes }: StreamedFile): Piece[] {
    const file = this.#files.get(name);
    const pieces: Piece[] = [];
    let bytes = 0;
    for (const piece of file?.pieces ?? []) {
      if (bytes >= heldBytes) break;
      pieces.push(piece);
      bytes += piece.bytes;
    }
    if (bytes === heldBytes && (!isHeld || file?.id === id)) return pieces;
    throw new BrokenBackupError(`${name} was left out, and no earlier backup has it`);
  }
}

function withPieces(file: StoredFile, pieces: Piece[]): StoredFile {
  const bytes = pieces.reduce((sum, piece) => sum + piece.bytes, 0);
  return { name: file.name, bytes, id: bytes === file.bytes ? file.id : undefined, pieces };
}
