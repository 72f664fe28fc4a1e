/**
 * The two known gaps in which a write that a fallback has completed is on one disk fewer. A fallback that becomes an owner takes the place of another
 * disk that has the write, until its hint is delivered. And a hint that has outlived its lifetime may go to the very owner that has the write already.
 * This finds the writes that a member may have taken along with its disk then.
 */
import { limits } from "@kvorum/core";
import { nameOf, type Operation } from "../history.js";
import type { WorldEvent } from "../world/world.js";
import type { Bench } from "./checker.js";

type Fault = Extract<WorldEvent, { readonly kind: "fault" }>;

export class FallbackGaps {
  readonly exposed = new Set<Operation>();
  /** For each write that a fallback has completed, its owners at the first fault after it. */
  readonly #owners = new Map<Operation, readonly string[]>();

  constructor(private readonly bench: Bench) {}

  event(event: WorldEvent): void {
    if (event.kind !== "fault") return;
    const { history, lens } = this.bench;
    for (const write of history.operations) {
      if (write.kind !== "put" || write.outcome !== "done" || write.fallbacks === 0 || write.needed > 2) continue;
      if (this.#wipesPromoted(event, write) || this.#losesLastCopy(event, write)) this.exposed.add(write);
      if (!this.#owners.has(write)) this.#owners.set(write, lens.owners(write.bucket, write.key));
    }
  }

  #wipesPromoted({ fault, node }: Fault, write: Operation): boolean {
    const before = this.#owners.get(write);
    const wasNoOwner = before !== undefined && before.length > 0 && !before.includes(node);
    return fault === "wipe" && wasNoOwner && this.bench.lens.owners(write.bucket, write.key).includes(node);
  }

  /** Whether the write's hints may have gone to any owner, and only this member had the write. */
  #losesLastCopy({ fault, node, about }: Fault, write: Operation): boolean {
    const { world, lens } = this.bench;
    if (fault !== "wipe" && (fault !== "damage" || about !== nameOf(write))) return false;
    if (world.nowMs - write.startMs <= (world.shape.hintRedirectAfterMs ?? limits.hintRedirectAfterMs)) return false;
    const holds = (name: string): boolean => lens.versionsOn([name], write).some(({ tag }) => tag === write.tag);
    // Damage is reported when the record can't be read any more.
    return (fault === "damage" || holds(node)) && !world.standing.some((name) => name !== node && holds(name));
  }
}
