/**
 * How far the builds have come. These marks are entries of the order themselves, so they are lost with it, and a node
 * cannot believe in an index that it no longer has (I557).
 */
import { Reader, Writer, type TextCodec } from "../../base/bytes.js";
import { wait, type Task } from "../../base/task.js";
import { spaces } from "../../ordering/spaces.js";
import { spanUnder } from "../../ordering/span.js";
import type { Storage } from "../../ports/storage.js";

/**
 * - `reached`: all records before `hash` have their entries.
 * - `built`: all records have.
 * - `retired`: writes have ceased to keep the index, so its other marks are void.
 * - `damaged`: the record at `hash` could not be read, and lacks its entries. `tag` is its bucket's number, or 0.
 * - `begun`: writes have given the index entries before its build had saved a step.
 */
const markKinds = ["reached", "built", "retired", "damaged", "begun"] as const;

export interface BuildMark {
  /** The name under which the bucket's keys are counted, and the index's id. Both are empty for the spaces of all records. */
  readonly counted: string;
  readonly index: string;
  readonly kind: (typeof markKinds)[number];
  readonly hash: bigint;
  readonly tag: number;
}

export interface FoundMarks {
  readonly marks: readonly BuildMark[];
  /** `Storage.orderLosses` when they were read. */
  readonly losses: number;
}

export function encodeMark(text: TextCodec, { counted, index, kind, hash, tag }: BuildMark): Uint8Array {
  const writer = new Writer(text);
  writer.u8(spaces.build);
  writer.string(counted);
  writer.string(index);
  writer.u8(markKinds.indexOf(kind));
  writer.u64(hash);
  writer.u16(tag);
  return writer.take();
}

export function decodeMark(text: TextCodec, entry: Uint8Array): BuildMark {
  const reader = new Reader(text, entry.subarray(1));
  const counted = reader.string();
  const index = reader.string();
  return { counted, index, kind: markKinds[reader.u8()] ?? "retired", hash: reader.u64(), tag: reader.u16() };
}

export function* loadMarks(text: TextCodec, storage: Storage): Task<FoundMarks> {
  const span = spanUnder(Uint8Array.of(spaces.build));
  const entries = yield* wait<readonly Uint8Array[] | undefined>((done) => storage.range(span, Infinity, done));
  return { marks: entries?.map((entry) => decodeMark(text, entry)) ?? [], losses: storage.orderLosses };
}
