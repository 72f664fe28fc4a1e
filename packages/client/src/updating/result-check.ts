/**
 * Refuses what an update function returns by mistake (SPEC, I1132). In `x => x.list.push(1)`, `x.n++` or `delete x.n`, the
 * expression's own result would replace the whole value.
 */
import { equalBytes } from "@kvorum/core/client";
import type { Codec } from "../codecs/codec.js";
import { ValidationError } from "../errors.js";
import type { Held } from "./target.js";

/**
 * `given`: what the function got, decoded from `start`. Returns a promise only for a result that may be meant.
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
  const [got, returned] = [kindOf(given), kindOf(result)];
  if (got === returned) return undefined;
  if (returned !== "null" && returned !== "an object") throw refusal(`got ${got} and returned ${returned}`);
  // Programs clear a value with null, and wrap a list in an object. But those do not change it first, as `x.note = null` and `list.pop()` do.
  return isUnchanged(codec, start, given).then((isMeant) => {
    if (!isMeant) throw refusal(`changed ${got} and returned ${returned}`);
  });
}

function kindOf(value: unknown): string {
  if (typeof value !== "object") return `a ${typeof value}`;
  return value === null ? "null" : Array.isArray(value) ? "an array" : "an object";
}

/** False also if that cannot be told. Both are encoded, because another program may have formatted the stored bytes. */
async function isUnchanged<T>(codec: Codec<T>, { bytes, contentType }: Held, given: T): Promise<boolean> {
  try {
    const before = new Uint8Array(await codec.encode(await codec.decode(new Uint8Array(bytes), { contentType })));
    return equalBytes(before, await codec.encode(given));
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
