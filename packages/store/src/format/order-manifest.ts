/**
 * The manifest of the sorted index. It lists the index's *runs* (immutable sorted files), and says up to which position
 * they contain the changes in the log (design/formats/order.md).
 */
import { noText, Reader, u64At, Writer } from "@kvorum/core";
import type { Hash64 } from "./hash.js";
import type { BlockPlace } from "./run-block.js";

export const ORDER_MANIFEST = "ORDER";
const MAGIC = 0x4b56_4f52;
const VERSION = 1;
const CHECK_BYTES = 8;

/** A position in the log between two batches. `sequence` is the number of the batch before it. */
export interface Watermark {
  readonly segment: number;
  readonly offset: number;
  readonly sequence: number;
}

export interface RunInfo {
  readonly id: number;
  /** The position of the run's root block, which is the last block of its file. */
  readonly root: BlockPlace;
  /** The number of entries in the run, including the removal markers that `removals` counts. */
  readonly entries: number;
  readonly removals: number;
}

export interface OrderManifest {
  readonly watermark: Watermark;
  /** The runs (sorted files) of the index, the newest first. */
  readonly runs: readonly RunInfo[];
}

export function encodeOrderManifest(hash64: Hash64, { watermark, runs }: OrderManifest): Uint8Array {
  const writer = new Writer(noText);
  writer.u32(MAGIC);
  writer.u16(VERSION);
  const ofRuns = runs.flatMap(({ id, root, entries, removals }) => [id, root.offset, root.length, entries, removals]);
  for (const number of [watermark.segment, watermark.offset, watermark.sequence, ...ofRuns]) writer.uvarint(number);
  writer.u64(hash64(writer.view()));
  return writer.take();
}

/**
 * Decodes the manifest of the sorted index. Returns undefined if it is damaged, or belongs to a store with another
 * salt.
 */
export function decodeOrderManifest(hash64: Hash64, bytes: Uint8Array): OrderManifest | undefined {
  const end = bytes.length - CHECK_BYTES;
  if (end <= 0 || u64At(bytes, end) !== hash64(bytes.subarray(0, end))) return undefined;
  const reader = new Reader(noText, bytes.subarray(0, end));
  if (reader.u32() !== MAGIC || reader.u16() !== VERSION) return undefined;
  const next = (): number => reader.uvarint();
  const watermark = { segment: next(), offset: next(), sequence: next() };
  const runs: RunInfo[] = [];
  while (reader.remaining > 0)
    runs.push({ id: next(), root: { offset: next(), length: next() }, entries: next(), removals: next() });
  return { watermark, runs };
}

export function runFile(id: number): string {
  return `${String(id).padStart(8, "0")}.run`;
}

/** Returns the id in the file name of a run, or undefined for the name of any other file. */
export function runIdOf(name: string): number | undefined {
  return /^[0-9]{8,}\.run$/.test(name) ? Number.parseInt(name, 10) : undefined;
}

export function isOrderFile(name: string): boolean {
  return name.startsWith(ORDER_MANIFEST) || runIdOf(name) !== undefined;
}
