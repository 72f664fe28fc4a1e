/**
 * Remembers which disks were wiped and which records damaged, and when. A write that needed only one disk may be lost with it; all others must
 * survive every loss that the atlas allows.
 */
import type { Excuse } from "../excuses.js";
import { nameOf, type Operation } from "../history.js";
import type { WorldEvent } from "../world/world.js";

interface Loss {
  readonly node: string;
  /** `bucket/key`, or empty if the whole disk was lost. */
  readonly record: string;
  readonly atMs: number;
}

export class Losses {
  readonly #losses: Loss[] = [];

  event(event: WorldEvent, nowMs: number): void {
    if (event.kind !== "fault") return;
    const { node, about } = event;
    if (event.fault === "wipe") this.#losses.push({ node, record: "", atMs: nowMs });
    if (event.fault === "damage") this.#losses.push({ node, record: about, atMs: nowMs });
  }

  /** Whether the member has lost the key's record since then. */
  happened(node: string, key: string, sinceMs: number): boolean {
    return this.#losses.some(
      (loss) => loss.node === node && loss.atMs >= sinceMs && (loss.record === "" || loss.record === key),
    );
  }

  /** For a write that is missing. */
  excuse(write: Operation): Excuse {
    if (write.needed > 1) return false;
    const name = nameOf(write);
    const isLost = this.#losses.some(({ atMs, record }) => atMs >= write.startMs && (record === "" || record === name));
    return isLost && "only-copy-lost";
  }
}
