/**
 * The index file of a closed segment (Bitcask's hint file). It has what the in-memory index needs to know about the
 * segment's records, so that a restart need not read the records themselves.
 */
import type { Primitives } from "@kvorum/core";
import { EntryList, LISTED_WORDS, type ListedFact } from "./entry-list.js";

const MAGIC = 0x4b56_4958;
const VERSION = 1;
const FIXED_BYTES = 48;
const CHECK_BYTES = 8;
const FACT_FIXED_BYTES = 16;
const FACT_REMOVED = 0xffff_ffff;
const FACT_DAMAGED = 0xffff_fffe;

export interface IndexFile {
  readonly segment: number;
  /** The segment's fsynced length when it was closed. Any bytes after that are ignored. */
  readonly length: number;
  /** The store's total count of written facts, as of the segment's last record. */
  readonly factsWritten: number;
  readonly lastSequence: number;
  /**
   * `hasGap` says that records of this segment were lost, and that their keys are unknown. `lostFacts` says that facts
   * may be among them.
   */
  readonly hasGap: boolean;
  readonly lostFacts: boolean;
  readonly entries: EntryList;
}

const FLAG_GAP = 1;
const FLAG_LOST_FACTS = 2;

/**
 * Work on a segment's entries pauses after this many, which takes about a millisecond. A segment of small values has
 * hundreds of thousands of entries, and requests would have to wait if all were handled at once.
 */
export const ENTRIES_AT_ONCE = 2_048;

/** Work that can be interrupted: it yields at each pause, and returns its result. */
export type Interruptible<T> = Generator<undefined, T, unknown>;

/**
 * Encodes an index file. Its layout is: magic u32 "KVIX", version u16, flags u16, salt u64, segment u32, entries u32,
 * facts u32, facts written u32, length u64, last sequence u64, then the entries' words, the facts, and a checksum u64
 * over all of that.
 */
export function* encodeIndexFile(primitives: Primitives, salt: bigint, file: IndexFile): Interruptible<Uint8Array> {
  const { entries } = file;
  const facts = entries.facts.map((fact) => encodeFact(primitives, fact));
  const factBytes = facts.reduce((sum, { length }) => sum + length, 0);
  const bytes = new Uint8Array(FIXED_BYTES + entries.length * LISTED_WORDS * 4 + factBytes + CHECK_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, MAGIC);
  view.setUint16(4, VERSION);
  view.setUint16(6, (file.hasGap ? FLAG_GAP : 0) | (file.lostFacts ? FLAG_LOST_FACTS : 0));
  view.setBigUint64(8, salt);
  view.setUint32(16, file.segment);
  view.setUint32(20, entries.length);
  view.setUint32(24, facts.length);
  view.setUint32(28, file.factsWritten);
  view.setBigUint64(32, BigInt(file.length));
  view.setBigUint64(40, BigInt(file.lastSequence));
  const count = entries.length * LISTED_WORDS;
  const { words } = entries;
  for (let from = 0; from < count; from += ENTRIES_AT_ONCE * LISTED_WORDS) {
    if (from > 0) yield;
    encodeWords(view, words, from, Math.min(count, from + ENTRIES_AT_ONCE * LISTED_WORDS));
  }
  let at = FIXED_BYTES + count * 4;
  for (const fact of facts) {
    bytes.set(fact, at);
    at += fact.length;
  }
  view.setBigUint64(at, primitives.hash64(bytes.subarray(0, at)));
  return bytes;
}

function encodeWords(view: DataView, words: Uint32Array, from: number, to: number): void {
  for (let i = from; i < to; i++) view.setUint32(FIXED_BYTES + i * 4, words[i] as number);
}

/** Returns undefined unless the bytes are a complete index file of this segment and store. */
export function decodeIndexFile(
  primitives: Primitives,
  salt: bigint,
  segment: number,
  bytes: Uint8Array,
): IndexFile | undefined {
  const end = bytes.length - CHECK_BYTES;
  if (end < FIXED_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (view.getUint32(0) !== MAGIC || view.getUint16(4) !== VERSION) return undefined;
  if (view.getBigUint64(8) !== salt || view.getUint32(16) !== segment) return undefined;
  if (view.getBigUint64(end) !== primitives.hash64(bytes.subarray(0, end))) return undefined;
  // Check the counts too: a backup crafted by an attacker can have a valid checksum and wrong counts.
  const length = view.getUint32(20);
  if (FIXED_BYTES + length * LISTED_WORDS * 4 > end) return undefined;
  const words = new Uint32Array(length * LISTED_WORDS);
  for (let i = 0; i < words.length; i++) words[i] = view.getUint32(FIXED_BYTES + i * 4);
  const entries = new EntryList(words, length);
  let at = FIXED_BYTES + words.length * 4;
  for (let left = view.getUint32(24); left > 0; left--) {
    const decoded = decodeFact(primitives, bytes.subarray(0, end), view, at);
    if (decoded === undefined) return undefined;
    entries.facts.push(decoded.fact);
    at = decoded.next;
  }
  const flags = view.getUint16(6);
  return {
    segment,
    entries,
    length: Number(view.getBigUint64(32)),
    lastSequence: Number(view.getBigUint64(40)),
    factsWritten: view.getUint32(28),
    hasGap: (flags & FLAG_GAP) !== 0,
    lostFacts: (flags & FLAG_LOST_FACTS) !== 0,
  };
}

/**
 * Encodes a fact for the index file as: name length u32, value length u32, offset u32, size u32, name, value. Offset
 * and size are in units of 16 bytes. The value length is `FACT_REMOVED` or `FACT_DAMAGED` for a fact without a value.
 */
function encodeFact(primitives: Primitives, { name, value, isDamaged, offset, units }: ListedFact): Uint8Array {
  const room = new Uint8Array(FACT_FIXED_BYTES + name.length * 3 + (value?.length ?? 0));
  const nameLength = primitives.text.encodeInto(name, room, FACT_FIXED_BYTES);
  const view = new DataView(room.buffer);
  view.setUint32(0, nameLength);
  view.setUint32(4, value?.length ?? (isDamaged === true ? FACT_DAMAGED : FACT_REMOVED));
  view.setUint32(8, offset);
  view.setUint32(12, units);
  if (value !== undefined) room.set(value, FACT_FIXED_BYTES + nameLength);
  return room.subarray(0, FACT_FIXED_BYTES + nameLength + (value?.length ?? 0));
}

/**
 * Decodes the fact at offset `at`, and returns it with the offset of the next one. Returns undefined if the fact
 * extends beyond `bytes`.
 */
function decodeFact(
  primitives: Primitives,
  bytes: Uint8Array,
  view: DataView,
  at: number,
): { readonly fact: ListedFact; readonly next: number } | undefined {
  const nameAt = at + FACT_FIXED_BYTES;
  if (nameAt > bytes.length) return undefined;
  const valueAt = nameAt + view.getUint32(at);
  const valueLength = view.getUint32(at + 4);
  const hasValue = valueLength < FACT_DAMAGED;
  const next = valueAt + (hasValue ? valueLength : 0);
  if (next > bytes.length) return undefined;
  const fact = {
    name: primitives.text.decode(bytes, nameAt, valueAt),
    value: hasValue ? bytes.slice(valueAt, next) : undefined,
    isDamaged: valueLength === FACT_DAMAGED,
    offset: view.getUint32(at + 8),
    units: view.getUint32(at + 12),
  };
  return { fact, next };
}
