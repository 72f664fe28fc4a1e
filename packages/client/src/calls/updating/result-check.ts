/**
 * Rejects a value that an update function has returned by mistake (I1132). For example, `x => x.list.push(1)`
 * returns a number, which would replace the whole value. The same happens with `x => x.n++` and `x => delete x.n`.
 */
import { equalBytes } from "@kvorum/core/client";
import type { Codec } from "../../values/codecs/codec.js";
import { originOf } from "../../values/codecs/edits/origins.js";
import { same } from "../../values/codecs/edits/trees.js";
import { ValidationError } from "../../base/errors.js";
import type { Held } from "./target.js";

/**
 * Checks the `result` of an update function. `given` is the argument that the function got, decoded from the stored
 * value `start`. The result is rejected if it is undefined, or if the function has modified its argument and then
 * returned a different type, such as a number for an object. The latter catches mistakes such as `x => x.list.push(1)`.
 * A promise is returned only if the types differ, and the argument must be checked for a modification.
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
  // A different type can be intended: a program may clear a value with null, or wrap it in a list. But such a function
  // does not modify its argument first, as the mistakes `x => (x.note = null)` and `list => list.pop()` do.
  return isUnchanged(codec, start, given).then((isMeant) => {
    if (!isMeant) throw refusal(`changed ${got} and returned ${returned}`);
  });
}

function kindOf(value: unknown): string {
  if (typeof value !== "object") return `a ${typeof value}`;
  return value === null ? "null" : Array.isArray(value) ? "an array" : "an object";
}

/**
 * Whether the update function has left its argument `given` unmodified, compared with the stored bytes. If so, a result
 * of another type is taken as intended, and not as a mistake. Returns false if that cannot be determined.
 */
async function isUnchanged<T>(codec: Codec<T>, { bytes, contentType }: Held, given: T): Promise<boolean> {
  try {
    // If the argument was decoded through a schema, compare it with the copy of the schema's output that was made then.
    // Decoding again could give another value, because a schema may fill in missing fields with random ones, such as
    // IDs.
    const reading = originOf(given)?.reading;
    if (reading !== undefined) return same(reading.shown, given);
    const before = await codec.decode(new Uint8Array(bytes), { contentType });
    // Compare the encoded bytes, which also reveal changes of private fields. If the codec gives different bytes each
    // time, as one that encrypts does, compare the values instead.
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
