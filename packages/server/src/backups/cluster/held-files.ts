/** What a backup need not fetch again: the pieces of each member's newest backup that are still in the place. */
import type { Held } from "../node/snapshot-port.js";
import { BrokenBackupError, type StreamedFile } from "../node/read-backup.js";
import type { Piece, StoredFile } from "./catalog.js";
import { piecesToKeep } from "./pieces.js";
import type { Cataloged, Place } from "./place.js";

/** How many files a member is told that we have. A request with more would be too large for it. */
const HAVE_MAX = 50_000;

/** The first pieces of each file of a member. A file has its id only as long as it has all its pieces. */
export class HeldFiles {
  static readonly none = new HeldFiles("", []);
  readonly #files: ReadonlyMap<string, StoredFile>;

  /** `from`: the backup whose catalog names the pieces. */
  private constructor(
    readonly from: string,
    files: readonly StoredFile[],
  ) {
    this.#files = new Map(files.map((file) => [file.name, file]));
  }

  /** Looks in the newest of `backups` that has the member, and adds to `faults` why a piece can't be used. */
  static async of(place: Place, backups: readonly Cataloged[], member: string, faults: string[]): Promise<HeldFiles> {
    const newest = backups.findLast(({ backup }) => backup.members.some(({ name }) => name === member));
    if (newest === undefined) return HeldFiles.none;
    const files = newest.backup.members.find(({ name }) => name === member)?.files ?? [];
    const kept = piecesToKeep(files);
    const held: StoredFile[] = [];
    for (const file of files) {
      const pieces: Piece[] = [];
      for (const piece of file.pieces.slice(0, kept.get(file))) {
        // An encrypted file of format 1 can't be checked, so it is sent once more.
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

  /** Each file up to its first piece that is not usable. */
  while(isUsable: (piece: Piece) => boolean): HeldFiles {
    const files = [...this.#files.values()].map((file) => {
      const end = file.pieces.findIndex((piece) => !isUsable(piece));
      return end < 0 ? file : withPieces(file, file.pieces.slice(0, end));
    });
    return new HeldFiles(this.from, files);
  }

  /** What the member is told. */
  get told(): Held {
    const files = [...this.#files.values()];
    return {
      have: files.flatMap(({ id }) => id ?? []).slice(-HAVE_MAX),
      pieces: files.flatMap(({ name, id, pieces }) =>
        id === undefined ? pieces.map(({ bytes, sha256 }) => ({ name, bytes, sha256 })) : [],
      ),
    };
  }

  /** The pieces that the member has left out of a file. @throws BrokenBackupError if we do not have them */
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
