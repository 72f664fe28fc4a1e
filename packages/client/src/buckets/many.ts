/** Calls for many keys. Each key has a result of its own, and one that fails does not reject the whole call. */
import { sharedLimits } from "@kvorum/core/client";
import { checkIdempotencyKey } from "../connection/commands.js";
import { ValidationError } from "../errors.js";
import { itemKeyOf, nameOf, type ItemKey, type Key } from "../base/key.js";
import { hashOfText } from "../base/primitives.js";
import type { Duration } from "./durations.js";
import type { Written } from "./found.js";
import { inLanes } from "./lanes.js";

/** The result for one key of a call for many. It has a `sort` if the call named one. */
export type Outcome<Result> =
  | ({ readonly key: string; readonly sort?: string; readonly ok: true } & Result)
  | { readonly key: string; readonly sort?: string; readonly ok: false; readonly error: unknown };

/** The result for one key of `getMany`. */
export type GetOutcome<Found> = Outcome<{ readonly found: Found | undefined }>;

/** The result for one entry of `putMany`. */
export type PutOutcome = Outcome<Written>;

/**
 * One key to write with `putMany`. An item of an ordered bucket is an `Entry<T> & ItemKey`: the rows of other buckets may have a field `sort` of their own.
 */
export interface Entry<T> {
  readonly key: string;
  readonly value: T;
  /** As for `put`. */
  readonly context?: string | null | undefined;
  /** As for `put`. `true` counts for this entry, also if the call's options lack it. */
  readonly ifAbsent?: boolean | undefined;
  /** As for `put`. They replace those of the call. */
  readonly ttl?: Duration | undefined;
  readonly expires?: number | undefined;
}

/** One operation of a bucket's `batch`. */
export type BatchOperation<T> =
  | ({ readonly op: "get" } & ItemKey)
  | ({ readonly op: "put" } & Entry<T> & ItemKey)
  | ({ readonly op: "delete"; readonly context?: string | undefined } & ItemKey);

/** The results of a `batch`: for each operation, the one of `Results` that its `op` names. */
export type BatchOutcomes<
  Operations extends readonly { readonly op: keyof Results }[],
  Results extends Record<"get" | "put" | "delete", unknown>,
> = { -readonly [At in keyof Operations]: Outcome<Results[Operations[At]["op"]]> };

/** Runs `work` for each key, so many at a time that the nodes need not refuse any. */
export function forEachKey<K extends Key, R extends object>(
  keys: readonly K[],
  work: (key: K) => Promise<R>,
): Promise<Outcome<R>[]> {
  return inLanes(keys, sharedLimits.clientBatchInFlightMax, async (named): Promise<Outcome<R>> => {
    const { key, sort } = itemKeyOf(named);
    try {
      const result = await work(named);
      return sort === undefined ? { key, ok: true, ...result } : { key, sort, ok: true, ...result };
    } catch (error) {
      return { key, ...(sort !== undefined && { sort }), ok: false, error };
    }
  });
}

/** The same, but the work for one key begins when that for its earlier mention has ended. */
export function forEachInOrder<K extends Key, R extends object>(
  keys: readonly K[],
  work: (key: K) => Promise<R>,
): Promise<Outcome<R>[]> {
  const last = new Map<string, Promise<R>>();
  return forEachKey(keys, (key) => {
    const name = nameOf("", key);
    const run = (): Promise<R> => work(key);
    const running = last.get(name)?.then(run, run) ?? run();
    last.set(name, running);
    return running;
  });
}

/** Whether an entry has a field `sort` that cannot be a sort key. */
export function hasForeignSort({ sort }: ItemKey): boolean {
  return sort !== undefined && typeof sort !== "string";
}

/** The options of one write of many: those of the entry replace those of the call. An entry's expiry replaces both kinds of expiry. */
export function optionsOfEntry<O extends object, E extends ItemKey>(
  options: O,
  entry: E & { readonly op?: string; readonly value?: unknown; readonly ttl?: unknown; readonly expires?: unknown },
): O & Omit<E, "op" | "key" | "sort" | "value"> {
  const { op: _op, key: _key, sort: _sort, value: _value, ...own } = entry;
  const hasExpiry = (entry.ttl ?? entry.expires) !== undefined;
  return { ...options, ...(hasExpiry && { ttl: undefined, expires: undefined }), ...own };
}

/**
 * Returns a function that gives each entry of a `putMany` the call's options with an idempotency key of its own: a node refuses one key for two writes
 * (SPEC, I437). The key does not depend on the other keys of the list, so a program may repeat only those that failed.
 */
export function keyedByEntry<O extends { readonly idempotencyKey?: string | undefined }>(
  bucket: string,
  options: O,
): (entry: ItemKey) => O {
  const { idempotencyKey } = options;
  if (typeof idempotencyKey !== "string") return () => options;
  const mentions = new Map<string, number>();
  return (entry) => {
    checkIdempotencyKey(idempotencyKey);
    const name = nameOf(bucket, entry);
    const mention = (mentions.get(name) ?? 0) + 1;
    mentions.set(name, mention);
    return { ...options, idempotencyKey: hashOfText(JSON.stringify([idempotencyKey, name, mention])) };
  };
}

export function unknownOperation({ op }: { readonly op: unknown }): ValidationError {
  return new ValidationError("bad-parameter", `op is "get", "put" or "delete", not ${JSON.stringify(op)}`);
}
