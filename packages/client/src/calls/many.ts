/** Calls for many keys. Each key has a result of its own, and one that fails does not reject the whole call. */
import { sharedLimits } from "@kvorum/core/client";
import { checkIdempotencyKey } from "../port/commands.js";
import { ValidationError } from "../base/errors.js";
import { itemKeyOf, nameOf, type ItemKey, type Key } from "../base/key.js";
import { hashOfText } from "../base/primitives.js";
import type { Duration } from "../base/durations.js";
import type { Written } from "./found.js";
import { inLanes } from "./lanes.js";
import type { Outcome } from "../options/buckets.js";

/** The result for one key of `getMany`. */
export type GetOutcome<Found> = Outcome<{ readonly found: Found | undefined }>;

/** The result for one entry of `putMany`. */
export type PutOutcome = Outcome<Written>;

/**
 * One key to write with `putMany`. For an item of an ordered bucket, use `Entry<T> & ItemKey`. This type has no `sort`,
 * because the objects that a program passes for other buckets may have an unrelated field of that name.
 */
export interface Entry<T> {
  readonly key: string;
  readonly value: T;
  /** The causal context for this entry, as in the options of `put`. */
  readonly context?: string | null | undefined;
  /**
   * Writes this entry only if its key has no value, as in the options of `put`. Unless this is `true`, the `ifAbsent`
   * of the call's options applies.
   */
  readonly ifAbsent?: boolean | undefined;
  /**
   * The entry's time to live, as in the options of `put`. If the entry has `ttl` or `expires`, both the `ttl` and the
   * `expires` of the call's options are ignored for it.
   */
  readonly ttl?: Duration | undefined;
  readonly expires?: number | undefined;
}

/** One operation of a bucket's `batch`. */
export type BatchOperation<T> =
  | ({ readonly op: "get" } & ItemKey)
  | ({ readonly op: "put" } & Entry<T> & ItemKey)
  | ({ readonly op: "delete"; readonly context?: string | undefined } & ItemKey);

/** The outcomes of a `batch`, as a tuple. The type of each is the one that `Results` gives for the operation's `op`. */
export type BatchOutcomes<
  Operations extends readonly { readonly op: keyof Results }[],
  Results extends Record<"get" | "put" | "delete", unknown>,
> = { -readonly [At in keyof Operations]: Outcome<Results[Operations[At]["op"]]> };

/**
 * Runs `work` for each key, and returns the outcomes in the order of `keys`. The concurrency is limited, so that the
 * nodes are not overloaded.
 */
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

/**
 * Runs `work` for each key with limited concurrency, and returns the outcomes in the order of `keys`. If a key occurs
 * several times, each of its runs waits for the previous one, so that its operations take effect in the given order.
 */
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

/**
 * Returns the options for one entry of a bulk call: the entry's own fields override the call's options. If the entry
 * has `ttl` or `expires`, both the `ttl` and the `expires` of the call are dropped.
 */
export function optionsOfEntry<O extends object, E extends ItemKey>(
  options: O,
  entry: E & { readonly op?: string; readonly value?: unknown; readonly ttl?: unknown; readonly expires?: unknown },
): O & Omit<E, "op" | "key" | "sort" | "value"> {
  const { op: _op, key: _key, sort: _sort, value: _value, ...own } = entry;
  const hasExpiry = (entry.ttl ?? entry.expires) !== undefined;
  return { ...options, ...(hasExpiry && { ttl: undefined, expires: undefined }), ...own };
}

/**
 * Returns a function that gives the options for each entry of a `putMany`. If the call has an idempotency key, each
 * entry gets its own, derived from that one, because a node rejects the same idempotency key for two different writes
 * (I437). An entry's idempotency key does not depend on the other keys in the list, so a program may retry only
 * the entries that failed.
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
