/**
 * Reports how much of its sorted index and secondary indexes this node has built, and whether the node's readiness must
 * wait for that (I574).
 */
import type { OrderProgress } from "../api/ranges.js";
import type { Build, Builds } from "./builds.js";

export class BuildProgress {
  /**
   * Set to the current `builds.base` once all indexes that clients query have been completely built. From then on,
   * newly defined indexes do not make the node unready. If the sorted index is lost, `builds.base` is replaced, and
   * readiness waits again.
   */
  #served: Build | undefined;
  /**
   * The build's progress, from 0 to 1, when the disk was last seen full. The build counts as out of space until it gets
   * further, because the disk may accept small writes and still refuse a step of the build.
   */
  #fullAt: number | undefined;

  constructor(
    readonly builds: Builds,
    readonly storage: { readonly isFull: boolean },
  ) {}

  /**
   * The progress of the least advanced of the `unfinished` builds, or undefined if there are none. If readiness waits
   * for some of them, only those count.
   */
  look(unfinished: readonly Build[]): OrderProgress | undefined {
    const { base } = this.builds;
    const awaited = this.#served === base ? [] : unfinished.filter((build) => this.#isQueried(build));
    if (awaited.length === 0) this.#served = base;
    if (unfinished.length === 0) return (this.#fullAt = undefined);
    const shown = awaited.length > 0 ? awaited : unfinished;
    const share = shown.reduce((least, build) => Math.min(least, build.share), 1);
    if (this.storage.isFull) this.#fullAt = share;
    return { share, isAwaited: awaited.length > 0, isOutOfRoom: this.#fullAt === share };
  }

  #isQueried(build: Build): boolean {
    if (build === this.builds.base) return true;
    const { kept } = this.builds.of(build.counted.split("/")[0] as string);
    return kept.some((index) => index.build === build && index.definition.isHidden !== true);
  }
}
