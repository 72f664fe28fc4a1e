/**
 * The stored form of the notes on copies, which say to which non-owners this node has sent states of each partition
 * (notes.ts). Like the assignments, they are stored in blocks of neighbouring partitions.
 */
import { Reader, Writer } from "../../base/bytes.js";
import type { Primitives } from "../../base/primitives.js";
import { seal, unseal } from "../../base/sealed.js";
import type { MetaWrite, Storage } from "../../ports/storage.js";
import type { StoredNotes } from "../../replication/copy-notes.js";
import { readList, writeList } from "../../wire/codec-parts.js";

const metaPrefix = "notes/";
export const PARTITIONS_A_BLOCK = 256;

/**
 * For each partition, this node's *notes* of the non-owners to which it has sent copies of keys, as they were on disk
 * at its start. If a partition is missing from the map, its notes were lost, and any member may have such copies.
 */
export type FoundNotes = ReadonlyMap<number, StoredNotes>;

/**
 * Encodes this node's *notes* for one block of neighbouring partitions. They say to which non-owners it has sent copies
 * of each partition's keys.
 *
 * `boot` is the number of the node's current start. The next start trusts the notes only if its own number is exactly
 * one higher. A restored data directory skips numbers, and its notes may lack copies that were sent after its backup.
 */
export function encodeNotes(
  primitives: Primitives,
  block: number,
  boot: number,
  notes: readonly StoredNotes[],
): MetaWrite {
  const name = metaPrefix + block.toString(16).padStart(2, "0");
  const writer = new Writer(primitives.text);
  writer.uvarint(boot);
  writeList(writer, notes, ({ epoch, provenFor, names }) => {
    writer.uvarint(epoch);
    writer.uvarint(provenFor);
    writeList(writer, names, (each) => writer.string(each));
  });
  return { name, value: seal(primitives, name, writer.take()) };
}

/**
 * Reads this node's *notes*, which say to which non-owners it has sent copies of each partition's keys. `boot` is the
 * number of the current start.
 *
 * Every start stores all notes again with its own number, so only notes from the start directly before are trusted. A
 * data directory that was restored or reinstated skips start numbers, and its notes may not cover all copies that the
 * node has sent.
 */
export function loadNotes(
  primitives: Primitives,
  storage: Storage,
  boot: number,
  done: (found: FoundNotes) => void,
): void {
  const found = new Map<number, StoredNotes>();
  const read = (name: string, value: Uint8Array): void => {
    const bytes = unseal(primitives, name, value);
    const reader = bytes && new Reader(primitives.text, bytes);
    if (reader?.uvarint() !== boot - 1) return;
    const first = Number.parseInt(name.slice(metaPrefix.length), 16) * PARTITIONS_A_BLOCK;
    const notes = readList(reader, () => ({
      epoch: reader.uvarint(),
      provenFor: reader.uvarint(),
      names: readList(reader, () => reader.string()),
    }));
    for (const [at, each] of notes.entries()) found.set(first + at, each);
  };
  storage.scanMeta(metaPrefix, read, () => done(found));
}
