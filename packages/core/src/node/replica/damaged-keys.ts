/**
 * The keys whose records were found damaged, so that each damage is reported once. A scan reports at its end, and by
 * then a record that it could not read may have been written anew. So a key is remembered beyond its repair.
 */

/** If there are more keys than this, some are reported twice. */
const KEYS_MAX = 65_536;
const NOT_YET = Number.POSITIVE_INFINITY;

export class DamagedKeys {
  /** By hash: the value of `now` after the damaged record was written anew. */
  readonly #writtenAt = new Map<bigint, number>();
  /** Counts the damaged records that were written anew. It orders those writes and the starts of scans. */
  now = 0;

  /**
   * Notes a damaged record, which a read or scan has met that began at `began`. `known`: it was reported, and is still
   * damaged. `over`: it was reported, and has been written since.
   */
  found(hash: bigint, began: number): "new" | "known" | "over" {
    const writtenAt = this.#writtenAt.get(hash) ?? 0;
    if (writtenAt > began) return writtenAt === NOT_YET ? "known" : "over";
    if (this.#writtenAt.size >= KEYS_MAX) this.#writtenAt.clear();
    this.#writtenAt.set(hash, NOT_YET);
    return "new";
  }

  /** The key's record is being written or removed. */
  written(hash: bigint): void {
    if (this.#writtenAt.size > 0 && this.#writtenAt.get(hash) === NOT_YET) this.#writtenAt.set(hash, ++this.now);
  }
}
