/**
 * Removes entries that their records don't have (I576). They stay behind when a damaged record is replaced, since its
 * index keys can't be read. Checking the entries that queries get finds first those that cost the most.
 */
import { idPrefixOf } from "../../base/key-id.js";
import { repeat } from "../../base/repeat.js";
import { nameAt } from "../../ordering/index-positions.js";
import { concat } from "../../ordering/span.js";
import type { EntryCheck } from "../due/entry-check.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placements.js";
import type { Build } from "../order/builds.js";

export interface EntryAuditParts {
  readonly environment: Environment;
  readonly placements: Placements;
  readonly entryCheck: Pick<EntryCheck, "suspect">;
}

/** So audits read at most 50 records a second, and none at a start. */
const PAUSE_MS = { least: 1_000, eachEntry: 20 };

export class EntryAudit {
  #dueAtMs: number;

  constructor(readonly parts: EntryAuditParts) {
    this.#dueAtMs = parts.environment.clock.monotonicMs() + PAUSE_MS.least;
  }

  offer(bucket: string, { head }: Build, positions: readonly Uint8Array[]): void {
    const { environment, placements, entryCheck } = this.parts;
    const { clock, primitives } = environment;
    if (positions.length === 0 || clock.monotonicMs() < this.#dueAtMs) return;
    this.#dueAtMs = Infinity;
    const prefix = idPrefixOf(primitives, bucket, "", "plain");
    let at = 0;
    repeat((again) => {
      const position = positions[at++];
      if (position === undefined) this.#dueAtMs = clock.monotonicMs() + PAUSE_MS.least;
      else
        clock.after(PAUSE_MS.eachEntry, () =>
          entryCheck.suspect(placements.keyOf(concat(prefix, nameAt(position))), concat(head, position), again),
        );
    });
  }
}
