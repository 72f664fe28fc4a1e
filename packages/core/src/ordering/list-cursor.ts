/**
 * The cursors that programs get from lists (I990). A *bare* cursor (span.ts) says only where a read continues, so
 * another list would accept it and skip results. A *bound* cursor adds a checksum over the bare cursor and the list's
 * arguments ({@link ListName}). Neither names a member, a ring or a time. The checksum only detects mistakes, and
 * grants no permission.
 *
 * A new kind of list needs three things:
 *
 * 1. A case of {@link ListName}, with every argument that selects or orders its results. Leave out `start`, `end`,
 *    `limit` and `r`, which may change from page to page. Client and node must build equal names.
 * 2. The node reads its pages inside `withBoundCursors` (node/ranges/bound-cursors.ts).
 * 3. The client lists through `resultsOf` (client/src/calls/value-lists.ts), and supplies the bare cursor that
 *    continues after each result. If the client cannot compute a result's position, the node sends a cursor with each
 *    result, as for a find.
 */
import { hashOfId, idOf, keyKindOf } from "../base/key-id.js";
import type { Primitives } from "../base/primitives.js";
import { positionOf } from "./item-positions.js";
import { cursorBehind } from "./span.js";

export { cursorBehind };

/**
 * Identifies a listing by the arguments that select or order its results. A cursor carries a checksum of this, so that
 * a different listing refuses it.
 */
export type ListName =
  | readonly [kind: "keys" | "items" | "entries", bucket: string, prefix: string]
  | readonly [kind: "range", bucket: string, key: string, prefix: string, reverse: boolean]
  /**
   * A query of a secondary index. Only a node knows the index's `paths`, so only the node can add the checksum to this
   * query's cursors. It accepts no cursors without one.
   */
  | readonly [
      kind: "find",
      bucket: string,
      paths: readonly string[],
      equal: readonly string[],
      prefix: string | null,
      reverse: boolean,
    ]
  /** A query with a filter. `digest` is a hash of all that selects and orders its results, and of its plan. */
  | readonly [kind: "query", digest: string];

/**
 * The bytes FF FF 01 in base64url. They begin the cursor of a listing of keys without values, not counting its
 * checksum. The rest is the cursor that a listing with values (`entries`) would have.
 */
export const KEY_CURSOR_MARK = "__8B";
/**
 * The bytes FF FF 02 in base64url. They begin each cursor that has a checksum (a *bound* cursor), and no cursor without
 * one.
 */
const MARK = "__8C";
/** The length of a cursor's checksum: 32 bits, written in base 36. */
const CHECKSUM_LENGTH = 7;

export const FOREIGN_CURSOR =
  "the cursor is not one that this list gave: it is damaged, or belongs to another bucket, key, prefix, direction or kind of list; start again without it";

export function isBound(cursor: string): boolean {
  return cursor.startsWith(MARK);
}

export function boundCursor(list: ListName, bare: string): string {
  const text = JSON.stringify(list) + bare;
  // The checksum over the listing's arguments and the cursor is FNV-1a, written out here. The command line and the
  // console run this code too, and have no other hash function at hand.
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return MARK + (hash >>> 0).toString(36).padStart(CHECKSUM_LENGTH, "0") + bare;
}

/**
 * Verifies that a cursor belongs to this list, by its checksum, and returns the position without the checksum (the
 * *bare* cursor). Returns undefined if the cursor is damaged, has no checksum, or belongs to another list.
 */
export function bareCursor(list: ListName, cursor: string): string | undefined {
  const bare = unboundCursor(cursor);
  return boundCursor(list, bare) === cursor ? bare : undefined;
}

/** Removes a cursor's checksum without verifying it. */
export function unboundCursor(cursor: string): string {
  return cursor.slice(MARK.length + CHECKSUM_LENGTH);
}

/**
 * The cursor from which a listing of keys with their values (`entries`) continues after the given result. The cursor
 * does not have its checksum yet. `sort` is undefined unless the bucket is ordered.
 */
export function cursorBehindEntry(
  primitives: Primitives,
  bucket: string,
  { key, sort }: { readonly key: string; readonly sort: string | undefined },
  isConsistent: boolean,
): string {
  const id = idOf(primitives, bucket, key, keyKindOf(isConsistent, sort !== undefined), sort);
  return cursorBehind(positionOf(hashOfId(primitives, id), id), false);
}
