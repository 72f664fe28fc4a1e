/** Release 0.2 recognised a retry by lists of the last changes in a table's entry. Stored entries may still have them. */
import { createHash } from "node:crypto";
import { limits } from "@kvorum/core";
import { decodeTable } from "../catalog.js";
import type { Answer, CatalogEntry } from "../entry.js";

interface Listing extends CatalogEntry {
  /** The ids of the changes, the oldest first. */
  readonly receipts?: readonly string[];
  /** By these ids, the encoded tables to answer with. */
  readonly tables?: Readonly<Record<string, string>>;
  readonly refusals?: readonly ({ readonly id: string } & NonNullable<Answer["refusal"]>)[];
  /** When `change-table` first wrote this entry, in milliseconds since the epoch. */
  readonly listedUntilMs?: number;
}

interface Call {
  readonly accessKeyId: string | undefined;
  readonly invocationId: string | undefined;
  readonly operation: string;
  readonly body: Uint8Array;
}

export function listedIdOf({ accessKeyId, invocationId, operation, body }: Call): string | undefined {
  const hash = createHash("sha256").update(`${accessKeyId}\n${invocationId}\n${operation}\n`).update(body);
  return invocationId === undefined ? undefined : hash.digest("base64").slice(0, 22);
}

export function listedAnswer({ table, receipts, tables, refusals }: Listing, id: string): Answer | undefined {
  if (receipts?.includes(id) === true) return { table: decodeTable(tables?.[id] ?? "") ?? table };
  const refusal = refusals?.find((each) => each.id === id);
  return refusal && { refusal };
}

/** The lists stay while a change in them may be retried. */
export function withoutOldLists(entry: Listing, nowMs: number): Listing {
  const { receipts, tables: _tables, refusals: _refusals, listedUntilMs = nowMs, ...rest } = entry;
  return receipts === undefined || nowMs > listedUntilMs + limits.receiptLifeMs ? rest : { ...entry, listedUntilMs };
}
