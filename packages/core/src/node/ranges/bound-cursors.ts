/** Checks the cursor of a client's list, and binds the next one to that list (ordering/list-cursor.ts). */
import { fail, ok } from "../../base/failure.js";
import { bareCursor, boundCursor, FOREIGN_CURSOR, isBound, type ListName } from "../../ordering/list-cursor.js";
import type { Reply } from "../api/api.js";

export interface BoundCursorParts {
  /** False while a member runs release 0.3: the client may ask it for the next page, and it reads only bare cursors (I562). */
  readonly mayBindCursors: () => boolean;
}

/** `read` takes and gives bare cursors. A bare cursor from the client is accepted, because releases up to 0.3 gave those. */
export function withBoundCursors<Page extends { readonly cursor: string | null }>(
  parts: BoundCursorParts,
  list: ListName,
  given: string | undefined,
  reply: Reply<Page>,
  read: (cursor: string | undefined, reply: Reply<Page>) => void,
): void {
  const bare = given !== undefined && isBound(given) ? bareCursor(list, given) : given;
  if (given !== undefined && bare === undefined) return reply(fail("bad-parameter", FOREIGN_CURSOR));
  read(bare, (page) => {
    if (!page.ok || page.value.cursor === null || !parts.mayBindCursors()) return reply(page);
    reply(ok({ ...page.value, cursor: boundCursor(list, page.value.cursor) }));
  });
}
