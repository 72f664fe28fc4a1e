/**
 * Creates the part of a node that runs transactions, and connects it to the registers, which call it when a read or
 * write finds a transaction's intent.
 */
import { CHANGE_DOCUMENT, CHANGE_REGISTER } from "../queries/bulk-functions.js";
import { FunctionCalls } from "../transactions/function-calls.js";
import { Transactions } from "../transactions/transactions.js";
import type { NodeOptions } from "./node-options.js";
import type { NodeParts } from "./parts.js";
import type { RequestParts } from "./requests.js";

export function composeTransactions(parts: NodeParts): Transactions {
  const { environment, registers, membership, buckets, placements, epochs } = parts;
  const transactions = new Transactions({
    environment,
    registers,
    membership,
    buckets,
    placements,
    epochs,
  });
  registers.intents = transactions.intents;
  parts.upkeep.onIntent = (id, { content }) => transactions.intents.tidy(id, content);
  return transactions;
}

export function composeFunctions(
  { registers, placements, epochs, receipts: { deletedTables } }: NodeParts,
  { intake, coordinator }: RequestParts,
  { intents }: Transactions,
  functions: NodeOptions["functions"],
): FunctionCalls {
  return new FunctionCalls({
    intake,
    coordinator,
    registers,
    intents,
    placements,
    epochs,
    deletedTables,
    functions: [CHANGE_DOCUMENT, CHANGE_REGISTER, ...functions],
  });
}
