/** Merges the pages of conflicts from all members into one page. */
import { decodeBase64url, encodeBase64url } from "../../base/base64url.js";
import { MalformedError, Reader, Writer } from "../../base/bytes.js";
import { namesOf } from "../../base/key-id.js";
import type { Primitives } from "../../base/primitives.js";
import { conflictReasons, contentKinds } from "../../versions/reading/conflict.js";
import type { ConflictEntry, ListedConflicts, MessageOf } from "../../wire/messages.js";
import type { ConflictQuery, ConflictView, ConflictViews } from "../api/api.js";
import { placesInOrder } from "../conflicts/conflict-page.js";

/**
 * Builds the request for a page of conflicts that is sent to each member. Undefined if the query's cursor is invalid.
 */
export function conflictRequest(
  { text }: Primitives,
  query: ConflictQuery,
  nowMs: number,
): MessageOf<"conflicts"> | undefined {
  const { bucket = "", limit, cursor, order = "key", deletes = false, ageMs = 0, only, except, merges } = query;
  const after = cursor === undefined ? FIRST : placeOf(text, cursor);
  if (after === undefined) return undefined;
  const scope = only !== undefined ? "only" : except !== undefined ? "except" : "all";
  const hashes = (only ?? except ?? []).map(({ hash }) => hash);
  // Without a minimum age, all conflicts are listed, also those that a member with a fast clock has stamped with a
  // future time.
  const untilMs = ageMs === 0 ? Number.MAX_SAFE_INTEGER : Math.max(0, nowMs - ageMs);
  return {
    kind: "conflicts",
    bucket,
    limit,
    order,
    deletes,
    untilMs,
    scope,
    hashes,
    ...after,
    ...(merges !== undefined && { merges }),
  };
}

export function mergeConflicts(
  primitives: Primitives,
  { order, limit, merges }: MessageOf<"conflicts">,
  pages: readonly ListedConflicts[],
): ConflictViews {
  const merged = new Map<string, ConflictEntry>();
  for (const { conflicts } of pages) {
    for (const conflict of conflicts) {
      const name = conflict.id.join(".");
      const known = merged.get(name);
      if (known === undefined || conflict.siblings > known.siblings) merged.set(name, conflict);
    }
  }
  const page = [...merged.values()].sort(placesInOrder(order));
  const more = page.length > limit || pages.some((each) => each.more);
  const shown = page.slice(0, limit);
  const last = shown.at(-1);
  const total = totalOf(pages, ({ counts }) => [counts]);
  const checked = totalOf(pages, ({ counts, leftOut }) => [counts, leftOut?.others]);
  const all = totalOf(pages, ({ counts, leftOut }) => [counts, leftOut?.others, leftOut?.unchecked]);
  return {
    conflicts: shown.map((entry) => viewOf(primitives, entry)),
    cursor: more && last !== undefined ? cursorOf(primitives, last) : null,
    total,
    ...(merges !== undefined && { others: checked - total, unchecked: all - checked }),
  };
}

/**
 * Adds up the members' counts of conflicts without counting replicas twice. All owners of a partition count the same
 * keys, so the highest of their counts is used for that partition.
 */
function totalOf(
  pages: readonly ListedConflicts[],
  countsOf: (page: ListedConflicts) => readonly (ListedConflicts["counts"] | undefined)[],
): number {
  const highest = new Map<number, number>();
  for (const page of pages) {
    const sums = new Map<number, number>();
    for (const { partition, count } of countsOf(page).flatMap((counts) => counts ?? []))
      sums.set(partition, count + (sums.get(partition) ?? 0));
    for (const [partition, sum] of sums) highest.set(partition, Math.max(sum, highest.get(partition) ?? 0));
  }
  return highest.values().reduce((sum, count) => sum + count, 0);
}

function viewOf(primitives: Primitives, entry: ConflictEntry): ConflictView {
  const { siblings, deleted, sinceMs, writers } = entry;
  const kind = contentKinds.find((known) => known === entry.content) ?? "mixed";
  const reason = conflictReasons.find((known) => known === entry.reason) ?? "unknown";
  return { ...namesOf(primitives, entry.id), siblings, deleted, since: sinceMs, kind, writers, reason };
}

interface After {
  readonly afterMs: number;
  readonly afterId: Uint8Array;
}

const FIRST: After = { afterMs: 0, afterId: new Uint8Array() };

function cursorOf({ text }: Primitives, { sinceMs, id }: ConflictEntry): string {
  const writer = new Writer(text);
  writer.u48(sinceMs);
  writer.raw(id);
  return encodeBase64url(writer.take());
}

function placeOf(text: Primitives["text"], cursor: string): After | undefined {
  const bytes = decodeBase64url(cursor);
  if (bytes === undefined) return undefined;
  try {
    const reader = new Reader(text, bytes);
    const afterMs = reader.u48();
    return reader.remaining === 0 ? undefined : { afterMs, afterId: reader.raw(reader.remaining) };
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}
