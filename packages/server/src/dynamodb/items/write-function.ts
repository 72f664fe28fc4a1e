/**
 * A write of an item as a function on its register. It runs in the item's queue at the proposer, so no other write can
 * come between its condition and its change. docs/formats/items.md has the bytes.
 */
import { fail, type Failure, MalformedError, type RegisterFunction, type RegisterStep } from "@kvorum/core";
import { DynamoError, invalid } from "../errors.js";
import type { Item } from "../values/value.js";
import { ITEM_TYPE, textOf } from "./stored.js";
import { type Applied, applyWrite, conditionFailed, type ItemWrite, type WriteRules, type Written } from "./write.js";

const NOTHING_TO_TELL = Buffer.from("{}");
/** The rules of most puts, which need not be printed and parsed each time. */
const PLAIN_PUT: WriteRules = { action: "put" };
const PLAIN_PUT_JSON = JSON.stringify(PLAIN_PUT);

export const WRITE_ITEM: RegisterFunction<ItemWrite> = {
  name: "write-item",
  apply({ value, intent }, write, { ballot }) {
    if (intent !== undefined) return { kind: "blocked" };
    let applied: Applied;
    try {
      applied = applyWrite(write, value?.bytes);
    } catch (error) {
      return refusal(error);
    }
    const { stored: bytes, written } = applied;
    const result = (written.attributes ?? written.usage) ? Buffer.from(JSON.stringify(written)) : NOTHING_TO_TELL;
    if (bytes === value?.bytes) return { kind: "done", result };
    const item = bytes && { bytes, contentType: ITEM_TYPE, expiresAtMs: undefined, writer: undefined };
    const next = { version: ballot, value: item, intent: undefined };
    return write.rules.action === "expire"
      ? { kind: "done", next, result, isExpiry: true }
      : { kind: "done", next, result };
  },
  write(writer, { rules, given }) {
    writer.string(isPlainPut(rules) ? PLAIN_PUT_JSON : JSON.stringify(rules));
    writer.blob(given);
  },
  read: (reader) => ({ rules: rulesIn(reader.string()), given: reader.blob() }),
};

/** What every member must be able to run, whether it opens the door or not. */
export const tableFunctions: readonly RegisterFunction<unknown>[] = [WRITE_ITEM];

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

/** Any error ends only this write: thrown on, it would take the other writes of its round with it. */
function refusal(error: unknown): RegisterStep {
  const isCondition = error instanceof DynamoError && error.type === "ConditionalCheckFailedException";
  const { failure } = isCondition
    ? fail("condition-failed", JSON.stringify(error.members))
    : fail("unpatchable", (error as Error).message);
  return { kind: "refused", failure };
}

export const writtenIn = (result: Uint8Array): Written =>
  result.length === NOTHING_TO_TELL.length ? {} : (JSON.parse(textOf(result)) as Written);

/** The error of a write that the function has refused; undefined for any other failure. */
export function errorIn({ code, detail }: Failure): DynamoError | undefined {
  if (code === "unpatchable") return invalid(detail);
  if (code !== "condition-failed") return undefined;
  // A refusal that is repeated from its receipt has words instead.
  return conditionFailed(detail.startsWith("{") ? (JSON.parse(detail) as { Item?: Item }).Item : undefined);
}
