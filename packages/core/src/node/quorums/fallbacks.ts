/**
 * Chooses the fallbacks of one request: the next healthy members after the owners, each asked once (Dynamo §4.6, "the first N healthy
 * nodes").
 */
import { limits } from "../../base/limits.js";
import type { FallbackParts } from "./collaborators.js";

export class Fallbacks {
  /**
   * The fallbacks that have not been asked yet. The list is computed only when the first one is needed, because most
   * requests need none.
   */
  #rest: string[] | undefined;

  constructor(
    readonly node: FallbackParts,
    readonly partition: number,
    readonly sloppy: boolean,
  ) {}

  get isAllowed(): boolean {
    return this.sloppy && this.node.settings.hints;
  }

  /**
   * Returns the next fallback to ask, or undefined if none is left or the request allows none. It never returns this node, which takes
   * part itself before it asks others.
   */
  next(): string | undefined {
    if (!this.isAllowed) return undefined;
    this.#rest ??= healthyFallbacks(this.node, this.partition);
    return this.#rest.shift();
  }
}

/**
 * Returns the next healthy members after the owners, without this node and at most `fallbacksMax`. Suspected members
 * come last, but are included: one that is only slow for a moment may be needed to reach a quorum.
 */
export function healthyFallbacks(node: FallbackParts, partition: number): string[] {
  const healthy: string[] = [];
  const suspected: string[] = [];
  for (const name of node.placements.fallbacks(partition)) {
    if (healthy.length >= limits.fallbacksMax) break;
    const status = name === node.self ? "down" : node.membership.status(name);
    if (status === "up") healthy.push(name);
    else if (status === "suspect") suspected.push(name);
  }
  return [...healthy, ...suspected].slice(0, limits.fallbacksMax);
}
