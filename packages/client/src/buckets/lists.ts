/**
 * Lists over the whole cluster, page by page. The next page is requested when the program has consumed the last one, so memory holds one
 * page.
 */
import { sharedLimits } from "@kvorum/core";
import type { Transport } from "../transports/transport.js";
import { at } from "./error-at.js";
import { limitOf, taken } from "./known-options.js";
import { checkOptions } from "./option-check.js";
import type { KeysOptions, ListOptions } from "./options.js";

/** A key with several versions. */
export interface Conflict {
  readonly bucket: string;
  readonly key: string;
  readonly siblings: number;
  /** When the second version was written: milliseconds since the epoch. */
  readonly since: number;
}

/**
 * `timeout` applies to each page. The list ends with an error if some partition of a page could not be read: it never silently omits
 * keys.
 */
export async function* keysOf(
  transport: Transport,
  bucket: string,
  options: KeysOptions,
): AsyncGenerator<string, void, undefined> {
  checkOptions(taken("keys", options));
  const { prefix = "", pageSize = sharedLimits.listLimitDefault, timeout, signal } = options;
  let left = limitOf(options.limit);
  let cursor: string | undefined;
  while (left > 0) {
    signal?.throwIfAborted();
    const query = { prefix, limit: Math.min(left, pageSize), cursor };
    const page = await at(bucket, transport.listKeys(bucket, query, { timeoutMs: timeout, signal }));
    for (const key of page.keys.slice(0, left)) {
      signal?.throwIfAborted();
      yield key;
    }
    if (page.cursor === null) return;
    cursor = page.cursor;
    left -= page.keys.length;
  }
}

/**
 * Keys with several versions, as reported by the members that can be reached. The list may still contain a key that was resolved a
 * moment ago.
 */
export async function* conflictsOf(
  transport: Transport,
  bucket: string | undefined,
  options: ListOptions,
): AsyncGenerator<Conflict, void, undefined> {
  checkOptions(taken("conflicts", options));
  const { timeout, signal } = options;
  let left = limitOf(options.limit);
  let cursor: string | undefined;
  while (left > 0) {
    signal?.throwIfAborted();
    const query = { bucket, limit: Math.min(left, sharedLimits.listLimitDefault), cursor };
    const page = await at(bucket ?? "conflicts", transport.listConflicts(query, { timeoutMs: timeout, signal }));
    yield* page.conflicts.slice(0, left);
    if (page.cursor === null) return;
    cursor = page.cursor;
    left -= page.conflicts.length;
  }
}
