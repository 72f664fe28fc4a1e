/** Validates JSON that comes from other members or other sites against an example value of the expected type. */
import { MalformedError } from "./bytes.js";

/**
 * Parses `json`, and checks that it has the same fields and types as `example`. Numbers must be non-negative integers.
 * Other fields are dropped, so a later release may add some. `defaults` supplies the fields that an earlier release
 * does not send.
 * @throws MalformedError
 */
export function parseLike<T>(example: T, json: string, defaults?: object): T {
  try {
    const value: unknown = JSON.parse(json);
    return like(example, defaults === undefined ? value : { ...defaults, ...(value as object) }) as T;
  } catch (error) {
    throw error instanceof SyntaxError ? new MalformedError("a text that is no JSON") : error;
  }
}

function like(example: unknown, value: unknown): unknown {
  const isAlike = typeof value === typeof example && value !== null && Array.isArray(value) === Array.isArray(example);
  if (!isAlike || (typeof value === "number" && !(Number.isSafeInteger(value) && value >= 0)))
    throw new MalformedError("a field that is missing or of another type");
  if (Array.isArray(example)) return (value as unknown[]).map((each) => like(example[0], each));
  if (typeof example !== "object") return value;
  const fields = value as Record<string, unknown>;
  return Object.fromEntries(Object.entries(example as object).map(([name, each]) => [name, like(each, fields[name])]));
}

/** Returns the result of `read`, or undefined if it throws a `MalformedError`. */
export function unlessMalformed<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}
