/**
 * Assignments on disk: in blocks of neighbouring partitions, so that a change of the whole ring needs only a few
 * writes.
 */
import { MalformedError, Reader } from "../../../base/bytes.js";
import type { Primitives } from "../../../base/primitives.js";
import { scratchFor } from "../../../base/scratch.js";
import { seal, unseal } from "../../../base/sealed.js";
import type { MetaWrite, Storage } from "../../../ports/storage.js";
import { readAssignments, writeAssignments } from "../../../ring/assignment-codec.js";
import type { Assignment, PartitionAssignment } from "../../../ring/assignment.js";

export const PARTITIONS_A_BLOCK = 64;

/**
 * The prefix of a block's metadata name: `owners/` for the assignments that are in effect, and `proposed/` for those
 * that are proposed to follow them.
 */
type Prefix = "owners/" | "proposed/";

export function blockOf(partition: number): number {
  return Math.floor(partition / PARTITIONS_A_BLOCK);
}

/**
 * Returns the assignments in one block of partitions, without those that this node does not know yet. `records` has the
 * assignments of all partitions, indexed by partition.
 */
export function knownIn(records: readonly Assignment[], block: number): PartitionAssignment[] {
  const first = block * PARTITIONS_A_BLOCK;
  return records
    .slice(first, first + PARTITIONS_A_BLOCK)
    .map((assignment, at) => ({ partition: first + at, assignment }))
    .filter(({ assignment }) => assignment.epoch > 0);
}

export function encodeBlock(
  primitives: Primitives,
  prefix: Prefix,
  block: number,
  records: readonly PartitionAssignment[],
): MetaWrite {
  const name = prefix + block.toString(16).padStart(4, "0");
  const writer = scratchFor(primitives.text);
  writeAssignments(writer, records);
  return { name, value: seal(primitives, name, writer.view()) };
}

/**
 * Reads the stored blocks of assignments. `done` receives the assignments of all readable blocks, and the number of
 * damaged blocks.
 */
export function loadBlocks(
  { primitives, storage }: { readonly primitives: Primitives; readonly storage: Storage },
  prefix: Prefix,
  done: (known: readonly PartitionAssignment[], damaged: number) => void,
): void {
  const known: PartitionAssignment[] = [];
  let damaged = 0;
  const read = (name: string, value: Uint8Array): void => {
    const records = decodeBlock(primitives, name, value);
    if (records === undefined) damaged++;
    else known.push(...records);
  };
  storage.scanMeta(prefix, read, () => done(known, damaged));
}

function decodeBlock(primitives: Primitives, name: string, value: Uint8Array): PartitionAssignment[] | undefined {
  const bytes = unseal(primitives, name, value);
  if (bytes === undefined) return undefined;
  try {
    return readAssignments(new Reader(primitives.text, bytes));
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}
