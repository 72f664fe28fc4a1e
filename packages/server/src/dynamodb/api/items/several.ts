/**
 * Reads the items of a request that names several, each by a read of its own, within the node's memory budget for
 * reads.
 */
import { ITEM_BYTES_MAX } from "../../model/limits.js";
import type { Table } from "../../model/table.js";
import type { Item } from "../../model/values/value.js";
import { NO_ROOM_TO_READ, type RequestReads } from "../../../network/http/reading.js";
import { NodeFailure } from "../../../base/node-failure.js";
import type { Context } from "../operation.js";
import { inStep } from "../steps.js";
import { fetchItem } from "./single.js";

/**
 * The two sizes of an item that a batch has read. `bytes` is the memory that the request holds for it, which counts
 * against the node's budget. `size` is what counts toward the size limit of the response.
 */
interface Kept {
  readonly bytes: number;
  readonly size: number;
}

export const noRoom = (): NodeFailure => new NodeFailure(NO_ROOM_TO_READ);

export const sourceOf = (tables: readonly Table[]): string => [...new Set(tables.map(({ bucket }) => bucket))].join();

/**
 * Sets up the accounting by which a request that reads several items stays within the node's memory budget for reads.
 * `tables` has the table of each item. No further read begins once the response has `answerBytesMax`.
 */
export function readingOf(context: Context, tables: readonly Table[], answerBytesMax: number): RequestReads {
  const { deadlineAtMs } = context;
  const source = sourceOf(tables);
  return context.reading({ source, count: tables.length, eachBytesMax: ITEM_BYTES_MAX, answerBytesMax, deadlineAtMs });
}

/**
 * Reads one of a request's several items, as soon as the node's memory budget for reads has room for it. Returns the
 * result of `keep`, which turns the stored JSON into what the response needs. Undefined if earlier items have already
 * filled the response.
 * @throws NodeFailure if the read fails, or if there is no memory for the item
 */
export async function fetchInTurn<T extends Kept>(
  context: Context,
  reading: RequestReads,
  { table, key }: { readonly table: Table; readonly key: Item },
  keep: (stored: Uint8Array | undefined) => T,
): Promise<T | undefined> {
  const turn = await reading.turn();
  if (turn === "full") return undefined;
  if (turn === "no-room") throw noRoom();
  let stored: Uint8Array | undefined;
  let kept: T;
  try {
    stored = await fetchItem(context, table, key);
    kept = await inStep(context, () => keep(stored));
  } catch (error) {
    reading.failed();
    throw error;
  }
  if (!reading.got(stored?.length ?? 0, kept.bytes, kept.size)) throw noRoom();
  return kept;
}
