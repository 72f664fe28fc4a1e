/** Reads the bytes of versions as JSON or as text, with their records. */
import { isUtf8, type TextCodec } from "../../base/bytes.js";
import { sharedLimits } from "../../base/limits.js";
import { isStartOfCopy } from "../../versions/actor.js";
import { kindOfValue } from "../../versions/reading/conflict.js";
import { vectorBytes } from "../../versions/vector-codec.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { parseJson, type Json } from "../values/json.js";
import { assignedTally } from "./assignments.js";
import { decodeRecord } from "./codec.js";
import { boundOf, creationOf, leafOf, type ChangeNode, type PathEntry } from "./record.js";
import { isBlindPut } from "./release-0.2.js";
import type { Skimmer } from "./skimming.js";
import type { MergeVersion } from "../types.js";

/**
 * A version's bytes, parsed as JSON or text if possible. Otherwise `reason` is the rest of a sentence about the value,
 * such as "is not UTF-8".
 */
export type Content =
  | { readonly kind: "json" | "text"; readonly value: Json; readonly source: string }
  | { readonly kind: "bytes"; readonly reason: string };

export function contentOf(version: Pick<MergeVersion, "value" | "contentType">, text: TextCodec): Content {
  const { value, contentType } = version;
  const kind = contentType === "application/json" ? "json" : kindOfValue(version, text);
  if (kind !== "json" && kind !== "text") return { kind: "bytes", reason: "is neither JSON nor text" };
  const source = text.decode(value, 0, value.length);
  if (source.includes("\ufffd") && !isUtf8(text, value)) return { kind: "bytes", reason: "is not UTF-8" };
  const parsed = kind === "json" ? parseJson(source) : undefined;
  if (parsed?.ok === true) return { kind, value: parsed.value, source };
  // A text may begin and end with brackets without being JSON. If its content type says text, treat it as text when it
  // does not parse.
  if (parsed === undefined || /^text\/(?!json)/i.test(contentType)) return { kind: "text", value: source, source };
  return { kind: "bytes", reason: parsed.reason };
}

/**
 * The version's record. If it has none, this makes one up, which says that the write may have changed anything, or that
 * it has created everything if its writer had seen nothing.
 */
export function recordOf(version: MergeVersion, text: TextCodec, skimmer?: typeof Skimmer): ChangeNode {
  const stored = decodeRecord(version, text, skimmer);
  if (stored !== undefined) return stored;
  const { dot, stamp } = version;
  const own = [dot];
  // For a version from the time of the upgrade from release 0.2, it is not known whether its write set its counters or
  // added to 0 (release-0.2.ts). Such a version is not treated as the creation of the value, so a merge reports a
  // conflict instead of guessing a sum.
  const isCreation = isFirst(version) && version.release02 !== "possibly";
  const root = isCreation ? creationOf(own, stamp) : leafOf(boundOf(own, own, stamp));
  if (isBlindPut(version)) root.entry = { ...(root.entry as PathEntry), tally: assignedTally(own, stamp) };
  return root;
}

/** Whether the version's writer had seen no other write of the key. */
export function isFirst({ dot, clock, origin }: MergeVersion): boolean {
  return dot.n === 1 && origin?.context !== true && clock.before(dot).isEmpty;
}

/**
 * An import or an undo restores earlier versions by writing copies of them (copies/copies.ts). This tells whether
 * `version` is such a copy, and its original was a first write: one whose writer had seen no other write of the key
 * (see {@link isFirst}).
 */
export function isCopyOfFirst(version: MergeVersion, text: TextCodec): boolean {
  const { entry, children } = recordOf(version, text);
  const last = entry?.earlier[0]?.since.at(-1);
  return children === undefined && entry?.isExact === true && last !== undefined && isStartOfCopy(last.actor);
}

/**
 * Whether the vector clock is large enough that it may have been pruned, and so may lack writes that its version has
 * seen.
 */
export function mayBeShortened(clock: VersionVector): boolean {
  return vectorBytes(clock) > sharedLimits.vectorBytesMax / 2;
}

/** The lines of a text, each with its line ending. */
export function linesOf(text: string): string[] {
  return text.match(/[^\n]*\n|[^\n]+/g) ?? [];
}

export function bytesOfText(source: string, text: TextCodec): Uint8Array {
  const room = new Uint8Array(source.length * 3);
  return room.slice(0, text.encodeInto(source, room, 0));
}
