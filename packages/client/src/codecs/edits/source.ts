/** What a write through a schema was made from. */
import { equalBytes } from "@kvorum/core/client";
import type { Pointer } from "./defaults.js";
import { originOf, type Decoding } from "./origins.js";
import { Part, type Basis } from "./rebuild.js";
import { tried, type Steps } from "./steps.js";
import { hasFields, isList, printOf, same } from "./trees.js";

export interface Source {
  /** The stored value that the program has edited. Undefined for siblings that have no merge. */
  readonly bytes: Uint8Array | undefined;
  /** What `decode` gave for it, even if the program has modified that since. A second call would draw random defaults anew. */
  readonly value?: unknown;
  /** Earlier reads of these bytes that have shown other random defaults. The program may have edited any of them. */
  readonly earlier?: readonly Decoding[] | undefined;
  /** The versions from which a resolver or a person may have taken parts, the newest first. */
  readonly siblings?: readonly Uint8Array[] | undefined;
  /** This is a later value than the one that the program has read. */
  readonly isLater?: boolean;
  /** Gives the paths that the bucket's rules and indexes name. It is called only if the value lacks a default. */
  readonly pointers?: (() => Promise<readonly Pointer[]>) | undefined;
}

/** For each version. A form that stems from a still earlier read stores its defaults as if its user had entered them. */
const EARLIER_MAX = 16;

/** The {@link Source.earlier} for a further read of the source's bytes, which has given `value`. */
export function earlierThan(value: unknown, source: Source | undefined): Source["earlier"] {
  const last = originOf(source?.value)?.reading;
  if (last === undefined || same(last.shown, originOf(value)?.reading.shown)) return source?.earlier;
  return [last, ...(source?.earlier ?? [])].slice(0, EARLIER_MAX);
}

/** Undefined if the schema can read nothing of the source. The program has then not seen it, and replaces it. */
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

/** The reading of which `next` has kept the most. */
function likeliest(readings: readonly Decoding[], next: unknown): Decoding {
  const leavesOf = (value: unknown): string[] =>
    isList(value) || hasFields(value) ? Object.values(value).flatMap(leavesOf) : [printOf(value)];
  const kept = new Set(leavesOf(next));
  const scores = readings.map(({ shown }) => leavesOf(shown).filter((leaf) => kept.has(leaf)).length);
  return readings[scores.indexOf(Math.max(...scores))] as Decoding;
}
