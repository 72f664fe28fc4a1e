/** What the routes share that return a page of items with their values: entries, ranges and finds. */
import type { ItemPage, RequestOptions } from "@kvorum/core";
import type { Exchange } from "../exchange.js";
import { flag, type MergedForm } from "../parameters.js";
import type { Query } from "../target.js";
import type { MergedFields } from "./merge-document.js";
import { ItemMerges } from "./merged-reads.js";
import { pageJson, tableFields } from "./page-json.js";

export const PAGE_PARAMETERS = ["prefix", "limit", "cursor", "timeout", "r", "siblings"] as const;

/** An empty parameter is one that a form has left out. */
export function reverseOf(query: Query): boolean {
  return query.get("reverse") !== "" && flag(query, "reverse", false);
}

export function answerPage(
  exchange: Exchange,
  bucket: string,
  name: "items" | "entries",
  page: ItemPage,
  form: MergedForm | undefined,
): void {
  const { primitives, tables } = exchange.api;
  const send = (merged?: readonly Partial<MergedFields>[]): void =>
    exchange.sendPieces(200, pageJson(primitives, name, page, merged));
  if (form !== undefined) return exchange.awaits(mergedPage(exchange, bucket, page, form), send);
  if (tables?.catalog.ofBucket(bucket)?.isAvailable !== true) return send();
  exchange.awaits(tableFields(primitives, page), send);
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
