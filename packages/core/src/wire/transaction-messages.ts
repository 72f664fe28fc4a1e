/**
 * A client's transaction request and its response (decision 70). Between members, a transaction consists of operations
 * on registers, and has no messages of its own.
 */
import type { Reader, Writer } from "../base/bytes.js";
import { sharedLimits } from "../base/limits.js";
import { operationKinds, type Operation, type OperationResult } from "../base/transaction.js";
import { readFlags, readList, readOneOf, writeFlags, writeList, writeOneOf } from "./codec-parts.js";
import { clientRequest, unserved } from "./descriptor.js";

/**
 * A client whose transaction has lost a race can reserve its keys, so that its next attempt is likely to win. No
 * guarantee depends on a reservation.
 * - `make`: the transaction only reads, and its keys stay reserved for a moment.
 * - `use`: the transaction has the idempotency key of an earlier `make`, and takes over the reserved keys.
 * - `remake`: like `make`, but it goes to the front of the queue. It is for a client that has lost although it had a
 *   reservation.
 */
const reservations = ["make", "use", "remake"] as const;

export interface Transact {
  readonly kind: "transact";
  readonly operations: readonly Operation[];
  /**
   * Identifies the transaction across its retries. If a transaction with the same idempotency key has run in the last
   * ten minutes, this one is not run, and gets the earlier one's response.
   */
  readonly idempotencyKey?: string | undefined;
  /** The client's name, to be stored with the values that the transaction writes. */
  readonly writer?: string | undefined;
  readonly reservation?: (typeof reservations)[number] | undefined;
}

export interface Transacted {
  readonly kind: "transacted";
  /** The indexes of the operations whose condition has failed. If there are any, nothing was written. */
  readonly failed: readonly number[];
  /** One result for each operation if no condition has failed; otherwise empty. */
  readonly results: readonly OperationResult[];
}

function writeOperation(writer: Writer, operation: Operation): void {
  const { op, bucket, key, sort, ifVersion, ifAbsent, value, contentType, ttlSeconds, expiresAtMs } = operation;
  writeOneOf(writer, operationKinds, op);
  writer.string(bucket);
  writer.string(key);
  const has = [ifVersion, value, contentType, ttlSeconds].map((field) => field !== undefined);
  writeFlags(writer, ...has, ifAbsent === true, sort !== undefined, expiresAtMs !== undefined);
  if (ifVersion !== undefined) writer.string(ifVersion);
  if (value !== undefined) writer.blob(value);
  if (contentType !== undefined) writer.string(contentType);
  if (ttlSeconds !== undefined) writer.uvarint(ttlSeconds);
  if (sort !== undefined) writer.string(sort);
  if (expiresAtMs !== undefined) writer.uvarint(expiresAtMs);
}

function readOperation(reader: Reader): Operation {
  const names = { op: readOneOf(reader, operationKinds), bucket: reader.string(), key: reader.string() };
  const has = readFlags(reader, 7);
  return {
    ...names,
    ...(has(0) && { ifVersion: reader.string() }),
    ...(has(1) && { value: reader.blob() }),
    ...(has(2) && { contentType: reader.string() }),
    ...(has(3) && { ttlSeconds: reader.uvarint() }),
    ...(has(4) && { ifAbsent: true }),
    ...(has(5) && { sort: reader.string() }),
    ...(has(6) && { expiresAtMs: reader.uvarint() }),
  };
}

function writeResult(writer: Writer, { version, value, contentType, expiresAtMs }: OperationResult): void {
  writeFlags(writer, ...[version, value, contentType, expiresAtMs].map((field) => field !== undefined));
  if (version !== undefined) writer.string(version);
  if (value !== undefined) writer.blob(value);
  if (contentType !== undefined) writer.string(contentType);
  if (expiresAtMs !== undefined) writer.uvarint(expiresAtMs);
}

function readResult(reader: Reader): OperationResult {
  const has = readFlags(reader, 4);
  return {
    ...(has(0) && { version: reader.string() }),
    ...(has(1) && { value: reader.blob() }),
    ...(has(2) && { contentType: reader.string() }),
    ...(has(3) && { expiresAtMs: reader.uvarint() }),
  };
}

export const transactionMessages = {
  transact: /* @__PURE__ */ clientRequest<Transact>({
    number: 140,
    size: "any",
    // The message itself needs only a valid token. But each operation of the transaction needs the permissions for its
    // own bucket, which are checked separately (`refusalOfTransaction` in access/rights.ts).
    needs: "credential",
    write(writer, { operations, idempotencyKey, writer: name, reservation }) {
      writeList(writer, operations, (operation) => writeOperation(writer, operation));
      writeFlags(writer, idempotencyKey !== undefined, name !== undefined, reservation !== undefined);
      if (idempotencyKey !== undefined) writer.string(idempotencyKey);
      if (name !== undefined) writer.string(name);
      if (reservation !== undefined) writeOneOf(writer, reservations, reservation);
    },
    read(reader) {
      const operations = readList(reader, () => readOperation(reader), sharedLimits.transactionKeysMax);
      const has = readFlags(reader, 3);
      return {
        kind: "transact",
        operations,
        ...(has(0) && { idempotencyKey: reader.string() }),
        ...(has(1) && { writer: reader.string() }),
        ...(has(2) && { reservation: readOneOf(reader, reservations) }),
      };
    },
  }),
  transacted: /* @__PURE__ */ unserved<Transacted>({
    number: 141,
    size: "any",
    write(writer, { failed, results }) {
      writeList(writer, failed, (index) => writer.u8(index));
      writeList(writer, results, (result) => writeResult(writer, result));
    },
    read: (reader) => ({
      kind: "transacted",
      failed: readList(reader, () => reader.u8(), sharedLimits.transactionKeysMax),
      results: readList(reader, () => readResult(reader), sharedLimits.transactionKeysMax),
    }),
  }),
};
