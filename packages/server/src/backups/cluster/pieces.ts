/**
 * Bounds the number of pieces, the separately stored byte ranges of files, in a backup (I961). Each incremental backup
 * stores the new bytes of a file that has grown as one more piece, and each piece costs a request in a restore, and an
 * entry in each catalog and listing. So from time to time a backup does not reuse some pieces: the member sends their
 * bytes again, and they are stored as a single piece.
 */

/**
 * The most separately stored byte ranges (pieces) that a growing file may consist of in a backup. Each incremental
 * backup that finds the file longer adds one, and each costs a request in a restore. At this number, the next backup
 * uploads some or all of them again, as a single piece.
 */
export const PIECES_MAX = 100;
/**
 * Limits how fragmented a backup stores a member's closed files, which never change again, because each piece (stored
 * byte range) costs a request in a restore. Beyond one piece each, the files may together have this many extra pieces,
 * and one more for each {@link SPARE_BYTES} of their total size. Above that, the files with the most pieces are
 * uploaded again, each as a single piece.
 */
export const SPARE_PIECES = 50;
/**
 * For every 16 MiB of a member's closed files, a backup may have one extra piece (stored byte range) beyond
 * {@link SPARE_PIECES}, before it uploads files again to join their pieces. So the large pieces of a member with a high
 * write rate are rarely uploaded twice.
 */
export const SPARE_BYTES = 16 * 1024 * 1024;

interface Pieced {
  readonly bytes: number;
  /**
   * The id of a closed file, which never changes again. Undefined for any other, such as a segment that still grows.
   */
  readonly id?: string | undefined;
  readonly pieces: readonly { readonly bytes: number }[];
}

/**
 * For each file in a member's last backup, how many of its first pieces (stored byte ranges) the next backup may reuse.
 * The rest of the file is uploaded again as one piece, which keeps the number of pieces bounded.
 */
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
 * How many of the first pieces (stored byte ranges) of a growing file the next backup reuses. Below {@link PIECES_MAX}
 * pieces, that is all. At that limit, the later pieces are uploaded again as a single one. Replacing all of them each
 * time would upload the file's start again and again, and replacing only a few would soon reach the limit again. So
 * this picks the position with the lowest ratio of bytes to upload to the fourth power of the pieces saved. With that
 * power, the simulated backups in pieces.test.ts upload at most four times the bytes that were written.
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
