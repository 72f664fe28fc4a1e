/**
 * Implements the update of a stored value that the schema rejects. The update's function gets the value as it is
 * stored, without validation, and must return a valid one (I1222).
 */
import { accepted, decoded, encoded } from "../values.js";
import type { Codec } from "../../values/codecs/codec.js";
import { hasFields, isList, member, namesIn, printOf, same } from "../../values/codecs/edits/trees.js";
import { aidsOf, schemaOf, type ExactFormat } from "../../values/codecs/merge-aids.js";
import { reasonOf, ValidationError } from "../../base/errors.js";
import type { Deadline } from "../../base/waits/deadline.js";
import { checkResult } from "./result-check.js";
import type { Held } from "./target.js";

/**
 * Returns the codec without its schema, so that an update can decode and repair a value whose read has failed with the
 * error `refusal`. If the schema cannot have caused that error, this rethrows it.
 */
export function uncheckedAfter<T>(refusal: unknown, codec: Codec<T>): Codec<T> {
  const unchecked = schemaOf(codec) && aidsOf(codec).unchecked;
  if (unchecked === undefined || !(refusal instanceof ValidationError && refusal.code === "bad-value")) throw refusal;
  return unchecked as Codec<T>;
}

/**
 * Runs an update's `change` function on a stored value that the schema has rejected with `refusal`, and returns the
 * bytes to write. If the value cannot be decoded even without the schema, this rejects with `refusal` and adds advice
 * to its message. If the function throws, it also rejects with `refusal`, and adds the function's error to the message.
 */
export async function repaired<T>(
  codec: Codec<T>,
  { bytes, contentType, version }: Held,
  { refusal, change }: { readonly refusal: unknown; readonly change: (stored: T) => T | Promise<T> },
  deadline: Deadline,
): Promise<Uint8Array> {
  const unchecked = uncheckedAfter(refusal, codec);
  let next: T;
  let advice: (error: unknown) => string = () => "put or delete can replace it";
  try {
    const stored = await decoded(unchecked, { value: bytes, received: bytes, contentType, dot: "" }, version);
    advice = (error) => `the update function got it as it is stored, and threw: ${reasonOf(error)}`;
    next = await change(stored);
  } catch (error) {
    (refusal as Error).message += `; ${advice(error)}`;
    throw refusal;
  }
  await checkResult(codec, undefined, undefined, next);
  const valid = await encoded(codec, next, version);
  const shown = await accepted(codec, { bytes: valid, contentType }, deadline);
  // Encoding through the schema may have dropped stored fields that it does not know, or converted fields that the
  // update's function has not changed. Put their stored values back, because another version of the program may need
  // them. A field is put back only if the value, when it is decoded through the schema, stays the same with it.
  const exact = aidsOf(unchecked).exact as ExactFormat;
  const result = exact.decode(valid);
  const readsTheSame = async (): Promise<boolean> =>
    same(await codec.decode(exact.encode(result, undefined), { contentType }), shown);
  const restores = async (fields: readonly Field[]): Promise<boolean> => {
    const before = fields.map(([owner, name]): Field => [owner, name, member(owner, name)]);
    fields.forEach(assign);
    if (await readsTheSame().catch(() => false)) return true;
    before.forEach(assign);
    return false;
  };
  const lost = lostIn(result, next, exact.decode(bytes));
  if (!(await restores(lost))) for (const field of lost) await restores([field]);
  return exact.encode(result, undefined);
}

type Field = readonly [owner: object, name: string, value: unknown];

/**
 * Sets a field, or deletes it if the value is undefined. It uses `defineProperty`, so that a field may be called
 * `__proto__`.
 */
function assign([owner, name, value]: Field): void {
  if (value === undefined) Reflect.deleteProperty(owner, name);
  else Object.defineProperty(owner, name, { value, enumerable: true, configurable: true });
}

/**
 * Lists the fields of the old value `stored` that are missing or different in `result`, the new value as the schema has
 * encoded it, although the update's function has not given them a new value in what it `returned`. Each comes with its
 * stored value, so that it can be put back.
 */
function lostIn(result: unknown, returned: unknown, stored: unknown): Field[] {
  // The function may have reordered the list, so the stored elements cannot be matched by index. Compare with the
  // elements that the function has returned instead.
  if (isList(result) && isList(returned)) return result.flatMap((each, at) => lostIn(each, returned[at], returned[at]));
  if (!hasFields(result)) return [];
  return namesIn(stored).flatMap((name) => {
    const [now, own, old] = [result, returned, stored].map((each) => member(each, name));
    const isLost = !same(now, old) && (own === undefined || printOf(own) === printOf(old));
    const inside = lostIn(now, own, old);
    return isLost ? [[result, name, old] as const, ...inside] : inside;
  });
}
