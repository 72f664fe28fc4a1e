/**
 * Remembers the keys whose records were found damaged, so that each damage is reported once.
 *
 * A key is remembered even after its repair, because a scan reports the damage that it has seen only when it ends. By
 * then a read may have reported the same damage, and the record may have been rewritten. The scan's report would
 * otherwise look like new damage.
 */

/** The most damaged keys that are remembered. Beyond that all are forgotten, so some may be reported twice. */
const KEYS_MAX = 65_536;
const NOT_YET = Number.POSITIVE_INFINITY;

export class DamagedKeys {
  /**
   * The keys whose records were found damaged, by hash. The value is `NOT_YET` while the record is still damaged. Once
   * it is rewritten, the value is that repair's sequence number, from the counter `now`.
   */
  readonly #writtenAt = new Map<bigint, number>();
  /**
   * A logical clock that advances whenever a damaged record is rewritten. A scan notes its value at the start, so that
   * `found` can tell whether a record was rewritten during the scan.
   */
  now = 0;

  /**
   * Registers that a read or a scan has found a key's record damaged. This class numbers the repairs of damaged
   * records, and `began` is the latest such number (the field `now`) at the time when that read or scan started.
   * Returns:
   *
   * - `known` if the damage was reported before, and the record has not been repaired.
   * - `over` if the record's repair has a number above `began`. The scan has then seen the old damage, which is gone.
   * - `new` otherwise. The damage must be reported.
   */
  found(hash: bigint, began: number): "new" | "known" | "over" {
    const writtenAt = this.#writtenAt.get(hash) ?? 0;
    if (writtenAt > began) return writtenAt === NOT_YET ? "known" : "over";
    if (this.#writtenAt.size >= KEYS_MAX) this.#writtenAt.clear();
    this.#writtenAt.set(hash, NOT_YET);
    return "new";
  }

  /** Called when a key's record is written or removed, which ends any damage of that record. */
  written(hash: bigint): void {
    if (this.#writtenAt.size > 0 && this.#writtenAt.get(hash) === NOT_YET) this.#writtenAt.set(hash, ++this.now);
  }
}
