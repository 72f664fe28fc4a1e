/**
 * Describes the stored value that a program has edited, so that a write through a schema can keep what the program has
 * left unchanged.
 */
import { equalBytes } from "@kvorum/core/client";
import { ALL_BELOW, type Pointer } from "./defaults.js";
import { originOf, type Decoding } from "./origins.js";
import { Part, type Basis } from "./rebuild.js";
import { tried, type Steps } from "./steps.js";
import { hasFields, isList, printOf, same } from "./trees.js";

export interface Source {
  /**
   * The stored value that the program has edited. Undefined if there is no single such value, as when the program has
   * read siblings that are not JSON, and no resolver has picked one of them.
   */
  readonly bytes: Uint8Array | undefined;
  /**
   * The object that the codec's `decode` returned for `bytes`, even if the program has modified it since. It is needed
   * because a schema with random defaults would give another object if the bytes were decoded again.
   */
  readonly value?: unknown;
  /**
   * Earlier results of decoding `bytes`, in which the schema generated other random defaults than in `value`. The
   * program may have edited any of them.
   */
  readonly earlier?: readonly Decoding[] | undefined;
  /**
   * The encoded values of the key's siblings, newest first, if the read had several. A resolver or a user may have
   * copied parts of them into the edited value, and the write then stores those parts in their original form.
   */
  readonly siblings?: readonly Uint8Array[] | undefined;
  /**
   * True if `bytes` is not the value that the program has read, but a newer value of the key. That happens if this
   * process does not remember the program's read, and has read the key again. A difference from `bytes` may then be
   * another writer's change. It is never true for a strongly consistent key.
   */
  readonly isLater?: boolean;
  /**
   * Returns the paths at which a write must store the schema's defaults. Normally they are those that the bucket's
   * merge rules and indexes name, because the nodes do not know the defaults. Finding them costs a request, so this
   * function is called only if a value lacks a field that the schema adds. The list is empty if the token may not read
   * the bucket's settings.
   */
  readonly pointers?: (() => readonly Pointer[] | Promise<readonly Pointer[]>) | undefined;
}

/** As `pointers`, this makes a write store all of the schema's defaults. */
export const everyPath: Source["pointers"] = () => [ALL_BELOW];

/**
 * If a schema has random defaults, each decoding of one stored value gives another result. This many earlier results
 * are remembered, so that a write can tell those defaults from the program's own changes. If the program edits a still
 * older result, its random defaults count as changes by the program.
 */
const EARLIER_MAX = 16;

/**
 * Call it when the stored bytes of `source` have been decoded once more, to `value`. Returns the earlier results of
 * decoding them that must stay remembered ({@link Source.earlier}). The previous result is added to that list if it
 * differs from `value`, as it does with random defaults, because the program may still write an edit of it.
 */
export function earlierThan(value: unknown, source: Source | undefined): Source["earlier"] {
  const last = originOf(source?.value)?.reading;
  if (last === undefined || same(last.shown, originOf(value)?.reading.shown)) return source?.earlier;
  return [last, ...(source?.earlier ?? [])].slice(0, EARLIER_MAX);
}

/**
 * Prepares a write that edits the stored values in a `Source`. It pairs each of them with the schema's output for it,
 * as the program has read it, so that the program's changes can be found by comparison. `next` is the value that the
 * program writes. Undefined if there is no stored value that the schema accepts. The write then keeps nothing of what
 * is stored.
 */
export function* basisOf(
  { bytes, value, earlier = [], siblings = [] }: Source,
  next: unknown,
  schema: object,
  partOf: (bytes: Uint8Array) => Part | Promise<Part>,
): Steps<Basis | undefined> {
  const parts = new Map<Uint8Array | undefined, Part>();
  for (const each of bytes === undefined ? siblings : [bytes, ...siblings]) {
    const part = yield* tried(() => partOf(each));
    if (part !== undefined) parts.set(each, part);
  }
  if (parts.size === 0) return undefined;
  const isOf = (reading: Decoding, stored: Uint8Array | undefined): boolean =>
    reading.schema === schema && stored !== undefined && equalBytes(reading.bytes, stored);
  const known = new Map<Decoding, Part | undefined>();
  const rootOf = (reading: Decoding): Part | undefined => {
    if (!known.has(reading)) {
      const [, part] = [...parts].find(([stored]) => isOf(reading, stored)) ?? [];
      known.set(reading, part && new Part(part.stored, reading.shown));
    }
    return known.get(reading);
  };
  const last = originOf(value)?.reading;
  const others = earlier.filter((reading) => isOf(reading, bytes));
  const given = last && others.length > 0 ? likeliest([last, ...others], next) : last;
  const roots = [...parts].map(([stored, part]) => (given && isOf(given, stored) && rootOf(given)) || part);
  return { roots, isUnmerged: !parts.has(bytes), rootOf };
}

/**
 * Guesses which of several results of decoding the same bytes the program has edited. They differ if the schema has
 * random defaults. The guess is the result that has the most leaf values in common with the program's new value `next`.
 */
function likeliest(readings: readonly Decoding[], next: unknown): Decoding {
  const leavesOf = (value: unknown): string[] =>
    isList(value) || hasFields(value) ? Object.values(value).flatMap(leavesOf) : [printOf(value)];
  const kept = new Set(leavesOf(next));
  const scores = readings.map(({ shown }) => leavesOf(shown).filter((leaf) => kept.has(leaf)).length);
  return readings[scores.indexOf(Math.max(...scores))] as Decoding;
}
