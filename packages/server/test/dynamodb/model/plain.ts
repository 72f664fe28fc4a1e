/** Writes DynamoDB's values as JavaScript's, so that tests read like the items they are about. */
import { DynamoError } from "../../../src/dynamodb/model/errors.js";
import { readItem } from "../../../src/dynamodb/model/values/read.js";
import type { AttributeValue, Item } from "../../../src/dynamodb/model/values/value.js";

export function valueOf(plain: unknown): AttributeValue {
  if (plain === null) return { NULL: true };
  if (typeof plain === "string") return { S: plain };
  if (typeof plain === "number") return { N: String(plain) };
  if (typeof plain === "boolean") return { BOOL: plain };
  if (plain instanceof Uint8Array) return { B: Buffer.from(plain).toString("base64") };
  if (Array.isArray(plain)) return { L: plain.map(valueOf) };
  if (!(plain instanceof Set)) return { M: itemOf(plain as object) };
  const members = [...plain].map((member) => Object.entries(valueOf(member))[0] as [string, string]);
  return { [`${members[0]?.[0]}S`]: members.map(([, text]) => text) };
}

export const itemOf = (plain: object): Item =>
  readItem(Object.fromEntries(Object.entries(plain).map(([name, value]) => [name, valueOf(value)])));

export const set = (...members: unknown[]): Set<unknown> => new Set(members);
export const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);

/** The message of the error of this type that `run` throws. */
export function refusal(run: () => unknown, type = "ValidationException"): string {
  try {
    run();
  } catch (error) {
    if (error instanceof DynamoError && error.type === type) return error.message;
    throw error;
  }
  throw new Error(`no ${type} was thrown`);
}
