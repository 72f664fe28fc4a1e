/**
 * Shared code of the routes that return a page of items with their values: a bucket's entries, ranges, and index
 * queries.
 */
import type { ItemPage, PageItem, Reply, RequestOptions } from "@kvorum/core";
import type { Exchange, RestContext } from "../exchange.js";
import { flag, wholeNumber, type MergedForm } from "../parameters.js";
import type { Query } from "../target.js";
import type { MergedFields } from "./merge-document.js";
import { ItemMerges } from "./merged-reads.js";
import { namedRead } from "./named-reads.js";
import { pageJson, tableFields } from "./page-json.js";

/** The parameter `reverse`. An empty one counts as false, because HTML forms send their empty fields too. */
export function reverseOf(query: Query): boolean {
  return query.get("reverse") !== "" && flag(query, "reverse", false);
}

interface PageForm {
  readonly form: MergedForm | undefined;
  readonly query: Query;
  /**
   * Makes the cursor that continues the list after `item`, whose index in the page is `at`. With the parameter
   * `cursors=true` each item gets one, so that a client can resume in the middle of a page.
   */
  readonly cursorBehind: (item: PageItem, at: number) => string | undefined;
}

export function answerPage(
  exchange: Exchange,
  bucket: string,
  name: "items" | "entries",
  page: ItemPage,
  { form, query, cursorBehind }: PageForm,
): void {
  const { primitives, tables } = exchange.api;
  const cursors = flag(query, "cursors", false) ? page.items.map(cursorBehind) : undefined;
  if (form === "document") {
    for (const { id, got } of page.items) exchange.api.writeBacks.afterRead(exchange, id, got);
    page = { ...page, items: page.items.map((item) => withNamedRead(exchange.api, item)) };
  }
  const send = (merged?: readonly Partial<MergedFields>[]): void =>
    exchange.sendPieces(200, pageJson(primitives, name, page, merged, cursors));
  if (form !== undefined) return exchange.awaits(mergedPage(exchange, bucket, page, form), send);
  if (tables?.catalog.ofBucket(bucket)?.isAvailable !== true) return send();
  exchange.awaits(tableFields(primitives, page), send);
}

/**
 * Responds to `count=true` with the number of a list's results after the parameter `cursor`, by reading its pages with
 * `ask`. If `limit` is reached or half of the timeout is over before the end of the list, the response has the count so
 * far, and the cursor from which to count on. No page is begun in the second half, because it might time out, which
 * would lose the count.
 */
export function answerCount(
  exchange: Exchange,
  { query, timeoutMs }: { readonly query: Query; readonly timeoutMs: number },
  ask: (
    page: { readonly limit: number; readonly cursor: string | undefined },
    options: RequestOptions,
    reply: Reply<ItemPage>,
  ) => void,
): void {
  const { clock, limits } = exchange.api;
  const beganMs = clock.monotonicMs();
  const most = wholeNumber(query, "limit", {
    least: 1,
    most: Number.MAX_SAFE_INTEGER,
    unless: Number.MAX_SAFE_INTEGER,
  });
  const countFrom = (cursor: string | undefined, before: number): void =>
    exchange.ask<ItemPage>(
      (reply) => {
        const options = optionsOf(exchange, timeoutMs - (clock.monotonicMs() - beganMs));
        ask({ limit: Math.min(limits.listLimitMax, most - before), cursor }, options, reply);
      },
      ({ items, cursor: next }) => {
        const count = before + items.length;
        const isOver =
          next === null || count >= most || clock.monotonicMs() - beganMs > timeoutMs / 2 || !exchange.open;
        if (isOver) exchange.json(200, { count, cursor: next });
        else countFrom(next, count);
      },
    );
  countFrom(query.get("cursor") || undefined, 0);
}

function withNamedRead(api: RestContext, { id, key, sort, value, bytes, got }: PageItem): PageItem {
  return { id, key, sort, value, bytes, got: namedRead(api, got) };
}

async function mergedPage(
  exchange: Exchange,
  bucket: string,
  { items }: ItemPage,
  form: MergedForm,
): Promise<MergedFields[]> {
  const merges = new ItemMerges(exchange.api, form);
  const fields = [];
  for (const { got } of items) if (exchange.open) fields.push((await merges.of(bucket, got)).fields);
  return fields;
}

export function optionsOf({ id, caller, connection }: Exchange, timeoutMs: number): RequestOptions {
  return { via: "http", timeoutMs, requestId: id, caller: caller.name, hangup: connection.hangup };
}
