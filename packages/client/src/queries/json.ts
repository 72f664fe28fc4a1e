/** Converts between a program's values and the exact JSON of queries. */
import { isJsonList, isJsonObject, JsonNumber, parseJson, sharedLimits, type Json } from "@kvorum/core/client";
import { ValidationError } from "../base/errors.js";
import { hasFields, isInstance, isObject } from "../values/codecs/edits/trees.js";

/**
 * Converts a part of a query, whose place in it is `at`. It refuses a value that `JSON.stringify` would drop or
 * distort, because the filter would then select other documents than the program has meant.
 * @throws ValidationError
 */
export function jsonOf(value: unknown, at: string, depth = 0): Json {
  const refuse = (why: string): never => {
    throw new ValidationError("bad-parameter", `${at.slice(0, 200)} ${why}`);
  };
  if (depth > sharedLimits.jsonDepthMax) return refuse("is nested too deeply");
  if (value === null || typeof value === "string" || typeof value === "boolean" || Number.isFinite(value))
    return value as Json;
  if (typeof value === "bigint") return parsed(String(value));
  if (value === undefined) return refuse("is undefined: leave the condition out, or match a missing value with null");
  // Unlike `map`, `Array.from` also visits the holes of a list.
  if (Array.isArray(value)) return Array.from(value, (each, place) => jsonOf(each, `${at}[${place}]`, depth + 1));
  if (value instanceof RegExp) return refuse("is a regular expression: use $beginsWith or search");
  if (value instanceof Date && Number.isNaN(value.getTime())) return refuse("is an invalid date");
  if (isObject(value) && "toJSON" in value && typeof value.toJSON === "function")
    return jsonOf((value.toJSON as () => unknown)(), at, depth + 1);
  if (!hasFields(value) || isInstance(value))
    return refuse(
      `is ${isObject(value) ? `a ${value.constructor.name}` : typeof value === "number" ? value : `a ${typeof value}`}, which JSON cannot hold`,
    );
  return Object.fromEntries(
    Object.entries(value).map(([name, each]) => [name, jsonOf(each, `${at}.${name}`, depth + 1)]),
  );
}

/** Parses JSON that a node or a codec has written. */
export function parsed(text: string): Json {
  const result = parseJson(text);
  if (result.ok) return result.value;
  throw new ValidationError("bad-value", `the value ${result.reason}`);
}

/** An integer that a number would round becomes a bigint. */
export function valueOf(json: Json): unknown {
  if (json instanceof JsonNumber) {
    const isRounded = /^-?\d+$/.test(json.text) && !Number.isSafeInteger(Number(json.text));
    return isRounded ? BigInt(json.text) : Number(json.text);
  }
  if (isJsonList(json)) return json.map(valueOf);
  return isJsonObject(json)
    ? Object.fromEntries(Object.entries(json).map(([name, each]) => [name, valueOf(each)]))
    : json;
}
