/**
 * Lists over the whole cluster, page by page. The next page is requested when the program has consumed the last one, so memory holds one
 * page.
 */
import { sharedLimits } from "@kvorum/core";
import type { Transport } from "../transports/transport.js";
import { at } from "./error-at.js";
import { checkOptions } from "./option-check.js";
import type { CallOptions, KeysOptions } from "./options.js";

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
  checkOptions(options);
  const { prefix = "", pageSize = sharedLimits.listLimitDefault, timeout, signal } = options;
  let cursor: string | undefined;
  do {
    signal?.throwIfAborted();
    const query = { prefix, limit: pageSize, cursor };
    const page = await at(bucket, transport.listKeys(bucket, query, { timeoutMs: timeout, signal }));
    for (const key of page.keys) {
      signal?.throwIfAborted();
      yield key;
    }
    cursor = page.cursor ?? undefined;
  } while (cursor !== undefined);
}

/**
 * Keys with several versions, as reported by the members that can be reached. The list may still contain a key that was resolved a
 * moment ago.
 */
export async function* conflictsOf(
  transport: Transport,
  bucket: string | undefined,
  options: CallOptions,
): AsyncGenerator<Conflict, void, undefined> {
  checkOptions(options);
  const { timeout, signal } = options;
  let cursor: string | undefined;
  do {
    signal?.throwIfAborted();
    const query = { bucket, limit: sharedLimits.listLimitDefault, cursor };
    const page = await at(bucket ?? "conflicts", transport.listConflicts(query, { timeoutMs: timeout, signal }));
    yield* page.conflicts;
    cursor = page.cursor ?? undefined;
  } while (cursor !== undefined);
}
