/**
 * The assignments of all partitions that this node knows. An assignment is on disk before the node uses it or confirms
 * it to another member, so that a restart does not forget it (I57).
 */
import { assert } from "../../../base/assert.js";
import type { Primitives } from "../../../base/primitives.js";
import { scratchFor } from "../../../base/scratch.js";
import type { MetaWrite, Storage } from "../../../ports/storage.js";
import { assignmentProblem, isTooFarAhead } from "../../../ring/assignment-check.js";
import { decodeAssignments, writeAssignments } from "../../../ring/assignment-codec.js";
import {
  compareAssignments,
  UNKNOWN_ASSIGNMENT,
  type Assignment,
  type PartitionAssignment,
} from "../../../ring/assignment.js";
import { blockOf, encodeBlock, knownIn, loadBlocks, PARTITIONS_A_BLOCK } from "./assignment-blocks.js";
import { Proposals } from "./proposals.js";

export interface AssignmentTableOptions {
  readonly primitives: Primitives;
  readonly storage: Storage;
  readonly partitions: number;
}

export class AssignmentTable {
  readonly proposals: Proposals;
  readonly #options: AssignmentTableOptions;
  /** The assignments that are on disk and in use. */
  readonly #inForce: Assignment[];
  /** The newest assignment of each partition, including those that are still being written to disk. */
  readonly #written: Assignment[];
  readonly #digests: bigint[];
  /** Called with the partitions for which a newer assignment is now in use. */
  onChange: (partitions: readonly number[]) => void = () => {};

  constructor(
    options: AssignmentTableOptions,
    known: Iterable<PartitionAssignment>,
    proposed: readonly PartitionAssignment[] = [],
  ) {
    this.#options = options;
    this.proposals = new Proposals(
      options,
      proposed.filter((each) => assignmentProblem(each, options.partitions) === undefined),
    );
    this.#inForce = Array.from({ length: options.partitions }, () => UNKNOWN_ASSIGNMENT);
    for (const each of known)
      if (assignmentProblem(each, options.partitions) === undefined) this.#inForce[each.partition] = each.assignment;
    this.#written = [...this.#inForce];
    this.#digests = Array.from({ length: Math.ceil(options.partitions / PARTITIONS_A_BLOCK) }, () => 0n);
    this.#inForce.forEach((record, partition) => this.#toggle(partition, record));
  }

  /**
   * Reads the partitions' assignments from disk, where they are stored in blocks of neighbouring partitions. A damaged
   * block is dropped, because the other members will send its assignments again.
   */
  static load(options: AssignmentTableOptions, done: (table: AssignmentTable, damaged: number) => void): void {
    loadBlocks(options, "owners/", (known, damaged) =>
      loadBlocks(options, "proposed/", (proposed, more) =>
        done(new AssignmentTable(options, known, proposed), damaged + more),
      ),
    );
  }

  /** Returns the metadata writes for a new node's first assignments, which it stores in one batch with its identity. */
  static firstMeta(primitives: Primitives, placed: readonly PartitionAssignment[]): MetaWrite[] {
    const blocks = new Map<number, PartitionAssignment[]>();
    for (const each of placed) {
      const block = blockOf(each.partition);
      blocks.getOrInsert(block, []).push(each);
    }
    return [...blocks].map(([block, records]) => encodeBlock(primitives, "owners/", block, records));
  }

  get partitions(): number {
    return this.#options.partitions;
  }

  record(partition: number): Assignment {
    return this.#inForce[partition] ?? UNKNOWN_ASSIGNMENT;
  }

  /** All known assignments, ordered by partition. */
  all(): PartitionAssignment[] {
    return this.#digests.flatMap((_, block) => knownIn(this.#inForce, block));
  }

  /** A digest of all assignments that are in effect. Members that know the same assignments have the same digest. */
  get digest(): bigint {
    return this.#digests.reduce((sum, digest) => sum ^ digest, 0n);
  }

  blockDigests(): readonly bigint[] {
    return this.#digests;
  }

  /**
   * Compares another member's `digests`, one for each block of partitions, with this node's. Returns this node's
   * assignments in the blocks that differ.
   */
  differing(digests: readonly bigint[]): PartitionAssignment[] {
    return this.#digests.flatMap((digest, block) => (digest === digests[block] ? [] : knownIn(this.#inForce, block)));
  }

  /**
   * Returns what is wrong with the encoded assignments that another member has sent, or undefined if they are
   * acceptable.
   * @throws MalformedError if `records` cannot be decoded.
   */
  problemOf(records: Uint8Array): string | undefined {
    for (const each of decodeAssignments(this.#options.primitives.text, records)) {
      const problem = assignmentProblem(each, this.partitions);
      if (problem !== undefined) return problem;
      const { epoch } = this.record(each.partition);
      if (isTooFarAhead(each.assignment, this.record(each.partition)))
        return `epoch ${each.assignment.epoch} of partition ${each.partition}, which is at ${epoch}`;
    }
    return undefined;
  }

  /**
   * Stores the assignments that are newer than the known ones. Calls `done` when they are on disk and in use, or with
   * false if the disk refused them.
   */
  take(placed: readonly PartitionAssignment[], done: (kept: boolean) => void): void {
    const blocks = new Set<number>();
    for (const { partition, assignment } of placed) {
      const problem = assignmentProblem({ partition, assignment }, this.partitions);
      assert(problem === undefined, `an assignment that other members take: ${problem}`);
      if (compareAssignments(assignment, this.record(partition)) > 0) blocks.add(blockOf(partition));
      if (compareAssignments(assignment, this.#written[partition] as Assignment) > 0)
        this.#written[partition] = assignment;
    }
    if (blocks.size === 0) return done(true);
    const written = [...blocks].map((block) => ({ block, records: knownIn(this.#written, block) }));
    const meta = written.map(({ block, records }) => encodeBlock(this.#options.primitives, "owners/", block, records));
    this.#options.storage.apply({ meta }, (error) => {
      if (error === undefined) this.#enforce(written.flatMap(({ records }) => records));
      done(error === undefined);
    });
  }

  #enforce(placed: readonly PartitionAssignment[]): void {
    const changed: number[] = [];
    for (const { partition, assignment } of placed) {
      const before = this.record(partition);
      if (compareAssignments(assignment, before) <= 0) continue;
      const written = this.#written[partition] as Assignment;
      assert(compareAssignments(assignment, written) <= 0, "an assignment is on disk before it is in force");
      this.#toggle(partition, before);
      this.#toggle(partition, assignment);
      this.#inForce[partition] = assignment;
      changed.push(partition);
    }
    if (changed.length > 0) this.onChange(changed);
  }

  /**
   * Partitions are grouped into *blocks* of neighbours, and each block has a digest: the XOR of the hashes of its
   * partitions' assignments. Members compare these digests to find the assignments on which they differ. This method
   * adds an assignment to its block's digest, or removes it, which is the same XOR.
   */
  #toggle(partition: number, record: Assignment): void {
    if (record.epoch === 0) return;
    const writer = scratchFor(this.#options.primitives.text);
    writeAssignments(writer, [{ partition, assignment: record }]);
    const block = blockOf(partition);
    this.#digests[block] = (this.#digests[block] ?? 0n) ^ this.#options.primitives.hash64(writer.view());
  }
}
