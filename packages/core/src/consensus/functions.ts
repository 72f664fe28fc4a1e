/** The functions behind clients' requests: read, put and delete, touch, and patch. */
import { MalformedError, Reader, Writer } from "../base/bytes.js";
import { fail, type FailureCode, type Outcome } from "../base/failure.js";
import { limits } from "../base/limits.js";
import { noText } from "../base/no-text.js";
import { patchTypes } from "../merging/values/patch.js";
import { PATCH_VALUE, type SentPatch } from "../merging/write/patching.js";
import {
  conditionFailure,
  isOutdated,
  onlyVersion,
  readCondition,
  writeCondition,
  type Condition,
} from "./conditions.js";
import type { Occasion, RegisterFunction, RegisterStep } from "./operation.js";
import { readValue, writeValue, type Content, type Value } from "./register.js";
import type { Demands } from "../merging/write/value-check.js";

const EXPIRY_BYTES = 6;

/**
 * A read that goes through the proposer. It changes nothing, and returns the key's latest state once a majority has
 * accepted that.
 */
export const READ: RegisterFunction<undefined> = {
  name: "read",
  apply: () => ({ kind: "shown" }),
  write: () => {},
  read: () => undefined,
};

export interface Write {
  readonly condition: Condition;
  /** The value to write. If it is undefined, the write deletes the key. */
  readonly value: Value | undefined;
}

export const WRITE: RegisterFunction<Write> = {
  name: "write",
  apply(content, { condition, value }, { ballot }) {
    const obstacle = obstacleTo(content, condition);
    if (obstacle !== undefined) return obstacle;
    if (value === undefined && content.value === undefined) return { kind: "done" };
    return { kind: "done", next: { version: ballot, value, intent: undefined }, result: expiryAsResult(value) };
  },
  replaces: ({ condition }) => onlyVersion(condition),
  write: writeWrite,
  read: readWrite,
};

/** Changes only the expiry of the key's value, to that of `value` in the argument. The value gets a new version. */
export const TOUCH: RegisterFunction<Write> = {
  ...WRITE,
  name: "touch",
  apply(content, { condition, value: given }, { ballot }) {
    const obstacle = obstacleTo(content, condition);
    if (obstacle !== undefined) return obstacle;
    if (content.value === undefined) return refusal("not-found", "the key has no value whose expiry could be set");
    const value = { ...content.value, expiresAtMs: given?.expiresAtMs };
    return { kind: "done", next: { version: ballot, value, intent: undefined }, result: expiryAsResult(value) };
  },
};

export interface Patching extends Write {
  /**
   * A patch is encoded like an ordinary write, with the patch in the place of the value. So `value.bytes` and
   * `value.contentType` are the patch as the client has sent it. `value.expiresAtMs` and `value.writer` are for the
   * value that results from the patch.
   */
  readonly value: Value;
  readonly patch: SentPatch;
  /** Whether an existing value keeps its own expiry, instead of getting the one in `value`. */
  readonly keepsExpiry: boolean;
  readonly valueBytesMax: number;
  readonly demands?: Demands | undefined;
}

export const PATCH: RegisterFunction<Patching> = {
  name: "patch",
  apply: (content, patching, occasion) =>
    obstacleTo(content, patching.condition) ?? patched(content, patching, occasion),
  workOn: (content, { condition, patch, valueBytesMax, demands }) =>
    obstacleTo(content, condition) === undefined
      ? { computation: PATCH_VALUE, input: { patch, old: content.value, valueBytesMax, demands } }
      : undefined,
  replaces: ({ condition }) => onlyVersion(condition),
  write(writer, patching) {
    writeWrite(writer, patching);
    writer.u8(Number(patching.keepsExpiry));
    writer.uvarint(patching.valueBytesMax);
  },
  read(reader) {
    const { condition, value } = readWrite(reader);
    const type = patchTypes.find((each) => each === value?.contentType);
    if (value === undefined || type === undefined) throw new MalformedError("not a patch");
    return {
      condition,
      value,
      patch: { type, bytes: value.bytes },
      keepsExpiry: reader.u8() === 1,
      valueBytesMax: reader.uvarint(),
    };
  },
};

/** A patch in a bucket with a schema, which the call takes along to the proposer. */
export const CHECKED_PATCH: RegisterFunction<Patching> = {
  ...PATCH,
  name: "checked-patch",
  write(writer, patching) {
    PATCH.write(writer, patching);
    writer.string(patching.demands?.schema ?? "");
  },
  read: (reader) => ({ ...PATCH.read(reader), demands: { rules: {}, schema: reader.string() } }),
};

export const clientFunctions: readonly RegisterFunction<unknown>[] = [READ, WRITE, TOUCH, PATCH, CHECKED_PATCH];

/**
 * Encodes the value's expiry as the write's result, which is kept in its receipt. A retry with a TTL computes a later
 * expiry than its first attempt did, and must be told the one that was really stored.
 */
function expiryAsResult(value: Value | undefined): Uint8Array | undefined {
  if (value?.expiresAtMs === undefined || value.expiresAtMs >= 2 ** 48) return undefined;
  const writer = new Writer(noText, EXPIRY_BYTES);
  writer.u48(value.expiresAtMs);
  return writer.view();
}

/** Decodes the result of {@link WRITE} or {@link TOUCH}: the expiry that the write has set, if any. */
export function expiryInResult(result: Uint8Array): number | undefined {
  return result.length === EXPIRY_BYTES ? new Reader(noText, result).u48() : undefined;
}

function obstacleTo(content: Content, condition: Condition): RegisterStep | undefined {
  if (content.intent !== undefined && !isOutdated(condition, content)) return { kind: "blocked" };
  const failure = conditionFailure(condition, content);
  return failure && { kind: "refused", failure };
}

/**
 * Applies a patch to the register's value. The new value is also the operation's result, so that a retry is told the
 * value that its first attempt has made. A large value is left out, because each patch in a round would send its own
 * copy to all replicas.
 */
function patched(
  { value: old }: Content,
  patching: Patching,
  { ballot, primitives, computed }: Occasion,
): RegisterStep {
  const { patch, keepsExpiry, valueBytesMax, demands } = patching;
  const result =
    (computed as Outcome<Pick<Value, "bytes" | "contentType">> | undefined) ??
    PATCH_VALUE.run({ patch, old, valueBytesMax, demands }, primitives);
  if (!result.ok) return { kind: "refused", failure: result.failure };
  const { bytes, contentType } = result.value;
  const { expiresAtMs } = keepsExpiry && old !== undefined ? old : patching.value;
  const next = {
    version: ballot,
    value: { bytes, contentType, expiresAtMs, writer: patching.value.writer },
    intent: undefined,
  };
  return { kind: "done", next, result: bytes.length <= limits.patchResultBytesMax ? bytes : undefined, shows: true };
}

function refusal(code: FailureCode, detail: string): RegisterStep {
  return { kind: "refused", failure: fail(code, detail).failure };
}

function writeWrite(writer: Writer, { condition, value }: Write): void {
  writeCondition(writer, condition);
  writer.u8(value === undefined ? 0 : 1);
  if (value === undefined) return;
  writer.uvarint(value.expiresAtMs ?? 0);
  writeValue(writer, value);
}

function readWrite(reader: Reader): Write {
  const condition = readCondition(reader);
  return { condition, value: reader.u8() === 0 ? undefined : readValue(reader, reader.uvarint() || undefined) };
}
