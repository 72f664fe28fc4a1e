/**
 * Remembers the decimal fractions that were rounded when a value was decoded, so that a write can restore the stored
 * digits, or fail instead of storing the rounded number. Only the fractions of this process's recent reads are
 * remembered. The read itself must not fail, because a program that computes with fractions expects them to be
 * approximate. A JavaScript number cannot be tagged, so a rounded one is recognized by its value.
 */
import { isExact, isLong, isLost } from "@kvorum/core/checks";
import { Recent } from "../../base/recent.js";
import type { Codec } from "./codec.js";

/**
 * The numbers in the JSON that one read has returned, for a read that had to round at least one of them. Each
 * JavaScript number maps to the stored texts that were parsed to it, so that a write can restore those digits, or
 * refuse to store the rounded number.
 */
export type ReadNumbers = Map<number, Set<string>>;

const REMEMBERED = 100_000;
/**
 * For recent reads that had to round a number, by their causal context: the stored texts of their numbers. A write with
 * that context uses them to restore the stored digits, or to refuse to store a rounded number.
 */
const byContext = new Recent<ReadNumbers>(REMEMBERED / 10);
/**
 * The stored text of numbers that a read has rounded, by their rounded value. It lets a write without that read's
 * context, such as a copy to another key, detect that it would store a rounded number. The map has only numbers so long
 * or large that a program would not produce them by chance.
 */
const byValue = new Recent<string>(REMEMBERED);
let hasRounded = false;

/**
 * Remembers the numbers of a stored value in which a read had to round at least one, so that later writes can recognize
 * them. `tokens` are the numbers' stored texts, and `context` is the read's causal context.
 */
export function remember(tokens: readonly string[], context: string | undefined): void {
  const read: ReadNumbers = readWith(context) ?? new Map();
  for (const token of tokens) {
    const number = Number(token);
    read.set(number, (read.get(number) ?? new Set<string>()).add(token));
    if (!isLost(token) || !(isLong(number) || isUnsafe(number))) continue;
    hasRounded = true;
    byValue.set(String(number), token);
  }
  if (context !== undefined) byContext.set(context, read);
}

export function readWith(context: string | null | undefined): ReadNumbers | undefined {
  return typeof context === "string" ? byContext.get(context) : undefined;
}

/**
 * Calls `codec.encode`. If the value comes from a read that had to round a number, `read` has the stored text of each
 * number in that read. It is passed as a second argument, so that the codec can restore the stored digits, or refuse to
 * store a rounded number. Only this package's codecs use that argument, which is not part of {@link Codec}.
 */
export function encodeWith<T>(
  codec: Codec<T>,
  value: T,
  read: ReadNumbers | undefined,
): Uint8Array | Promise<Uint8Array> {
  if (read === undefined) return codec.encode(value);
  return (codec as { encode(value: T, read: ReadNumbers): Uint8Array | Promise<Uint8Array> }).encode(value, read);
}

/**
 * If a read has rounded a stored number to `number`, returns the stored digits, so that a write can restore them. That
 * is done only if `number` has at least 14 significant digits, because a program could have produced a shorter one by
 * chance. `read` has the stored texts of that read's numbers. Undefined if several different texts were parsed to
 * `number`.
 */
export function digitsFor(number: number, read: ReadNumbers | undefined): string | undefined {
  const [token, other] = read?.get(number) ?? [];
  return token !== undefined && other === undefined && isLong(number) && !isExact(token) ? token : undefined;
}

/**
 * If `number` seems to be the rounded form of a stored number, returns that number's text for an error message.
 * Undefined if no remembered read has lost digits in parsing it, or if the write can restore them ({@link digitsFor}).
 * `read` has the stored texts of the numbers in the read that the write is based on.
 */
export function roundedBy(number: number, read: ReadNumbers | undefined): string | undefined {
  if (read !== undefined) {
    if (digitsFor(number, read) !== undefined) return undefined;
    const same = read.get(number);
    if (same !== undefined) return [...same].find(isLost);
  }
  return hasRounded ? byValue.get(String(number)) : undefined;
}

function isUnsafe(number: number): boolean {
  return Math.abs(number) > Number.MAX_SAFE_INTEGER;
}
