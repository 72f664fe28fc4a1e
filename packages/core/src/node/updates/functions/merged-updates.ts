/**
 * Counts, for a metric, the updates of documents that were merged with a concurrent write instead of running again on
 * the newer value (I915). A retried update can see that at once. But if two members accept updates at the same time,
 * they notice only when their versions meet. So each member remembers those of its updates that some owner has missed.
 */
import type { KeyId } from "../../../base/key-id.js";
import type { Dot } from "../../../versions/actor.js";
import type { KeyState } from "../../../versions/key-state.js";

/** How many updates are remembered, which takes about a megabyte. Beyond that, the oldest keys are forgotten. */
const DOTS_MAX = 10_000;

export class MergedUpdates {
  count = 0;
  /** The dots of this node's updates that another member's write may be concurrent with, by the key's hash. */
  readonly #doubted = new Map<bigint, Dot[]>();
  #size = 0;

  /**
   * Remembers updates of this node that not all owners have seen. Another member may have written the key without
   * knowing of them.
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
   * Called when this node has merged its state of the key with another. Counts each remembered update that turns out to
   * be concurrent with another member's version.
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
