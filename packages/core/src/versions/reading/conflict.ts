/**
 * What a person must know to choose between the versions of a key: their content, and what each writer had seen, which
 * explains why there are several (Dynamo §4.4). The explanation contains nothing that the versions do not prove. It is
 * derived only from their clocks, and from each one's `origin`, which says, for example, whether a fallback coordinated
 * the write, and whether the writer had read the key.
 */
import type { TextCodec } from "../../base/bytes.js";
import { isItemsBucket } from "../../base/names.js";
import { COPIED_INSTANCE } from "../actor.js";
import { live, versionsOf, type KeyState } from "../key-state.js";
import { JSON_TYPES, looksLikeJson, mediaTypeOf, TEXTUAL, UNSPECIFIC } from "../media-types.js";
import { compareAge, type Sibling } from "../sibling.js";
import { orderVectors, VersionVector } from "../version-vector.js";

/**
 * The kinds of content that the conflicting values of a key can have. `mixed` means that they are not all of one kind.
 */
export const contentKinds = ["json", "text", "image", "binary", "mixed"] as const;
export type ContentKind = (typeof contentKinds)[number];

/**
 * Why a key has concurrent versions, as it is explained to a person:
 *
 * - `delete`: a writer changed the key while another one deleted it.
 * - `no-read`: a writer had read nothing.
 * - `stand-in`: a fallback coordinated one of the writes, since it could reach no owner of the key.
 * - `same-version`: all writers had seen the same versions.
 * - `old-version`: a writer had seen less than another one.
 * - `crossed`: each writer had seen a write that the other one had not.
 * - `unknown`: the clocks no longer say what a writer had seen, or are too many to compare.
 */
export const conflictReasons = [
  "none",
  "delete",
  "no-read",
  "stand-in",
  "same-version",
  "old-version",
  "crossed",
  "unknown",
] as const;
export type ConflictReason = (typeof conflictReasons)[number];

/** A group of concurrent versions whose writers had all seen the same earlier writes. Those writes are their *base*. */
export interface Base {
  /**
   * The concurrent versions whose writers had all seen the same earlier writes, as indexes into
   * {@link ConflictStory.versions}.
   */
  readonly versions: readonly number[];
  /**
   * Each `Base` groups the concurrent versions of a key whose writers had all seen the same earlier writes. These are
   * the other groups whose writers had seen only a part of what this group's writers had, as indexes into
   * {@link ConflictStory.bases}.
   */
  readonly after: readonly number[];
  /**
   * A `Base` groups the concurrent versions of a key whose writers had all seen the same earlier writes. This says
   * whether those writers had seen no earlier write at all.
   */
  readonly blind: boolean;
}

export interface ConflictStory {
  /** The concurrent versions, oldest first. A delete is included only if it conflicts with a concurrent update. */
  readonly versions: readonly Sibling[];
  readonly reason: ConflictReason;
  readonly bases: readonly Base[];
}

/**
 * Whether a concurrent delete hides the key's values from readers. That happens only in a DynamoDB table, if the delete
 * is the newest version. In other buckets, a value survives a concurrent delete.
 */
export function isHiddenByDelete(bucket: string, state: KeyState): boolean {
  return isItemsBucket(bucket) && versionsOf(state).toSorted(compareAge).at(-1)?.deleted === true;
}

/**
 * The tombstones of a state that conflict with a concurrent update. Normally a delete conflicts only with an update
 * whose writer had read a value that the delete removes, and not with a write that creates the key anew (see
 * {@link racedAmong}).
 *
 * In a DynamoDB table, readers see no item if the newest of its concurrent versions is a delete. A value that is hidden
 * in this way is in conflict even if it has created the key anew, so all tombstones are returned then.
 */
export function racedDeletes(bucket: string, state: KeyState): readonly Sibling[] {
  if (state.siblings.length < 2 || !state.siblings.some(({ deleted }) => deleted)) return [];
  const versions = versionsOf(state);
  if (!isHiddenByDelete(bucket, state)) return racedAmong(versions);
  return versions.some(({ deleted }) => !deleted) ? versions.filter(({ deleted }) => deleted) : [];
}

/**
 * Selects the deletes among concurrent versions that conflict with an update. A delete conflicts with an update if the
 * update's writer had read a write that the delete removes, but had not seen the delete. So a write that creates the
 * key anew, without having read the old value, conflicts with no delete, and neither do later edits of the new value.
 */
export function racedAmong<Version extends Pick<Sibling, "dot" | "clock"> & { readonly deleted?: boolean }>(
  versions: readonly Version[],
): readonly Version[] {
  const deletes = versions.filter(({ deleted }) => deleted === true);
  if (deletes.length === 0) return deletes;
  const read = versions.reduce((all, each) => (each.deleted ? all : all.union(pastOf(each))), VersionVector.EMPTY);
  return deletes.filter(({ dot, clock }) => !read.covers(dot) && !read.intersection(clock).isEmpty);
}

