/** The MessagePack codec. It reads a 64-bit integer as a number if that is safe, and otherwise as a bigint. */
import { decode, encode, ExtData } from "@msgpack/msgpack";
import type { Codec } from "./codec.js";
import { withAids } from "./merge-aids.js";
import type { ReadNumbers } from "./rounded.js";
import { msgpackFormat, refuseChange } from "./value-check.js";

/** MessagePack's type bytes for uint 64 and int 64. */
const UINT64 = 0xcf;
const INT64 = 0xd3;

export function msgpackCodec(hasSchema: boolean, bigint: boolean): Codec<unknown> {
  const format = { ...msgpackFormat, keepsBigint: hasSchema || bigint };
  const write = (value: unknown, read?: ReadNumbers): Uint8Array => {
    if (value === undefined) throw new TypeError("undefined cannot be encoded as MessagePack");
    const bytes =
      (bigint ? undefined : withoutBigints(value)) ??
      encode(mapNumbers(value, widened), { ignoreUndefined: true, useBigInt64: true });
    refuseChange(format, value, read);
    return bytes;
  };
  const parse = (bytes: Uint8Array): unknown => {
    if (!bytes.includes(UINT64) && !bytes.includes(INT64)) return decode(bytes);
    return mapNumbers(decode(bytes, { useBigInt64: true, mapKeyConverter: keyOf }), (number) =>
      Number.isSafeInteger(Number(number)) ? Number(number) : number,
    );
  };
  const codec: Codec<unknown> = {
    contentType: "application/msgpack",
    writes: (contentType) => /^[^;]*[/+](x-|vnd\.)?msgpack\b/i.test(contentType),
    encode: write,
    decode: parse,
  };
  return withAids({ exact: { decode: parse, encode: write } }, codec);
}

/**
 * Encodes a value in the fast way, which does not support bigints. Undefined if that fails, as it does for a bigint.
 */
function withoutBigints(value: unknown): Uint8Array | undefined {
  try {
    return encode(value, { ignoreUndefined: true });
  } catch {
    // The caller tries again with bigints allowed. If a bigint was not the cause, that attempt throws the same error.
    return undefined;
  }
}

function keyOf(key: unknown): string {
  if (typeof key === "string" || typeof key === "number" || typeof key === "bigint") return String(key);
  throw new TypeError(`a key of a map is a string or a number, not ${typeof key}`);
}

/**
 * Prepares a number for encoding with the library's option `useBigInt64`. A safe integer outside the signed 32-bit
 * range becomes a bigint, because with that option the library writes a number that needs more than 32 bits as a float.
 * A bigint beyond 64 bits is rejected, because the library would silently truncate it.
 */
function widened(number: number | bigint): number | bigint {
  if (typeof number === "number")
    return Number.isSafeInteger(number) && (number | 0) !== number ? BigInt(number) : number;
  if (number >= -(2n ** 63n) && number < 2n ** 64n) return number;
  throw new TypeError(`${number} does not fit the 64 bits of MessagePack`);
}

function mapNumbers(value: unknown, change: (number: number | bigint) => unknown): unknown {
  if (typeof value === "number" || typeof value === "bigint") return change(value);
  if (Array.isArray(value)) return value.map((item) => mapNumbers(item, change));
  if (typeof value !== "object" || value === null || msgpackFormat.fateOf(value) !== "fields") return value;
  // Copying the fields would turn an `ExtData`, the library's class for extension types, into a plain object.
  if (value instanceof ExtData) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, mapNumbers(field, change)]));
}
