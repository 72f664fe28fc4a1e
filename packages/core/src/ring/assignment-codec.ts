/**
 * The encoding of assignments, on the wire and on disk: a list of member names, then each assignment with indexes into
 * that list.
 */
import { MalformedError, Reader, Writer, type TextCodec } from "../base/bytes.js";
import { limits } from "../base/limits.js";
import type { AssignmentPhase, Assignment, PartitionAssignment } from "./assignment.js";

/**
 * Writes the number of member names, and each name as a string. Then writes the number of assignments, and for each its
 * partition (u16), epoch (uvarint), phase (u8), and `from` and `to`, each as a count followed by indexes into the
 * names.
 */
export function writeAssignments(writer: Writer, assignments: readonly PartitionAssignment[]): void {
  const indexes = new Map<string, number>();
  for (const { assignment } of assignments) {
    addNames(indexes, assignment.from);
    addNames(indexes, assignment.to);
  }
  writer.uvarint(indexes.size);
  for (const name of indexes.keys()) writer.string(name);
  writer.uvarint(assignments.length);
  for (const { partition, assignment } of assignments) {
    writer.u16(partition);
    writer.uvarint(assignment.epoch);
    writer.u8(assignment.phase);
    writeSet(writer, indexes, assignment.from);
    writeSet(writer, indexes, assignment.to);
  }
}

function addNames(indexes: Map<string, number>, names: readonly string[]): void {
  for (const name of names) if (!indexes.has(name)) indexes.set(name, indexes.size);
}

function writeSet(writer: Writer, indexes: ReadonlyMap<string, number>, names: readonly string[]): void {
  writer.uvarint(names.length);
  for (const name of names) writer.uvarint(indexes.get(name) as number);
}

/**
 * Reads a list of partitions' assignments that {@link writeAssignments} has written.
 *
 * @throws MalformedError if the bytes are truncated, a list is too long, a phase is unknown, or an owner is listed
 * twice or missing from the list of names
 */
export function readAssignments(reader: Reader): PartitionAssignment[] {
  const names = Array.from({ length: reader.count(1, limits.listItemsMax) }, () => reader.string());
  const readSet = (): string[] => {
    const set = new Set<string>();
    const count = reader.count(1, limits.listItemsMax);
    for (let i = 0; i < count; i++) {
      const name = names[reader.uvarint()];
      if (name === undefined) throw new MalformedError("an owner's index is beyond the list of names");
      if (set.has(name)) throw new MalformedError(`the owner ${name} twice`);
      set.add(name);
    }
    return [...set];
  };
  return Array.from({ length: reader.count(1, limits.listItemsMax) }, () => {
    const partition = reader.u16();
    const epoch = reader.uvarint();
    const phase = phaseOf(reader.u8());
    const assignment: Assignment = { epoch, phase, from: readSet(), to: readSet() };
    return { partition, assignment };
  });
}

export function encodeAssignments(text: TextCodec, assignments: readonly PartitionAssignment[]): Uint8Array {
  const writer = new Writer(text);
  writeAssignments(writer, assignments);
  return writer.take();
}

/**
 * Decodes a list of partitions' assignments that {@link encodeAssignments} has encoded.
 *
 * @throws MalformedError if `bytes` are not a valid list of assignments, or if further bytes follow it
 */
export function decodeAssignments(text: TextCodec, bytes: Uint8Array): PartitionAssignment[] {
  const reader = new Reader(text, bytes);
  const assignments = readAssignments(reader);
  reader.finish();
  return assignments;
}

export function phaseOf(value: number): AssignmentPhase {
  if (value !== 1 && value !== 2 && value !== 3) throw new MalformedError(`${value} is no phase`);
  return value;
}
