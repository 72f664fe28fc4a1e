/** The operations of `POST /v1/transactions` and of the client, as a function on registers. */
import { MalformedError, Reader, Writer, type TextCodec } from "../../base/bytes.js";
import { fail } from "../../base/failure.js";
import { operationKinds, type Operation } from "../../base/transaction.js";
import { expiryAt } from "../../base/ttl.js";
import { compareBallots, readBallot, writeBallot, type Ballot } from "../ballot.js";
import type { RegisterFunction, Step } from "../operation.js";
import { readValue, writeValue, type Content, type Value } from "../register.js";

const conditionKinds = ["none", "absent", "present"] as const;
/** A ballot: the key has a value of this version. */
export type Condition = (typeof conditionKinds)[number] | Ballot;

export interface KeyOperation {
  readonly op: Operation["op"];
  readonly condition: Condition;
  /** For a put. Its expiry is counted from when the proposer runs it. */
  readonly written: { readonly value: Value; readonly ttlSeconds: number } | undefined;
}

/** The version of the value that was found or written, and for a `get` the value. Undefined without a value. */
export type Found = { readonly version: Ballot; readonly value: Value | undefined } | undefined;

const FAILED: Step = { kind: "refused", failure: fail("condition-failed", "the condition has failed").failure };

export function holds(condition: Condition, { version, value }: Content): boolean {
  if (condition === "none") return true;
  if (value === undefined) return condition === "absent";
  return typeof condition === "string" ? condition === "present" : compareBallots(condition, version) === 0;
}

/** What a `get` or a `check` tells of a content. */
export function foundIn({ version, value }: Content, op: Operation["op"]): Found {
  return value && { version, value: op === "get" ? value : undefined };
}

export const keyOperation: RegisterFunction<KeyOperation> = {
  name: "operation",
  apply(content, { op, condition, written }, { ballot, nowMs, primitives: { text } }) {
    if (!holds(condition, content)) return FAILED;
    if (op === "get" || op === "check") return { kind: "done", result: encodeFound(text, foundIn(content, op)) };
    const expiresAtMs = expiryAt(Math.ceil(nowMs), written?.ttlSeconds, undefined);
    const value = written && { ...written.value, expiresAtMs };
    const result = encodeFound(text, value && { version: ballot, value: undefined });
    return { kind: "done", next: { version: ballot, value, intent: undefined }, result };
  },
  write(writer, { op, condition, written }) {
    writer.u8(operationKinds.indexOf(op));
    writer.u8(typeof condition === "string" ? conditionKinds.indexOf(condition) : conditionKinds.length);
    if (typeof condition !== "string") writeBallot(writer, condition);
    if (written === undefined) return;
    writeValue(writer, written.value);
    writer.uvarint(written.ttlSeconds);
  },
  read(reader) {
    const op = operationKinds[reader.u8()];
    if (op === undefined) throw new MalformedError("an unknown operation of a transaction");
    const condition = conditionKinds[reader.u8()] ?? readBallot(reader);
    const written = op === "put" ? { value: readValue(reader, undefined), ttlSeconds: reader.uvarint() } : undefined;
    return { op, condition, written };
  },
};

function encodeFound(text: TextCodec, found: Found): Uint8Array {
  const writer = new Writer(text);
  if (found !== undefined) writeBallot(writer, found.version);
  if (found?.value !== undefined) writeValue(writer, found.value);
  return writer.view();
}

export function decodeFound(text: TextCodec, result: Uint8Array): Found {
  if (result.length === 0) return undefined;
  const reader = new Reader(text, result);
  return { version: readBallot(reader), value: reader.remaining === 0 ? undefined : readValue(reader, undefined) };
}
