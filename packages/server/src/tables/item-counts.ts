/** How many items the tables have, as the members counted them a moment ago. Clients poll DescribeTable, so it is kept. */
import type { Clock, NodeApi } from "@kvorum/core";

const FRESH_MS = 2_000;
/** A member that hangs must not delay a description. The count is then estimated from the others. */
const ASK_MS = 250;

export class ItemCounts {
  #counts: ReadonlyMap<string, number> = new Map();
  #asking: Promise<void> = Promise.resolve();
  #askedAtMs = -Infinity;

  constructor(
    readonly node: Pick<NodeApi, "listBuckets">,
    readonly clock: Clock,
  ) {}

  async of(bucket: string): Promise<number> {
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.#askedAtMs >= FRESH_MS) {
      this.#askedAtMs = nowMs;
      this.#asking = new Promise((resolve) =>
        this.node.listBuckets(ASK_MS, (outcome) => {
          if (outcome.ok) this.#counts = new Map(outcome.value.map(({ name, total }) => [name, total]));
          resolve();
        }),
      );
    }
    await this.#asking;
    return this.#counts.get(bucket) ?? 0;
  }
}
