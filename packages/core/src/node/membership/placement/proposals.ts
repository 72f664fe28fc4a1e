/**
 * The assignments that authors have proposed to this node as the next ones (I310). Requests never use them. They are
 * kept for the successor of an author that is removed: the author may have put one in force, and told only outsiders.
 */
import type { Primitives } from "../../../base/primitives.js";
import type { Storage } from "../../../ports/storage.js";
import { UNKNOWN_ASSIGNMENT, type Assignment, type PartitionAssignment } from "../../../ring/assignment.js";
import { blockOf, encodeBlock, knownIn } from "./assignment-blocks.js";

export interface ProposalsOptions {
  readonly primitives: Primitives;
  readonly storage: Storage;
  readonly partitions: number;
}

export class Proposals {
  readonly #options: ProposalsOptions;
  /** The last proposal for each partition, also if it is still being written. */
  readonly #last: Assignment[];

  constructor(options: ProposalsOptions, known: Iterable<PartitionAssignment>) {
    this.#options = options;
    this.#last = Array.from({ length: options.partitions }, () => UNKNOWN_ASSIGNMENT);
    for (const { partition, assignment } of known) this.#last[partition] = assignment;
  }

  /** What was proposed to follow the assignment with this epoch. */
  after(partition: number, epoch: number): Assignment | undefined {
    const last = this.#last[partition];
    return last?.epoch === epoch + 1 ? last : undefined;
  }

  /** Stores proposals in place of earlier ones. Calls `done` when they are on disk, or with false if it refused them. */
  keep(proposed: readonly PartitionAssignment[], done: (kept: boolean) => void): void {
    const { primitives, storage } = this.#options;
    if (proposed.length === 0) return done(true);
    for (const { partition, assignment } of proposed) this.#last[partition] = assignment;
    const blocks = new Set(proposed.map(({ partition }) => blockOf(partition)));
    const meta = [...blocks].map((block) => encodeBlock(primitives, "proposed/", block, knownIn(this.#last, block)));
    storage.apply({ meta }, (error) => done(error === undefined));
  }
}
