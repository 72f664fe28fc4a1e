/** Types that node.ts and web.ts share. */
import type { Primitives } from "@kvorum/core/client";

export type Hash64 = Primitives["hash64"];

export interface Tracer<Context> {
  readonly isWatched: () => boolean;
  /** Tells the subscribers of the start and the end of `run`. */
  readonly trace: <T>(run: () => Promise<T>, context: Context) => Promise<T>;
}
