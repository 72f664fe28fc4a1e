/**
 * Bounds the number of pieces in a backup (I961). Each incremental backup stores the new bytes of a file that has grown
 * as one more piece, and each piece costs a request in a restore, and an entry in each catalog and listing. So from
 * time to time a backup does not reuse some pieces: the member sends their bytes again, and they are stored as a single
 * piece.
 */

/** The most pieces that one file may consist of. */
export const PIECES_MAX = 100;
/**
 * A closed file is one that never changes again. Beyond one piece each, a member's closed files may together have this
 * many extra pieces, and one more for each {@link SPARE_BYTES} of their size.
 */
export const SPARE_PIECES = 50;
/**
 * Larger files are allowed more pieces, so that the large pieces of a member with a high write rate are not uploaded
 * twice.
 */
export const SPARE_BYTES = 16 * 1024 * 1024;

interface Pieced {
  readonly bytes: number;
  /** Set only for a closed file, which never changes again. */
  readonly id?: string | undefined;
  readonly pieces: readonly { readonly bytes: number }[];
}

/** For each file in a member's last backup, how many of its first pieces the next backup may reuse. */
export function piecesToKeep(files: readonly Pieced[]): ReadonlyMap<Pieced, number> {
  const kept = new Map(files.map((file) => [file, file.id === undefined ? ofOpenFile(file) : file.pieces.length]));
  const closed = files.filter(({ id }) => id !== undefined);
  const spare = SPARE_PIECES + closed.reduce((sum, { bytes }) => sum + bytes, 0) / SPARE_BYTES;
  let extra = closed.reduce((sum, { pieces }) => sum + pieces.length - 1, 0);
  for (const file of closed.toSorted((a, b) => b.pieces.length - a.pieces.length)) {
    if (extra <= spare) break;
    kept.set(file, 0);
    extra -= file.pieces.length - 1;
  }
  return kept;
}

/**
 * How many pieces to keep of a file that is still growing. At {@link PIECES_MAX}, the later pieces are replaced by a
 * single one. Replacing all of them each time would upload the file's start again and again, and replacing only a few
 * would soon reach the limit again. So this picks the position with the lowest ratio of bytes to upload to the fourth
 * power of the pieces saved. In simulations of steady and of bursty writers, that power uploaded each byte about three
 * times at most.
 */
function ofOpenFile({ bytes, pieces }: Pieced): number {
  if (pieces.length < PIECES_MAX) return pieces.length;
  let rest = bytes;
  const costs = pieces.map((piece, at) => {
    const cost = rest / (pieces.length - 1 - at) ** 4;
    rest -= piece.bytes;
    return cost;
  });
  return costs.indexOf(Math.min(...costs));
}
