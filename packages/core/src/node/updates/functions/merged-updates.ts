/**
 * Counts, for a metric, the updates of documents that were merged with a concurrent write (I915). Normally an update
 * that has missed a write is refused, and its client runs it again on the newer value. There are two exceptions:
 *
 * - A retry is applied even so, because its first attempt may have taken effect. The coordinator sees the missed write
 *   in the key's state, and counts the update at once.
 * - Two members accept updates of a key at the same time, without knowing of each other. That shows only when their
 *   states are merged later. So each member remembers those of its updates that may have gone unseen, because some
 *   owner has missed them, and checks them at such a merge.
 */
import type { KeyId } from "../../../base/key-id.js";
import type { Dot } from "../../../versions/actor.js";
import type { KeyState } from "../../../versions/key-state.js";

/**
 * This node remembers the dots of its updates that some owner has missed, to count those that later turn out to be
 * concurrent with another write. At most this many are kept, which takes about a megabyte. Beyond that, the oldest keys
 * are forgotten.
 */
const DOTS_MAX = 10_000;

export class MergedUpdates {
  count = 0;
  /**
   * The dots of this node's updates of documents that some owner has missed, by the key's hash. Another member may have
   * written the key concurrently with them, which the metric of merged updates then counts.
   */
  readonly #doubted = new Map<bigint, Dot[]>();
  #size = 0;

  /**
   * A metric counts the updates of documents that were merged with a concurrent write. This method remembers the dots
   * of updates that this node has written, but that not all owners have seen, because another member may have written
   * the key without knowing of them. If this node later gets that member's version, {@link met} adds them to the
   * metric.
   */
  doubt({ hash }: KeyId, dots: readonly Dot[]): void {
    if (dots.length === 0) return;
    const known = this.#doubted.get(hash) ?? [];
    known.push(...dots);
    this.#doubted.set(hash, known);
    this.#size += dots.length;
    for (const [oldest, its] of this.#doubted) {
      if (this.#size <= DOTS_MAX) return;
      this.#size -= its.splice(0, this.#size - DOTS_MAX).length;
      if (its.length === 0) this.#doubted.delete(oldest);
    }
  }

  /**
   * Called when this node has merged its state of a key with another state. It checks this node's updates of the key
   * that some owner had missed. Each that turns out to be concurrent with another member's version counts in the metric
   * of merged updates.
   */
  met({ hash }: KeyId, { siblings }: KeyState): void {
    const dots = this.#size === 0 ? undefined : this.#doubted.get(hash);
    const instance = dots?.[0]?.actor.instance;
    const others = dots && siblings.filter(({ dot }) => dot.actor.instance !== instance);
    if (dots === undefined || !others?.length) return;
    this.count += dots.filter((dot) => others.some(({ clock }) => !clock.covers(dot))).length;
    this.#doubted.delete(hash);
    this.#size -= dots.length;
  }
}
