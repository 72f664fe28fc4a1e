/**
 * Ties paging cursors to their query. A *bound* cursor includes a checksum of the query, so that it is rejected if it
 * is passed to a different one (ordering/list-cursor.ts).
 */
import { fail, ok } from "../../base/failure.js";
import { bareCursor, boundCursor, FOREIGN_CURSOR, isBound, type ListName } from "../../ordering/list-cursor.js";
import type { Reply } from "../api/api.js";

/**
 * Runs a paged read with cursors that are tied to the query `list`. It verifies and strips the checksum of the client's
 * cursor, calls `read` with the bare cursor, and adds a checksum to the cursor that `read` returns. A cursor without a
 * checksum is accepted too, because the typed client checks its cursors itself, and sends only the position.
 */
export function withBoundCursors<Page extends { readonly cursor: string | null }>(
  list: ListName,
  given: string | undefined,
  reply: Reply<Page>,
  read: (cursor: string | undefined, reply: Reply<Page>) => void,
): void {
  const bare = given !== undefined && isBound(given) ? bareCursor(list, given) : given;
  if (given !== undefined && bare === undefined) return reply(fail("bad-parameter", FOREIGN_CURSOR));
  read(bare, (page) => {
    if (!page.ok || page.value.cursor === null) return reply(page);
    reply(ok({ ...page.value, cursor: boundCursor(list, page.value.cursor) }));
  });
}
