/**
 * Removes stale entries from secondary indexes (I576). Such entries stay behind when a damaged record is replaced,
 * because its old index keys cannot be read. The audit checks entries that queries have just returned, so it first
 * finds those that waste the most work.
 */
import { idPrefixOf } from "../../base/key-id.js";
import { sleep, type Task } from "../../base/task.js";
import { nameAt } from "../../ordering/index-positions.js";
import { concat } from "../../ordering/span.js";
import type { EntryCheck } from "../expiry/entry-check.js";
import type { Environment } from "../environment.js";
import type { Jobs } from "../jobs.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Build } from "../order/builds.js";

export interface EntryAuditParts {
  readonly environment: Environment;
  readonly jobs: Jobs;
  readonly placements: Placements;
  readonly entryCheck: Pick<EntryCheck, "removeIfStale">;
}

/**
 * An *audit* compares the secondary index entries that a query has just returned with their records, and removes the
 * stale ones. `least` is the pause between two audits, and before the first one after the node's start. `eachEntry` is
 * the pause before each entry, which limits audits to 50 record reads a second.
 */
const PAUSE_MS = { least: 1_000, eachEntry: 20 };

export class EntryAudit {
  #dueAtMs: number;

  constructor(readonly parts: EntryAuditParts) {
    this.#dueAtMs = parts.environment.clock.monotonicMs() + PAUSE_MS.least;
  }

  offer(bucket: string, { head }: Build, positions: readonly Uint8Array[]): void {
    const { environment, jobs } = this.parts;
    if (positions.length > 0 && environment.clock.monotonicMs() >= this.#dueAtMs)
      jobs.add("index audit", this.#audit(bucket, head, positions));
  }

  *#audit(bucket: string, head: Uint8Array, positions: readonly Uint8Array[]): Task {
    const { environment, placements, entryCheck } = this.parts;
    const { clock, primitives } = environment;
    this.#dueAtMs = Infinity;
    const prefix = idPrefixOf(primitives, bucket, "", "plain");
    for (const position of positions) {
      yield* sleep(clock, PAUSE_MS.eachEntry, "the next entry");
      yield* entryCheck.removeIfStale(placements.keyOf(concat(prefix, nameAt(position))), concat(head, position));
    }
    this.#dueAtMs = clock.monotonicMs() + PAUSE_MS.least;
  }
}
