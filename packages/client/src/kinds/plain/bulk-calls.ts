/**
 * Implements `putMany` and `batch` of eventually consistent buckets and of documents, as one single-key call for each
 * entry.
 */
import type { ItemKey, Key } from "../../base/key.js";
import { NO_OPTIONS } from "../../options/asked.js";
import type { Written } from "../../calls/found.js";
import { expiresOf, refuseConditionsOfOperation, refuseUnknownOfEntry, taken } from "../../options/known-options.js";
import { forEachInOrder, forEachKey, keyedByEntry, optionsOfEntry, unknownOperation } from "../../calls/many.js";
import type { BatchOperation, Entry, PutOutcome } from "../../calls/many.js";
import { checkOptions } from "../../options/option-check.js";
import type { BatchOptions, PutOptions, ReadOptions, Outcome } from "../../options/buckets.js";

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
    refuseUnknownOfEntry(entry);
    const { key, sort, value } = entry;
    const ttl = entry.ttl ?? undefined;
    const expires = expiresOf(entry, ttl ?? options?.ttl);
    return paced.put(sort === undefined ? key : { key, sort }, value, {
      ...optionsOf(entry),
      ...("context" in entry && { context: entry.context }),
      ...("base" in entry && { base: entry.base }),
      ...(entry.ifAbsent && { ifAbsent: entry.ifAbsent }),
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
