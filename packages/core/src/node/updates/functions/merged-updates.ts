/**
 * Counts the updates that were merged with another write instead of running again (I915). A retry shows that at once. Two members
 * that took updates at the same time find out when their versions meet, so each remembers those that some owner has missed.
 */
import type { KeyId } from "../../../base/key-id.js";
import type { Dot } from "../../../versions/actor.js";
import type { KeyState } from "../../../versions/key-state.js";

/** About a megabyte. Beyond it, the keys that were remembered first are forgotten. */
const DOTS_MAX = 10_000;

export class MergedUpdates {
  count = 0;
  /** By the key's hash. */
  readonly #doubted = new Map<bigint, Dot[]>();
  #size = 0;

  /** Another member may have written the key without knowing of these updates. */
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

  /** This node has joined its state of the key with another. */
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
