/**
 * The operations of a transaction that is sent through `POST /v1/transactions` or the client library, as a function on
 * registers.
 */
import { MalformedError, Reader, Writer, type TextCodec } from "../../base/bytes.js";
import { operationKinds, type Operation } from "../../base/transaction.js";
import { readBallot, writeBallot, type Ballot } from "../ballot.js";
import { conditionFailure } from "../conditions.js";
import { WRITE, type Write } from "../functions.js";
import type { RegisterFunction } from "../operation.js";
import { readValue, writeValue, type Content, type Value } from "../register.js";
import { claiming } from "./key-functions.js";

/** One operation of a transaction on one key. `value` is set only if `op` is a put. */
export interface KeyOperation extends Write {
  readonly op: Operation["op"];
}

/**
 * The result of one operation of a transaction: the version and the expiry of the value that it found or wrote, and for
 * a `get` the value itself. Undefined if the key has no value afterwards.
 */
export type Found =
  | { readonly version: Ballot; readonly expiresAtMs: number | undefined; readonly value: Value | undefined }
  | undefined;

/**
 * The result of a transaction's operation, given the key's content after that operation. Only a `get` includes the
 * value.
 */
export function foundIn({ version, value }: Content, op: Operation["op"]): Found {
  return value && { version, expiresAtMs: value.expiresAtMs, value: op === "get" ? value : undefined };
}

export const KEY_OPERATION: RegisterFunction<KeyOperation> = {
  name: "operation",
  apply(content, operation, occasion) {
    const { op, condition } = operation;
    const failure = conditionFailure(condition, content);
    if (failure !== undefined) return { kind: "refused", failure };
    const step = op === "get" || op === "check" ? undefined : WRITE.apply(content, operation, occasion);
    const next = step?.kind === "done" ? step.next : undefined;
    return { kind: "done", next, result: encodeFound(occasion.primitives.text, foundIn(next ?? content, op)) };
  },
  write(writer, operation) {
    writer.u8(operationKinds.indexOf(operation.op));
    WRITE.write(writer, operation);
  },
  read(reader) {
    const op = operationKinds[reader.u8()];
    if (op === undefined) throw new MalformedError("an unknown operation of a transaction");
    return { op, ...WRITE.read(reader) };
  },
};

export const CLAIM_OPERATION = /* @__PURE__ */ claiming(KEY_OPERATION);

function encodeFound(text: TextCodec, found: Found): Uint8Array {
  const writer = new Writer(text);
  if (found === undefined) return writer.view();
  writeBallot(writer, found.version);
  writer.uvarint(found.expiresAtMs ?? 0);
  if (found.value !== undefined) writeValue(writer, found.value);
  return writer.view();
}

export function decodeFound(text: TextCodec, result: Uint8Array): Found {
  if (result.length === 0) return undefined;
  const reader = new Reader(text, result);
  const version = readBallot(reader);
  const expiresAtMs = reader.uvarint() || undefined;
  return { version, expiresAtMs, value: reader.remaining === 0 ? undefined : readValue(reader, expiresAtMs) };
}
