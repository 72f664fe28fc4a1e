/**
 * A page of items as JSON text: for each, its names and what `itemDocument` gives. As objects they would cost more than
 * the whole read, because each clock has a field of another name, and so a hidden class of its own.
 */
import {
  formatActor,
  formatDot,
  stampMs,
  type ItemPage,
  type PageItem,
  type Primitives,
  type Sibling,
} from "@kvorum/core";
import { entityTag } from "./conditions.js";
import { contextText, siblingsOf } from "./envelope.js";
import { valueDocument } from "../../../value-document.js";

/** Only `entries` name their keys. */
export function pageJson(primitives: Primitives, name: "items" | "entries", { items, cursor }: ItemPage): string {
  const listed = items.map(
    (item) => `{${name === "entries" ? field("key", item.key) : ""}${itemFields(primitives, item)}}`,
  );
  return `{"${name}":[${listed.join()}],"cursor":${JSON.stringify(cursor)}}`;
}

function itemFields(primitives: Primitives, { sort, got }: PageItem): string {
  const version = field("context", contextText(got.context)) + field("etag", got.version && entityTag(got.version));
  return `${field("sort", sort)}${version}"siblings":[${siblingsOf(primitives, got).map(siblingJson).join()}]`;
}

function siblingJson({ value, contentType, dot, stamp, expiresAtMs, clock, origin }: Sibling): string {
  const shown = valueDocument(value);
  let events = "";
  for (const [actor, n] of clock.entries()) events += `${events === "" ? "" : ","}"${formatActor(actor)}":${n}`;
  const content = `${field("value", shown.value)}"encoding":"${shown.encoding}",${field("contentType", contentType)}`;
  const times = `"timestamp":${stampMs(stamp)},${field("expires", expiresAtMs)}`;
  const from = `${field("node", origin.node)}${field("writer", origin.writer)}"fallback":${origin.fallback},"context":${origin.context}`;
  return `{${content}"dot":"${formatDot(dot)}",${times}"clock":{${events}},"origin":{${from}}}`;
}

function field(name: string, value: string | number | undefined): string {
  return value === undefined ? "" : `"${name}":${JSON.stringify(value)},`;
}
