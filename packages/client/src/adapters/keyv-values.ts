/** How Keyv's values are stored, and when they expire. */
import { deserialize, serialize } from "node:v8";
import { utf8 } from "#platform";
import { strictText } from "../values/codecs/utf8.js";
import { lasting, until, type Draft, type Stored } from "./changes.js";

const TEXT_TYPE = "text/plain; charset=utf-8";
/**
 * The content type for values other than strings, which a Keyv passes if its serialization is turned off. They are
 * stored in V8's serialization format.
 */
const CLONE_TYPE = "application/x-v8-serialized";

/**
 * Converts a value that the library Keyv stores into the bytes and the expiry to write. Returns undefined if the value
 * has already expired (`ttlMs` is negative). `mark` is a suffix for the content type that identifies the value's Keyv
 * namespace, or empty.
 */
export function draftOf(value: unknown, ttlMs: number | undefined, mark: string): Draft | undefined {
  if (ttlMs !== undefined && ttlMs < 0) return undefined;
  const stored =
    typeof value === "string"
      ? { value: utf8(value), contentType: TEXT_TYPE + mark }
      : { value: serialize(value), contentType: CLONE_TYPE + mark };
  if (ttlMs === undefined) return stored;
  // Prefer a TTL to an expiration time, because it does not depend on this machine's clock. But a TTL is rounded up to
  // whole seconds. So use it only if the value contains its exact expiration time, by which `valueIn` hides an expired
  // value until the cluster removes it.
  const isExact = endOf(value) !== undefined;
  return { ...stored, ...(isExact ? lasting(Math.max(1, ttlMs / 1000)) : until(Date.now() + ttlMs)) };
}

/** Decodes a stored Keyv value. Returns undefined if nothing is stored, or if the value has expired. */
export function valueIn(stored: Stored | undefined): unknown {
  if (stored === undefined) return undefined;
  const isClone = stored.contentType.startsWith(CLONE_TYPE);
  const value: unknown = isClone ? deserialize(stored.value) : strictText.decode(stored.value);
  return Date.now() > (endOf(value) ?? stored.expires ?? Infinity) ? undefined : value;
}

/**
 * Extracts the expiration time, in milliseconds since the epoch, from a value in Keyv's default serialization,
 * `{"value":…,"expires":…}`. Returns undefined for any other value.
 */
function endOf(value: unknown): number | undefined {
  if (typeof value !== "string" || !value.startsWith('{"value":')) return undefined;
  const [, end] = /,"expires":([\d.]+)}$/.exec(value.slice(-48)) ?? [];
  return end === undefined ? undefined : Number(end);
}
