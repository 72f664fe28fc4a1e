/**
 * The write of an item in a strongly consistent table, as a function that the proposer (the owner that leads Paxos for
 * the item) runs on the stored item. The proposer runs the functions of one item one after another, so no other write
 * can come between a write's condition and its change. design/formats/items.md describes the encoding.
 */
import {
  fail,
  type Failure,
  MalformedError,
  type RegisterFunction,
  type Computation,
  ok,
  type Outcome,
} from "@kvorum/core";
import { DynamoError, invalid } from "../errors.js";
import { remembered } from "../remembered.js";
import type { Item } from "../values/value.js";
import { weightOf } from "./outline.js";
import { ITEM_TYPE, textOf } from "./stored.js";
import { applyWrite, conditionFailed, type ItemWrite, type WriteRules, type Written, looksAtItem } from "./write.js";

const NOTHING_TO_TELL = Buffer.from("{}");
/**
 * The description (`WriteRules`) of a put that has no condition and no options, such as `ReturnValues`. Most puts are
 * like this, so the JSON that is sent between nodes for it is prepared once, and is not serialized and parsed each
 * time.
 */
const PLAIN_PUT: WriteRules = { action: "put" };
const PLAIN_PUT_JSON = JSON.stringify(PLAIN_PUT);

/**
 * The write of an item in the form in which it is passed to a worker process: `rules` is the JSON of what it does, and
 * `given` that of its item or key. Bytes are much faster to send there than a tree of objects.
 */
export interface EncodedWrite {
  readonly rules: Uint8Array;
  readonly given: Uint8Array;
}

const printed = remembered((rules: WriteRules) => Buffer.from(JSON.stringify(rules)));
export const encodeWrite = ({ rules, given }: ItemWrite): EncodedWrite => ({ rules: printed(rules), given });
export const decodeWrite = ({ rules, given }: EncodedWrite): ItemWrite => ({ rules: rulesIn(textOf(rules)), given });

interface Effect {
  readonly bytes: Uint8Array | undefined | "unchanged";
  readonly result: Uint8Array;
}

function effectOf(write: ItemWrite, before: Uint8Array | undefined): Outcome<Effect> {
  try {
    const { stored, written } = applyWrite(write, before);
    return ok({ bytes: stored === before ? "unchanged" : stored, result: resultOf(written) });
  } catch (error) {
    return refusalOf(error);
  }
}

export const APPLY_WRITE: Computation<
  EncodedWrite & { readonly before: Uint8Array | undefined; readonly weight: number },
  Effect
> = {
  name: "write of the item",
  weightOf: ({ weight }) => weight,
  run: (input) => effectOf(decodeWrite(input), input.before),
};

export const WRITE_ITEM: RegisterFunction<ItemWrite> = {
  name: "write-item",
  workOn({ value, intent }, write) {
    if (intent !== undefined || !looksAtItem(write.rules)) return undefined;
    const { rules, given } = encodeWrite(write);
    const before = value?.bytes;
    const weight = weightOf(rules) + weightOf(before) + (write.rules.isMetered === true ? weightOf(given) : 0);
    return { computation: APPLY_WRITE, input: { rules, given, before, weight } };
  },
  apply({ value, intent }, write, { ballot, computed }) {
    if (intent !== undefined) return { kind: "blocked" };
    const effect = (computed as Outcome<Effect> | undefined) ?? effectOf(write, value?.bytes);
    if (!effect.ok) return { kind: "refused", failure: effect.failure };
    const { bytes, result } = effect.value;
    if (bytes === "unchanged") return { kind: "done", result };
    const item = bytes && { bytes, contentType: ITEM_TYPE, expiresAtMs: undefined, writer: undefined };
    const next = { version: ballot, value: item, intent: undefined };
    return write.rules.action === "expire"
      ? { kind: "done", next, result, isExpiry: true }
      : { kind: "done", next, result };
  },
  write(writer, { rules, given }) {
    writer.string(isPlainPut(rules) ? PLAIN_PUT_JSON : textOf(printed(rules)));
    writer.blob(given);
  },
  read: (reader) => ({ rules: rulesIn(reader.string()), given: reader.blob() }),
};

function isPlainPut(rules: WriteRules): boolean {
  for (const name in rules) if (name !== "action" && rules[name as keyof WriteRules] !== undefined) return false;
  return rules.action === "put";
}

function rulesIn(json: string): WriteRules {
  if (json === PLAIN_PUT_JSON) return PLAIN_PUT;
  try {
    const rules = JSON.parse(json) as WriteRules;
    if (typeof rules.action === "string") return rules;
  } catch {}
  throw new MalformedError("not the write of an item");
}

/**
 * Turns a write's error into a failure that can be sent between nodes. {@link errorIn} turns that into a DynamoDB error
 * again: a failed condition stays one, and any other error becomes a ValidationException with the same message.
 */
export function refusalOf(error: unknown): Outcome<never> {
  const isCondition = error instanceof DynamoError && error.type === "ConditionalCheckFailedException";
  return isCondition
    ? fail("condition-failed", JSON.stringify(error.members))
    : fail("unpatchable", (error as Error).message);
}

const ATTRIBUTES = Buffer.from('{"attributes":');
/**
 * The result of an item's write is JSON with the returned attributes, followed by the consumed capacity (`usage`). A
 * search for this text finds where the second part begins, without parsing the first. The attributes cannot contain it,
 * because "table" is not an attribute type.
 */
const USAGE = ',"usage":{"table":';

export function resultOf({ attributes, usage }: Written): Uint8Array {
  if (attributes === undefined) return usage ? Buffer.from(JSON.stringify({ usage })) : NOTHING_TO_TELL;
  return Buffer.concat([ATTRIBUTES, attributes, Buffer.from(usage ? `,"usage":${JSON.stringify(usage)}}` : "}")]);
}

/** Decodes a write's result, the reverse of {@link resultOf}. The attributes stay unparsed JSON. */
export function writtenIn(result: Uint8Array): Written {
  if (result.length === NOTHING_TO_TELL.length) return {};
  if (!ATTRIBUTES.equals(result.subarray(0, ATTRIBUTES.length))) return JSON.parse(textOf(result)) as Written;
  const end = Buffer.from(result.buffer, result.byteOffset, result.length).lastIndexOf(USAGE);
  const { usage }: Written = end === -1 ? {} : (JSON.parse(`{${textOf(result.subarray(end + 1))}`) as Written);
  return { attributes: result.subarray(ATTRIBUTES.length, end), usage };
}

/** The DynamoDB error for a write that was refused by its condition or its update; undefined for any other failure. */
export function errorIn({ code, detail }: Failure): DynamoError | undefined {
  if (code === "unpatchable") return invalid(detail);
  if (code !== "condition-failed") return undefined;
  const json = itemShownIn({ code, detail });
  return conditionFailed(json === undefined ? undefined : (JSON.parse(json) as Item));
}

const SHOWING = '{"Item":';

/**
 * The JSON of the item that a write's failure carries, if its condition has failed on an existing item, and the request
 * has asked for the item in that case. Otherwise undefined. It is also undefined for a retry whose failure is replayed
 * from a deduplication record although the condition now holds, because that record stores only the error's code.
 */
export function itemShownIn({ code, detail }: Pick<Failure, "code" | "detail">): string | undefined {
  return code === "condition-failed" && detail.startsWith(SHOWING) ? detail.slice(SHOWING.length, -1) : undefined;
}