export function conflictStory(bucket: string, state: KeyState, nowMs: number): ConflictStory {
  const values = live(state, nowMs);
  const deletes = values.length === 0 ? [] : racedDeletes(bucket, state);
  const versions = [...values, ...deletes].sort(compareAge);
  const pasts = versions.map(pastOf);
  const bases = basesOf(pasts);
  return { versions, bases, reason: reasonOf(versions, pasts, bases) };
}

/** Everything that the version's writer had seen of this key. */
function pastOf({ clock, dot }: Pick<Sibling, "dot" | "clock">): VersionVector {
  return VersionVector.ofLifetimes(clock.before(dot).lifetimes.filter(({ instance }) => instance !== COPIED_INSTANCE));
}

/**
 * The most steps that are spent on comparing what the writers of a key's versions had seen. A thousand clocks of the
 * usual size need fewer. Beyond this, the reason for the conflict is reported as `unknown`.
 */
const COMPARED_MAX = 4_000_000;

function areComparable(pasts: readonly VersionVector[], bases: number): boolean {
  const runs = pasts.flatMap(({ lifetimes }) => lifetimes).reduce((sum, events) => sum + events.runs.length / 2, 0);
  return bases * runs <= COMPARED_MAX;
}

function basesOf(pasts: readonly VersionVector[]): readonly Base[] {
  const groups: { past: VersionVector; first: number; versions: number[] }[] = [];
  for (const [at, past] of [...pasts.entries()].sort((a, b) => orderVectors(a[1], b[1]))) {
    const last = groups.at(-1);
    if (last?.past.equals(past)) last.versions.push(at);
    else groups.push({ past, first: at, versions: [at] });
  }
  groups.sort((a, b) => a.first - b.first);
  const others = areComparable(pasts, groups.length) ? groups : [];
  return groups.map(({ past, versions }) => ({
    versions,
    after: others.flatMap((other, at) => (other.past !== past && past.dominates(other.past) ? at : [])),
    blind: past.isEmpty,
  }));
}

function reasonOf(
  versions: readonly Sibling[],
  pasts: readonly VersionVector[],
  bases: readonly Base[],
): ConflictReason {
  if (versions.length < 2) return "none";
  if (versions.some(({ deleted }) => deleted)) return "delete";
  // If a writer sent a context, but its version's clock shows no earlier write, then the clock was truncated. It no
  // longer tells what the writer had seen, so the reason for the conflict is unknown.
  if (versions.some(({ origin }, at) => origin.context && pasts[at]?.isEmpty === true)) return "unknown";
  if (pasts.some((past) => past.isEmpty)) return "no-read";
  if (versions.some(({ origin }) => origin.fallback)) return "stand-in";
  if (bases.length === 1) return "same-version";
  if (!areComparable(pasts, bases.length)) return "unknown";
  return bases.some(({ after }) => after.length > 0) ? "old-version" : "crossed";
}

export function contentKindOf(versions: readonly Sibling[], text: TextCodec): ContentKind {
  const kinds = new Set(versions.filter(({ deleted }) => !deleted).map((version) => kindOfValue(version, text)));
  const [only] = kinds;
  return kinds.size === 1 && only !== undefined ? only : "mixed";
}

const SNIFFED_BYTES = 512;

/** Whether the content type says that a value is JSON or text. */
export function isJsonOrText(contentType: string): boolean {
  if (contentType === "application/octet-stream") return false;
  const type = mediaTypeOf(contentType);
  return JSON_TYPES.test(type) || TEXTUAL.test(type);
}

/** Classifies a value by its content type, or by its first bytes if the content type is a generic one. */
export function kindOfValue(
  { contentType, value }: Pick<Sibling, "contentType" | "value">,
  text: TextCodec,
): ContentKind {
  const type = mediaTypeOf(contentType);
  if (JSON_TYPES.test(type)) return "json";
  if (type.startsWith("image/")) return "image";
  const isText = TEXTUAL.test(type) || (UNSPECIFIC.test(type) && looksLikeText(value, text));
  if (!isText) return "binary";
  return looksLikeJson(value) ? "json" : "text";
}

function looksLikeText(value: Uint8Array, text: TextCodec): boolean {
  const start = value.subarray(0, SNIFFED_BYTES);
  if (start.some((byte) => byte < 0x20 && byte !== 0x09 && byte !== 0x0a && byte !== 0x0d)) return false;
  // To guess whether a value is text, only its first bytes are decoded. Invalid UTF-8 decodes to U+FFFD, and shows that
  // the value is binary. The exception is at the end of those bytes, where a character of a longer value may be cut in
  // two.
  const decoded = text.decode(start, 0, start.length);
  const broken = decoded.indexOf("\ufffd");
  return broken === -1 || (value.length > SNIFFED_BYTES && broken >= decoded.length - 3);
}
