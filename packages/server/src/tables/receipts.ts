/** What the register of a table's name remembers of its last changes, so that all attempts of one get the same answer (I447). */
import { DynamoError, type ErrorType } from "../dynamodb/errors.js";
import type { Table } from "../dynamodb/table.js";
import { decodeTable, encodeTable } from "./catalogue.js";

export interface Receipts {
  /** The ids of the changes, the oldest first. */
  readonly receipts: readonly string[];
  /** By their ids, the encoded tables that they have made, changed or deleted. */
  readonly tables: Readonly<Record<string, string>>;
  /** Retries that were refused. They are a list of their own, so that they push no change's receipt out. */
  readonly refusals: readonly { readonly id: string; readonly type: ErrorType; readonly message: string }[];
}

export const NO_RECEIPTS: Receipts = { receipts: [], tables: {}, refusals: [] };
const RECEIPTS_MAX = 64;

export function withReceipt<T extends Receipts>(before: T, id: string, table: Table | undefined): T {
  const receipts = [...before.receipts, id].slice(-RECEIPTS_MAX);
  const tables = Object.entries(before.tables).filter(([each]) => receipts.includes(each));
  if (table !== undefined) tables.push([id, encodeTable(table)]);
  return { ...before, receipts, tables: Object.fromEntries(tables) };
}

export function withRefusal<T extends Receipts>(before: T, id: string, { type, message }: DynamoError): T {
  return { ...before, refusals: [...before.refusals, { id, type, message }].slice(-RECEIPTS_MAX) };
}

export function tableOf({ tables }: Receipts, id: string): Table | undefined {
  const encoded = tables[id];
  return encoded === undefined ? undefined : decodeTable(encoded);
}

export function refusalOf({ refusals }: Receipts, id: string): DynamoError | undefined {
  const refusal = refusals.find((each) => each.id === id);
  return refusal && new DynamoError(refusal.type, refusal.message);
}
