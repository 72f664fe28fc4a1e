/**
 * The results of reads and writes. A read returns either one value (`Resolved`) or a list of siblings (`Siblings`). The
 * latter has no `value` field, so that the compiler makes the program handle conflicts.
 */
import type { Trace } from "@kvorum/core/client";
import { contextText } from "../base/results/context-text.js";
import { KvorumError } from "../base/errors.js";
import type { Sibling } from "../base/results/read-result.js";
import type { WriteResult } from "../port/request-options.js";
import type { ExplainOptions } from "../options/buckets.js";

/**
 * The result of a read that has one value: either the key's only version, or what a resolver has made of several.
 * `update` and `patch` return their new value in this form too.
 */
export interface Resolved<T> {
  readonly value: T;
  /**
   * The causal context. After a read, a `put` or `delete` with it replaces exactly the versions that were read. After
   * an `update` or a `patch`, it also covers the new version. But `kv.bucket` may combine several updates of a key into
   * one write. All but the last then get the read's context, so that a `put` cannot overwrite later updates unseen.
   */
  readonly context: string;
  /**
   * The number of versions that the read found, without deleted ones. After a `patch`, it is the number that the key
   * has after the write. It is 1 for an `update` that has found no value, or has used the result of an earlier update
   * instead of reading.
   */
  readonly siblings: number;
  /**
   * When the value expires, in milliseconds since the epoch. It is absent if the value does not expire, and after an
   * `update` that has set a `ttl` or created the key. A value that was merged from several versions expires when the
   * last of them does. If the resolver has chosen one version's value, that version's expiry applies.
   */
  readonly expires?: number;
  /**
   * The coordinator's report of which replicas it asked and how they responded, if the call had the option `explain`.
   */
  readonly trace?: Trace;
}

/** The result of a write. */
export interface Written {
  /**
   * The causal context for a following write of the key. In a bucket from `kv.bucket`, it covers the new version and
   * those that it replaced, but no concurrent sibling, so a later `put` with it replaces only this write.
   */
  readonly context: string;
  /**
   * The number of versions, without deleted ones, that the write's coordinator has for the key now. More than one means
   * that there are concurrent versions, which `update` resolves.
   */
  readonly siblings: number;
  /**
   * The coordinator's report of which replicas it asked and how they responded, if the call had the option `explain`.
   */
  readonly trace?: Trace;
}

/**
 * Adds `expires` and `trace` to a result, if they are set. Otherwise the fields are left out, so that nearly all
 * results have the same shape, which lets V8 access their fields faster.
 */
export function foundValue<F extends object>(found: F, expires: number | undefined, trace: Trace | undefined): F {
  if (expires === undefined && trace === undefined) return found;
  return { ...found, ...(expires !== undefined && { expires }), ...(trace !== undefined && { trace }) };
}

/**
 * The result of a read without a resolver: all current versions of the key, of which there is at least one. It has no
 * `value` field, and reading that in plain JavaScript throws an error.
 */
export interface Siblings<T> {
  readonly siblings: readonly Sibling<T>[];
  readonly context: string;
  /**
   * The coordinator's report of which replicas it asked and how they responded, if the call had the option `explain`.
   */
  readonly trace?: Trace;
}

export class FoundSiblings<T> implements Siblings<T> {
  declare readonly trace?: Trace;

  constructor(
    readonly siblings: readonly Sibling<T>[],
    readonly context: string,
    trace: Trace | undefined,
  ) {
    if (trace !== undefined) this.trace = trace;
  }

  get value(): never {
    throw new KvorumError(
      "unresolved",
      "this bucket has no resolver, so a read returns `siblings`, not `value`: pass a `resolve` option to the " +
        "bucket or the call, or choose among the siblings",
    );
  }
}

export function foundSiblings<T>(
  siblings: readonly Sibling<T>[],
  context: string,
  trace: Trace | undefined,
): Siblings<T> {
  return new FoundSiblings(siblings, context, trace);
}

/**
 * If the call's option `explain` is a function, passes it `trace`, the coordinator's report of which replicas it asked
 * and how they responded.
 */
export function tell({ explain }: ExplainOptions, trace: Trace | undefined): void {
  if (trace !== undefined && typeof explain === "function") explain(trace);
}

export function writtenOf(options: ExplainOptions, { context, siblings, trace }: WriteResult): Written {
  tell(options, trace);
  const written = { context: contextText(context), siblings };
  return trace === undefined ? written : { ...written, trace };
}
