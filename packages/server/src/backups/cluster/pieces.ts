/**
 * Bounds the number of pieces in a backup (I961). Each backup adds a piece to a file that has grown, and each piece costs
 * a request at a restore, and an entry in each catalog and listing. So from time to time a backup does not count on
 * some pieces: the member sends their bytes again, and they are stored as one piece.
 */

/** The most pieces of one file. */
export const PIECES_MAX = 100;
/** A member's closed files may together have so many pieces beyond one each, and one more for each {@link SPARE_BYTES}. */
export const SPARE_PIECES = 50;
/** So the large pieces of a member that writes fast are not stored twice. */
export const SPARE_BYTES = 16 * 1024 * 1024;

interface Pieced {
  readonly bytes: number;
  /** Set for a closed file. */
  readonly id?: string | undefined;
  readonly pieces: readonly { readonly bytes: number }[];
}

/** For each file of a member's last backup, how many of its first pieces the next backup may count on. */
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
 * Joining all pieces each time would send the file's start again and again, and joining only a few would make the next
 * join follow at once. So the joined piece begins where its bytes are fewest in relation to a power of the pieces that it
 * saves. In simulations of steady and of bursty writers, the fourth power stored each byte about three times at most.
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
