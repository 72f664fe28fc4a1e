/**
 * The routes that list a key's overwritten values and discarded conflicting values, and restore one of them (decision
 * 56).
 */
import { stampMs, type PastVersion } from "@kvorum/core";
import { listOverwritten, restoreVersion } from "../../../conflicts/overwritten.js";
import { resolvedDocument } from "../conflicts/documents.js";
import { restoreOrder } from "../conflicts/schemas.js";
import { siblingDocument } from "./envelope.js";
import type { Exchange } from "../exchange.js";
import { keysOf, order, SMALL, work } from "./key-work.js";
import { keyNamesOf, timeoutOf } from "../parameters.js";
import type { Target } from "../target.js";
import { splitContext } from "./named-reads.js";

export function show(exchange: Exchange, target: Target): void {
  const name = keyNamesOf(exchange.api, target);
  const timeoutMs = timeoutOf(exchange, target.query);
  work(exchange, listOverwritten(keysOf(exchange, timeoutMs), name), (versions) => ({
    ...name,
    versions: versions.map(pastDocument),
  }));
}

function pastDocument(version: PastVersion): object {
  const { name, value, discard } = version;
  const discarded = discard && {
    path: discard.path,
    absent: discard.value === undefined,
    at: stampMs(discard.byStamp),
    by: discard.by,
  };
  return { ...siblingDocument(version), dot: name, bytes: value.length, discarded };
}

export function restore(exchange: Exchange, target: Target): void {
  const name = keyNamesOf(exchange.api, target);
  order(exchange, target, restoreOrder, SMALL, async (keys, { dot, context: shown }, by) => {
    const context = shown === undefined ? undefined : splitContext(Buffer.from(shown ?? "", "base64url")).token;
    return resolvedDocument(await restoreVersion(keys, name, { dot, context, by }));
  });
}
