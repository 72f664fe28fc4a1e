/**
 * Known gap: a fallback that becomes an owner takes the place of another disk that has the write. Until its hint is
 * delivered, the write is on one disk fewer. This finds the writes that such a member may have taken along with its disk.
 */
import type { Operation } from "../history.js";
import type { WorldEvent } from "../world/world.js";
import type { Bench } from "./checker.js";

export class PromotedFallbacks {
  readonly exposed = new Set<Operation>();
  /** For each write that a fallback has completed, its owners at the first fault after it. */
  readonly #owners = new Map<Operation, readonly string[]>();

  constructor(private readonly bench: Bench) {}

  event(event: WorldEvent): void {
    if (event.kind !== "fault") return;
    const { history, lens } = this.bench;
    for (const write of history.operations) {
      if (write.kind !== "put" || write.outcome !== "done" || write.fallbacks === 0 || write.needed > 2) continue;
      const before = this.#owners.get(write);
      if (before === undefined) this.#owners.set(write, lens.owners(write.bucket, write.key));
      const wasNoOwner = before !== undefined && before.length > 0 && !before.includes(event.node);
      if (event.fault === "wipe" && wasNoOwner && lens.owners(write.bucket, write.key).includes(event.node))
        this.exposed.add(write);
    }
  }
}
