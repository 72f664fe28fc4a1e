/** Checks the JSON types of a request's fields. A field of the wrong type gives a SerializationException. */
import { DynamoError } from "./errors.js";

export type JsonObject = Readonly<Record<string, unknown>>;

export const unreadable = (message: string): DynamoError => new DynamoError("SerializationException", message);

function mismatch(json: unknown, expected: string): DynamoError {
  if (Array.isArray(json)) return unreadable("Start of list found where not expected");
  if (json !== null && typeof json === "object") {
    return unreadable("Start of structure or map found where not expected");
  }
  const found = typeof json === "boolean" || json === null ? String(json) : typeof json;
  return unreadable(`${found.toUpperCase()}_VALUE cannot be converted to ${expected}`);
}

export function asString(json: unknown): string {
  if (typeof json !== "string") throw mismatch(json, "String");
  return json;
}

export function asBoolean(json: unknown): boolean {
  if (typeof json !== "boolean") throw mismatch(json, "Boolean");
  return json;
}

export function asNumber(json: unknown, expected: "Integer" | "Double"): number {
  if (typeof json !== "number") throw mismatch(json, expected);
  return json;
}

export function asArray(json: unknown): readonly unknown[] {
  if (!Array.isArray(json)) throw mismatch(json, "List");
  return json;
}

export function asObject(json: unknown): JsonObject {
  if (json === null || typeof json !== "object" || Array.isArray(json)) throw mismatch(json, "Map");
  return json as JsonObject;
}

/**
 * Like `object[name]`, for a name that a user chose. It finds only own properties, so `constructor` does not give what
 * every object inherits.
 */
export const own = <T>(object: Readonly<Record<string, T>>, name: string): T | undefined =>
  Object.hasOwn(object, name) ? object[name] : undefined;

/**
 * Like `object[name] = value`, for a name that a user chose. `__proto__` becomes an ordinary property, and does not
 * replace the prototype.
 */
export function setOwn<T>(object: Record<string, T>, name: string, value: T): void {
  if (name !== "__proto__") object[name] = value;
  else Object.defineProperty(object, name, { value, enumerable: true, writable: true, configurable: true });
}
