/** How Keyv's values are stored, and when they end. */
import { deserialize, serialize } from "node:v8";
import { utf8 } from "#platform";
import { strictText } from "../codecs/utf8.js";
import { lasting, until, type Draft, type Stored } from "./changes.js";

const TEXT_TYPE = "text/plain; charset=utf-8";
/** For a Keyv without serialization, which passes objects. */
const CLONE_TYPE = "application/x-v8-serialized";

/** Undefined if the value has ended already. `mark` is added to the content type. */
export function draftOf(value: unknown, ttlMs: number | undefined, mark: string): Draft | undefined {
  if (ttlMs !== undefined && ttlMs < 0) return undefined;
  const stored =
    typeof value === "string"
      ? { value: utf8(value), contentType: TEXT_TYPE + mark }
      : { value: serialize(value), contentType: CLONE_TYPE + mark };
  if (ttlMs === undefined) return stored;
  // A time to live is right whatever this machine's clock says, but counts whole seconds. So it serves where the value tells its exact end.
  const isExact = endOf(value) !== undefined;
  return { ...stored, ...(isExact ? lasting(Math.max(1, ttlMs / 1000)) : until(Date.now() + ttlMs)) };
}

/** Undefined if there is none, or it has ended. */
export function valueIn(stored: Stored | undefined): unknown {
  if (stored === undefined) return undefined;
  const isClone = stored.contentType.startsWith(CLONE_TYPE);
  const value: unknown = isClone ? deserialize(stored.value) : strictText.decode(stored.value);
  return Date.now() > (endOf(value) ?? stored.expires ?? Infinity) ? undefined : value;
}

/** The expiry in Keyv's default serialization, `{"value":…,"expires":…}`. */
function endOf(value: unknown): number | undefined {
  if (typeof value !== "string" || !value.startsWith('{"value":')) return undefined;
  const [, end] = /,"expires":([\d.]+)}$/.exec(value.slice(-48)) ?? [];
  return end === undefined ? undefined : Number(end);
}
