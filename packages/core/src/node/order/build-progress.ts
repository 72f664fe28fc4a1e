/**
 * Reports how much of its sorted index and secondary indexes this node has built, and whether the node's readiness must
 * wait for that (I574).
 */
import type { OrderProgress } from "../api/ranges.js";
import type { Build, Builds } from "./builds.js";

export class BuildProgress {
  /**
   * Undefined until all indexes that clients query have been completely built for the first time. From then on,
   * building a newly defined index does not make the node report that it is not ready.
   *
   * It is then set to `builds.base`, the object that stands for the current sorted index, rather than to a plain flag.
   * If the sorted index is lost, `builds.base` becomes a new object and no longer equals this one. So the node is again
   * not ready until it has rebuilt its indexes.
   */
  #served: Build | undefined;
  /**
   * How far the index build had got, from 0 to 1, when the disk was last seen full. The build is reported as waiting
   * for disk space until it gets further than that, because a nearly full disk may accept small writes and still refuse
   * the build's next batch.
   */
  #fullAt: number | undefined;

  constructor(
    readonly builds: Builds,
    readonly storage: { readonly isFull: boolean },
  ) {}

  /**
   * Returns the progress of the least advanced of the `unfinished` index builds, or undefined if there are none. If
   * some of them keep the node from being ready for requests, only those are considered.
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
