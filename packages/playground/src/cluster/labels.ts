/** Short names for versions and for the counters of their vector clocks, which stay the same for as long as a cluster lives. */
import { formatActor, formatDot, type Dot, type Sibling } from "@kvorum/core";

const PRIMES_MAX = 3;

export class Labels {
  readonly #versions = new Map<string, number>();
  readonly #actors = new Map<string, string>();
  readonly #actorsByNode = new Map<string, number>();

  /**
   * Names the versions that are new. That names every counter too, even of a node whose disk is gone: a clock counts only
   * the version's own write, and writes that some client has read.
   */
  learn(versions: readonly Sibling[]): void {
    for (const { dot, origin } of versions) {
      if (this.#versions.has(formatDot(dot))) continue;
      this.#versions.set(formatDot(dot), this.#versions.size + 1);
      if (this.#actors.has(formatActor(dot.actor))) continue;
      const earlier = this.#actorsByNode.get(origin.node) ?? 0;
      this.#actorsByNode.set(origin.node, earlier + 1);
      const primes = earlier > PRIMES_MAX ? `′(${earlier})` : "′".repeat(earlier);
      this.#actors.set(formatActor(dot.actor), `${origin.node}${primes}`);
    }
  }

  /** `v1`, `v2`, … in the order in which they appeared. */
  of({ dot }: Sibling): string {
    return `v${this.#versions.get(formatDot(dot))}`;
  }

  /** The name of the actor's node. A node's further actors get primes. */
  ofActor(actor: Dot["actor"]): string {
    return this.#actors.get(formatActor(actor)) ?? "?";
  }

  inOrder(versions: readonly Sibling[]): Sibling[] {
    const placeOf = ({ dot }: Sibling): number => this.#versions.get(formatDot(dot)) ?? 0;
    return versions.toSorted((a, b) => placeOf(a) - placeOf(b));
  }
}
