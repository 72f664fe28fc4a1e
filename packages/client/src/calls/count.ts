/**
 * Counts the results of a find or a range. The nodes run the same query as if they were to list the results, but send
 * only the number of results in each page.
 */
import { sharedLimits } from "@kvorum/core/client";
import { msOf } from "../base/durations.js";
import { errorAt } from "../base/error-at.js";
import type { CallOptions, KeysOptions } from "../options/buckets.js";
import type { AskPage } from "./lists.js";

/**
 * The options of a count. They are those of the find or range that is counted, without the ones for paging and
 * decoding. Counting stops at `limit`.
 */
export type CountOptions<ListOptions> = Omit<ListOptions, "pageSize" | "cursor" | "onUnreadable" | "resolve">;

/**
 * Counts the results of a list, page by page, up to `limit`. `list.ask` requests one page, and may return the number of
 * its results instead of the results themselves.
 */
export async function countOf(
  list: { readonly place: string; readonly ask: AskPage<unknown> },
  { limit = Infinity, signal, timeout }: CallOptions & Pick<KeysOptions, "limit">,
): Promise<number> {
  let count = 0;
  try {
    for (let cursor: string | null | undefined; cursor !== null && count + 1 <= limit;) {
      const page = { limit: Math.min(Math.floor(limit) - count, sharedLimits.listLimitMax), cursor, isCount: true };
      const [items, next, counted] = await list.ask(page, {
        timeoutMs: msOf(timeout),
        signal,
        isNextStep: cursor !== undefined,
      });
      count += counted ?? items.length;
      cursor = next;
    }
    return count;
  } catch (error) {
    throw errorAt(list.place, error);
  }
}
