/** The functions behind clients' requests: read, put and delete, touch, and patch. */
import { isUtf8, MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { fail, type FailureCode } from "../base/failure.js";
import { limits } from "../base/limits.js";
import type { Primitives } from "../base/primitives.js";
import { parseJson, printJson } from "../merging/json.js";
import { applyPatch, parsePatch, patchTypes, type Patch } from "../merging/patch.js";
import {
  conditionFailure,
  isOutdated,
  onlyVersion,
  readCondition,
  writeCondition,
  type Condition,
} from "./conditions.js";
import type { Occasion, RegisterFunction, Step } from "./operation.js";
import { readValue, writeValue, type Content, type Value } from "./register.js";

/** Has the highest state chosen, and returns it. */
export const READ: RegisterFunction<undefined> = {
  name: "read",
  apply: () => ({ kind: "shown" }),
  write: () => {},
  read: () => undefined,
};

export interface Write {
  readonly condition: Condition;
  /** Undefined deletes the key. */
  readonly value: Value | undefined;
}

export const WRITE: RegisterFunction<Write> = {
  name: "write",
  apply(content, { condition, value }, { ballot }) {
    const obstacle = obstacleTo(content, condition);
    if (obstacle !== undefined) return obstacle;
    if (value === undefined && content.value === undefined) return { kind: "done" };
    return { kind: "done", next: { version: ballot, value, intent: undefined } };
  },
  replaces: ({ condition }) => onlyVersion(condition),
  write: writeWrite,
  read: readWrite,
};

/** Gives the key's value the expiry of the one in the argument, and a new version. */
export const TOUCH: RegisterFunction<Write> = {
  ...WRITE,
  name: "touch",
  apply(content, { condition, value: given }, { ballot }) {
    const obstacle = obstacleTo(content, condition);
    if (obstacle !== undefined) return obstacle;
    if (content.value === undefined) return refusal("not-found", "the key has no value whose expiry could be set");
    const value = { ...content.value, expiresAtMs: given?.expiresAtMs };
    return { kind: "done", next: { version: ballot, value, intent: undefined } };
  },
};

export interface Patching extends Write {
  /** The patch as its client has sent it, with the expiry and the writer of the result. */
  readonly value: Value;
  readonly patch: Patch;
  /** Whether a value that exists keeps its expiry. */
  readonly keepsExpiry: boolean;
  readonly valueBytesMax: number;
}

export const PATCH: RegisterFunction<Patching> = {
  name: "patch",
  apply: (content, patching, occasion) =>
    obstacleTo(content, patching.condition) ?? patched(content, patching, occasion),
  replaces: ({ condition }) => onlyVersion(condition),
  write(writer, patching) {
    writeWrite(writer, patching);
    writer.u8(Number(patching.keepsExpiry));
    writer.uvarint(patching.valueBytesMax);
  },
  read(reader) {
    const { condition, value } = readWrite(reader);
    const type = patchTypes.find((each) => each === value?.contentType);
    const parsed = value && type && parsePatch(type, reader.text.decode(value.bytes, 0, value.bytes.length));
    if (value === undefined || parsed?.ok !== true) throw new MalformedError("not a patch");
    return { condition, value, patch: parsed.patch, keepsExpiry: reader.u8() === 1, valueBytesMax: reader.uvarint() };
  },
};

export const clientFunctions: readonly RegisterFunction<unknown>[] = [READ, WRITE, TOUCH, PATCH];

function obstacleTo(content: Content, condition: Condition): Step | undefined {
  if (content.intent !== undefined && !isOutdated(condition, content)) return { kind: "blocked" };
  const failure = conditionFailure(condition, content);
  return failure && { kind: "refused", failure };
}

/**
 * The new value is the result, so that a retry is told the value that its first attempt has made. A large one is not:
 * patches that share a round would each send a copy to all owners.
 */
function patched({ value: old }: Content, patching: Patching, { ballot, primitives }: Occasion): Step {
  const { patch, keepsExpiry, valueBytesMax } = patching;
  const oldText = old && textOf(primitives, old);
  const parsed = oldText === undefined ? undefined : parseJson(oldText);
  if (old !== undefined && parsed?.ok !== true)
    return refusal("unpatchable", `only JSON can be patched, and this value is none; its type is ${old.contentType}`);
  const result = applyPatch(parsed?.ok === true ? parsed.value : undefined, patch);
  if (!result.ok) return refusal("unpatchable", result.reason);
  const json = printJson(result.value, oldText);
  const room = new Uint8Array(json.length * 3);
  const bytes = room.slice(0, primitives.text.encodeInto(json, room, 0));
  if (bytes.length > valueBytesMax)
    return refusal("too-large", `the patched value would be ${bytes.length} bytes, and the limit is ${valueBytesMax}`);
  const contentType = old !== undefined && /json/i.test(old.contentType) ? old.contentType : "application/json";
  const { expiresAtMs } = keepsExpiry && old !== undefined ? old : patching.value;
  const next = {
    version: ballot,
    value: { bytes, contentType, expiresAtMs, writer: patching.value.writer },
    intent: undefined,
  };
  return { kind: "done", next, result: bytes.length <= limits.patchResultBytesMax ? bytes : undefined, shows: true };
}

function textOf({ text }: Primitives, { bytes }: Value): string | undefined {
  return isUtf8(text, bytes) ? text.decode(bytes, 0, bytes.length) : undefined;
}

function refusal(code: FailureCode, detail: string): Step {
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
