/**
 * Remembers the numbers that reads have rounded, so that no write stores the rounded form. A read must not fail for them: many programs never look at
 * the id of 19 digits beside the field that they want. A JavaScript number cannot carry a mark, so it is recognised by its value.
 */
import { isExact, isInteger, isLong, isLost } from "@kvorum/core/checks";
import { Recent } from "../transports/recent.js";
import type { Codec } from "./codec.js";

/** The numbers of one read, each with the ways in which it was written in the stored versions. */
export type ReadNumbers = Map<number, Set<string>>;

const REMEMBERED = 100_000;
/** By the context of the read, for writes that replace what was read. */
const byContext = new Recent<ReadNumbers>(REMEMBERED / 10);
/** For all other writes, such as a copy to another key. Only numbers that a program would not have by chance. */
const byValue = new Recent<string>(REMEMBERED);
let count = 0;

/** `tokens`: the numbers of a stored value as text, where at least one is not exact. */
export function remember(tokens: readonly string[], context: string | undefined): void {
  const read: ReadNumbers = readWith(context) ?? new Map();
  for (const token of tokens) {
    const number = Number(token);
    read.set(number, (read.get(number) ?? new Set<string>()).add(token));
    if (!isLost(token) || !(isLong(number) || isUnsafe(number))) continue;
    if (byValue.get(String(number)) === undefined) count++;
    byValue.set(String(number), token);
  }
  if (context !== undefined) byContext.set(context, read);
}

export function readWith(context: string | null | undefined): ReadNumbers | undefined {
  return typeof context === "string" ? byContext.get(context) : undefined;
}

/** The codecs of this client take the numbers of the read as a second argument, which is no part of {@link Codec}. */
export function encodeWith<T>(
  codec: Codec<T>,
  value: T,
  read: ReadNumbers | undefined,
): Uint8Array | Promise<Uint8Array> {
  if (read === undefined) return codec.encode(value);
  return (codec as { encode(value: T, read: ReadNumbers): Uint8Array | Promise<Uint8Array> }).encode(value, read);
}

/**
 * The stored digits of a long fraction, to be written in its place. Integers get none: `n + 1` is the same JavaScript number as `n`, so the
 * increment would be lost.
 */
export function digitsFor(number: number, read: ReadNumbers | undefined): string | undefined {
  const [token, other] = read?.get(number) ?? [];
  return token !== undefined && other === undefined && !isInteger(token) && isLong(number) && !isExact(token)
    ? token
    : undefined;
}

/** The stored number that writing `number` would round, if there is one. */
export function roundedBy(number: number, read: ReadNumbers | undefined): string | undefined {
  if (read !== undefined) {
    if (digitsFor(number, read) !== undefined) return undefined;
    const same = read.get(number);
    // An integer of this size that was not read has been computed from one that was.
    const tokens = same ?? (isUnsafe(number) ? [...read.values()].flatMap((each) => [...each].filter(isInteger)) : []);
    const lost = [...tokens].find(isLost);
    if (lost !== undefined || same !== undefined) return lost;
  }
  if (count === 0) return undefined;
  const mayBeForgotten = count > REMEMBERED / 2 && isUnsafe(number) && isLong(number) && isInteger(String(number));
  return byValue.get(String(number)) ?? (mayBeForgotten ? `of about ${number}` : undefined);
}

function isUnsafe(number: number): boolean {
  return Math.abs(number) > Number.MAX_SAFE_INTEGER;
}
