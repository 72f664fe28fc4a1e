/**
 * Refuses what an update function returns by mistake (SPEC, I1132). In `x => x.list.push(1)`, `x.n++` or `delete x.n`, the
 * expression's own result would replace the whole value.
 */
import { equalBytes } from "@kvorum/core/client";
import type { Codec } from "../codecs/codec.js";
import { originOf } from "../codecs/edits/origins.js";
import { same } from "../codecs/edits/trees.js";
import { ValidationError } from "../errors.js";
import type { Held } from "./target.js";

/**
 * `given`: what the function got, decoded from `start`. Returns a promise only for a result of another kind.
 * @throws ValidationError `bad-value`
 */
export function checkResult<T>(
  codec: Codec<T>,
  start: Held | undefined,
  given: T | undefined,
  result: T,
): Promise<void> | undefined {
  if (result === undefined)
    throw new ValidationError(
      "bad-value",
      "the update function returned undefined: return the new value, or use delete",
    );
  if (start === undefined || typeof given !== "object" || given === null) return undefined;
  const got = kindOf(given);
  const returned = kindOf(result);
  if (got === returned) return undefined;
  // Programs clear a value with null, and wrap it in a list. But those do not change it first, as `x.note = null` and `list.pop()` do.
  return isUnchanged(codec, start, given).then((isMeant) => {
    if (!isMeant) throw refusal(`changed ${got} and returned ${returned}`);
  });
}

function kindOf(value: unknown): string {
  if (typeof value !== "object") return `a ${typeof value}`;
  return value === null ? "null" : Array.isArray(value) ? "an array" : "an object";
}

/** False also if that cannot be told. */
async function isUnchanged<T>(codec: Codec<T>, { bytes, contentType }: Held, given: T): Promise<boolean> {
  try {
    // A schema has kept a copy of what it gave. A second run of it would draw random defaults anew.
    const reading = originOf(given)?.reading;
    if (reading !== undefined) return same(reading.shown, given);
    const before = await codec.decode(new Uint8Array(bytes), { contentType });
    // Bytes also show changes of private fields. But a codec that encrypts gives other bytes each time.
    const encoded = async (value: T): Promise<Uint8Array> => new Uint8Array(await codec.encode(value));
    const old = await encoded(before);
    return equalBytes(old, await encoded(before)) ? equalBytes(old, await encoded(given)) : same(before, given);
  } catch {
    return false;
  }
}

function refusal(what: string): ValidationError {
  return new ValidationError(
    "bad-value",
    `the update function ${what}, so nothing was written: return the changed value, as in ` +
      "x => { x.list.push(1); return x; }, or use put to store another kind of value",
  );
}
