/** Reads one page of a Query or a Scan: adds stored items to a `Page` until it is full, or none are left. */
import { hashOfId, partOfHash } from "@kvorum/core";
import { invalid } from "../../model/errors.js";
import { Page } from "../../model/pages/page.js";
import type { Selection } from "../../model/pages/selection.js";
import { BAD_START_KEY } from "../../model/pages/start-key.js";
import type { Item } from "../../model/values/value.js";
import { advancing } from "../items/holding.js";
import { itemId } from "../items/ids.js";
import type { Context } from "../operation.js";
import { someInSteps } from "../steps.js";
import { storedItems } from "./sources.js";

export interface PageRead {
  readonly page: Page;
  /**
   * The `LastEvaluatedKey`, after which the next page begins. It is set whenever a limit on items or bytes has ended
   * the page, even if no item follows, and is undefined otherwise.
   */
  readonly lastKey: Item | undefined;
}

export async function readPage(context: Context, selection: Selection): Promise<PageRead> {
  checkStartsInSegment(context, selection);
  const page = new Page(selection);
  const fills = (stored: Uint8Array): boolean => {
    page.add(stored);
    return page.room === 0;
  };
  for await (const batch of storedItems(context, selection, () => page.room))
    if (await advancing(context, () => someInSteps(context, batch, fills))) return { page, lastKey: page.lastKey };
  return { page, lastKey: undefined };
}

function checkStartsInSegment(context: Context, { table, segment, startKey }: Selection): void {
  if (segment === undefined || startKey === undefined) return;
  if (partOfHash(hashOfId(context.primitives, itemId(context, table, startKey)), segment.total) === segment.index)
    return;
  throw invalid(
    `${BAD_START_KEY}: Invalid ExclusiveStartKey. Please use ExclusiveStartKey with correct Segment. ` +
      `TotalSegments: ${segment.total} Segment: ${segment.index}`,
  );
}
