/** Fills a page from the node's ranges, scans and indexes. */
import { Page } from "../../../dynamodb/pages/page.js";
import type { Selection } from "../../../dynamodb/pages/selection.js";
import type { Item } from "../../../dynamodb/values/value.js";
import type { Context } from "../operation.js";
import { storedItems } from "./sources.js";

export interface PageRead {
  readonly page: Page;
  /** Only if a limit has ended the page. */
  readonly lastKey: Item | undefined;
}

export async function readPage(context: Context, selection: Selection): Promise<PageRead> {
  const { clock, deadlineAtMs } = context;
  // The small entries of a megabyte can belong to gigabytes of items. A short page is better than none.
  const enoughAtMs = (clock.monotonicMs() + deadlineAtMs) / 2;
  const page = new Page(selection);
  for await (const batch of storedItems(context, selection, () => page.room)) {
    for (const stored of batch) {
      page.add(stored);
      if (page.room === 0) return { page, lastKey: page.lastKey };
    }
    if (batch.length > 0 && clock.monotonicMs() > enoughAtMs) return { page, lastKey: page.lastKey };
  }
  return { page, lastKey: undefined };
}
