/**
 * Implements `putMany` and `batch` of eventually consistent buckets and of documents, as one single-key call for each
 * entry.
 */
import type { ItemKey, Key } from "../base/key.js";
import { NO_OPTIONS } from "./asked.js";
import type { Written } from "./found.js";
import { expiresOf, refuseConditionsOfOperation, taken } from "./known-options.js";
import { forEachInOrder, forEachKey, keyedByEntry, optionsOfEntry, unknownOperation } from "./many.js";
import type { BatchOperation, Entry, Outcome, PutOutcome } from "./many.js";
import { checkOptions } from "./option-check.js";
import type { BatchOptions, PutOptions, ReadOptions } from "./options.js";

interface SingleCalls<T> {
  readonly name: string;
  get(key: Key, options: ReadOptions): Promise<unknown>;
  put(key: Key, value: T, options: PutOptions): Promise<Written>;
  delete(key: Key, options: PutOptions): Promise<Written>;
}

/**
 * Puts each entry, and returns their outcomes. With `waits`, an entry starts only when the earlier entries of the same
 * key have ended.
 */
export function putEach<T>(
  paced: SingleCalls<T>,
  all: readonly (Entry<T> & ItemKey)[],
  options: PutOptions,
  waits: boolean,
): Promise<PutOutcome[]> {
  const optionsOf = keyedByEntry(paced.name, options ?? NO_OPTIONS);
  return (waits ? forEachInOrder : forEachKey)(all, (entry) => {
    const { key, sort, value, context } = entry;
    const ttl = entry.ttl ?? undefined;
    const expires = expiresOf(entry, ttl ?? options?.ttl);
    return paced.put(sort === undefined ? key : { key, sort }, value, {
      ...optionsOf(entry),
      context,
      ...(entry.ifAbsent === true && { ifAbsent: true }),
      // These buckets do not support `ifVersion`. Pass it on, so that `put` rejects it instead of writing
      // unconditionally.
      ...("ifVersion" in entry && { ifVersion: entry.ifVersion }),
      ...((ttl ?? expires) !== undefined && { ttl, expires }),
    });
  });
}

export function runBatch<T>(
  paced: SingleCalls<T>,
  operations: readonly BatchOperation<T>[],
  options: BatchOptions,
): Promise<Outcome<object>[]> {
  checkOptions(taken("batch", options));
  const { r, w, signal, timeout, sloppy } = options;
  return forEachInOrder<BatchOperation<T>, object>([...operations], async (each) => {
    if (!["get", "put", "delete"].includes(each.op)) throw unknownOperation(each);
    refuseConditionsOfOperation(each);
    if (each.op === "get") return { found: await paced.get(each, { signal, timeout, sloppy, r }) };
    const writing = optionsOfEntry({ signal, timeout, sloppy, w }, each);
    return each.op === "put" ? paced.put(each, each.value, writing) : paced.delete(each, writing);
  });
}
