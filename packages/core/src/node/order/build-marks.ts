/**
 * *Build marks* are small records on disk that say how far the sorted index, and each secondary index in it, has been
 * built. They are stored as entries of the sorted index itself. So if the sorted index is lost, the marks are lost with
 * it, and a node never believes that it has an index which is gone (I557).
 */
import { Reader, Writer, type TextCodec } from "../../base/bytes.js";
import { wait, type Task } from "../../base/task.js";
import { spaces } from "../../ordering/spaces.js";
import { spanUnder } from "../../ordering/span.js";
import type { Storage } from "../../ports/storage.js";

/**
 * The kinds of persistent notes (*marks*) about the build of an index:
 *
 * - `reached`: all records before `hash` have their index entries.
 * - `built`: all records have their index entries.
 * - `retired`: the index was dropped and writes no longer maintain it, so its other marks are void.
 * - `damaged`: the record at `hash` could not be read, and lacks its entries. `tag` is its bucket's number, or 0.
 * - `begun`: writes have added entries to the index before its build had saved any progress.
 */
const markKinds = ["reached", "built", "retired", "damaged", "begun"] as const;

export interface BuildMark {
  /**
   * The bucket of the secondary index whose build this record describes. It is the bucket's name, with a suffix if the
   * bucket is ordered or strongly consistent (`countedAs`). Empty if the record is about the entries of the sorted
   * index that belong to no secondary index.
   */
  readonly counted: string;
  /**
   * The ID of the secondary index whose build this record describes. Empty if the record is about the entries of the
   * sorted index that belong to no secondary index.
   */
  readonly index: string;
  readonly kind: (typeof markKinds)[number];
  readonly hash: bigint;
  readonly tag: number;
}

export interface FoundMarks {
  readonly marks: readonly BuildMark[];
  /**
   * How often the store had lost the sorted index to damage (`Storage.orderLosses`) when the saved progress of the
   * index builds (`marks`) was read. If the store's count has grown since, that progress is void, and all indexes must
   * be built again.
   */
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
