/** Remembers which members were ever meant to own each partition, in any ring that any member has had. */
import type { Node } from "@kvorum/core";

export class OwnersSoFar {
  readonly #versions = new Set<string>();
  readonly #partitions = new Map<string, Set<number>>();

  learn(ring: Node["ring"] | undefined): void {
    if (ring === undefined || this.#versions.has(ring.version)) return;
    this.#versions.add(ring.version);
    for (let partition = 0; partition < ring.partitions; partition++) {
      for (const name of ring.owners(partition))
        this.#partitions.getOrInsertComputed(name, () => new Set()).add(partition);
    }
  }

  has(name: string, partition: number): boolean {
    return this.#partitions.get(name)?.has(partition) === true;
  }
}
