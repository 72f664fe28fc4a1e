/**
 * The assignments that were proposed to this node as a partition's next ones (I310). Requests never use them. They
 * matter if the member that drives a change of owners is removed. That member may already have put its proposal into
 * effect, and told only nodes that are not owners. Its successor must then find the same proposal, or one epoch would
 * have two assignments.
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
  /**
   * For each partition, the last assignment that was proposed to this node as its next one, including proposals that
   * are still being written to disk.
   */
  readonly #last: Assignment[];

  constructor(options: ProposalsOptions, known: Iterable<PartitionAssignment>) {
    this.#options = options;
    this.#last = Array.from({ length: options.partitions }, () => UNKNOWN_ASSIGNMENT);
    for (const { partition, assignment } of known) this.#last[partition] = assignment;
  }

  /**
   * Returns the assignment that was proposed to this node as the successor of the partition's assignment with this
   * epoch. Undefined if there is no such proposal.
   */
  after(partition: number, epoch: number): Assignment | undefined {
    const last = this.#last[partition];
    return last?.epoch === epoch + 1 ? last : undefined;
  }

  /**
   * Stores proposals in place of earlier ones. Calls `done` when they are on disk, or with false if the disk has
   * refused them.
   */
  keep(proposed: readonly PartitionAssignment[], done: (kept: boolean) => void): void {
    const { primitives, storage } = this.#options;
    if (proposed.length === 0) return done(true);
    for (const { partition, assignment } of proposed) this.#last[partition] = assignment;
    const blocks = new Set(proposed.map(({ partition }) => blockOf(partition)));
    const meta = [...blocks].map((block) => encodeBlock(primitives, "proposed/", block, knownIn(this.#last, block)));
    storage.apply({ meta }, (error) => done(error === undefined));
  }
}
