/** An update of a value that the schema rejects. Its function gets the value as it is stored, and must return a valid one (SPEC, I1222). */
import { accepted, decoded, encoded } from "../buckets/values.js";
import type { Codec } from "../codecs/codec.js";
import { hasFields, isList, member, namesIn, printOf, same } from "../codecs/edits/trees.js";
import { aidsOf, schemaOf, type ExactFormat } from "../codecs/merge-aids.js";
import { reasonOf, ValidationError } from "../errors.js";
import type { Deadline } from "../waits/deadline.js";
import { checkResult } from "./result-check.js";
import type { Held } from "./target.js";

/** The codec without its schema. It throws `refusal`, the error of a read, unless a schema may have caused that. */
export function uncheckedAfter<T>(refusal: unknown, codec: Codec<T>): Codec<T> {
  const unchecked = schemaOf(codec) && aidsOf(codec).unchecked;
  if (unchecked === undefined || !(refusal instanceof ValidationError && refusal.code === "bad-value")) throw refusal;
  return unchecked as Codec<T>;
}

/** The new bytes. If the value is not even JSON, or the function throws on it, this rejects with `refusal`, which names the cause. */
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
  // As in any edit, what the program cannot see or has left alone stays: it may belong to another version of the program.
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

/** `defineProperty` lets a field be called __proto__. */
function assign([owner, name, value]: Field): void {
  if (value === undefined) Reflect.deleteProperty(owner, name);
  else Object.defineProperty(owner, name, { value, enumerable: true, configurable: true });
}

/** The stored fields that `result` lacks or has in another form, although the function has not set them. */
function lostIn(result: unknown, returned: unknown, stored: unknown): Field[] {
  // Elements may have moved, so only what the function has returned tells which is which.
  if (isList(result) && isList(returned)) return result.flatMap((each, at) => lostIn(each, returned[at], returned[at]));
  if (!hasFields(result)) return [];
  return namesIn(stored).flatMap((name) => {
    const [now, own, old] = [result, returned, stored].map((each) => member(each, name));
    const isLost = !same(now, old) && (own === undefined || printOf(own) === printOf(old));
    const inside = lostIn(now, own, old);
    return isLost ? [[result, name, old] as const, ...inside] : inside;
  });
}
