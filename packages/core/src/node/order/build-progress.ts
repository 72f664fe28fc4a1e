/** How far this node has built its order, and whether its readiness waits for that (I574). */
import type { OrderProgress } from "../api/ranges.js";
import type { Build, Builds } from "./builds.js";

export class BuildProgress {
  /** The base with which all that clients read was built once. Indexes that are defined later don't hold the node up. */
  #served: Build | undefined;
  /** The share at which the disk was seen full. Small writes may fit where a step of the build does not. */
  #fullAt: number | undefined;

  constructor(
    readonly builds: Builds,
    readonly storage: { readonly isFull: boolean },
  ) {}

  /** Undefined if all is built. */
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
