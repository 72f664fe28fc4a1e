/**
 * Turns the options of a call into the form that transports take. For an option that the call does not set, such as
 * `timeout` or `r`, it uses the value with which the bucket object was opened.
 */
import { contextBytes } from "../base/results/context-text.js";
import type { GetOptions as RawGetOptions, PutOptions as RawPutOptions } from "../port/request-options.js";
import { msOf, secondsOf } from "../base/durations.js";
import { checkOptions } from "./option-check.js";
import type { BucketDefaults, DeleteOptions, PutOptions, ReadOptions } from "./buckets.js";

/**
 * The options object of a call to which the program has passed none, as in nearly all calls. The code recognizes this
 * one object by identity, and then skips checking the options.
 */
export const NO_OPTIONS = {} as const;

/**
 * The option `isUrgent`, which keeps requests from waiting behind the client's other traffic: they get a queue of their
 * own, and a second connection if the first is busy. It is set only for the requests of locks.
 */
export type Urgency = Pick<RawGetOptions, "isUrgent">;

/**
 * A mutable version of a transport's options, so that the caller can set further fields in place. `readingOf` and
 * `writingOf` create such objects with the fields that are set later already present, as undefined. The alternative,
 * `{ ...options, field }`, is slow in V8 if the field is new, and once took half of a put's time in the client.
 */
type Open<O> = { -readonly [K in keyof O]: O[K] };

/**
 * Builds the transport's options for a read from the call's options (`each`) and the bucket's defaults.
 * @throws ValidationError for an invalid option.
 */
export function readingOf(
  each: ReadOptions,
  bucket: BucketDefaults & Urgency,
  consistent = false,
): Open<RawGetOptions> {
  if (each !== NO_OPTIONS) checkOptions(each);
  const { signal, timeout, r, sloppy, hedge, explain = false } = each;
  return {
    signal,
    timeoutMs: msOf(timeout ?? bucket.timeout),
    r: r ?? bucket.r,
    sloppy: sloppy ?? bucket.sloppy,
    hedgeMs: msOf(hedge ?? bucket.hedge, "hedge"),
    explain: explain !== false,
    consistent,
    isUrgent: bucket.isUrgent,
    isOfDocument: undefined,
    isNextStep: undefined,
    lostForMs: undefined,
    onRetry: undefined,
    isImpatient: undefined,
    limitMs: undefined,
    mayGrow: undefined,
  };
}

const NO_CONTEXT = new Uint8Array(0);

/**
 * Builds the transport's options for a write from the call's options (`each`) and the bucket's defaults. `register` is
 * given only for a key of a strongly consistent bucket.
 * @throws ValidationError for an invalid option.
 */
export function writingOf(
  each: PutOptions & Pick<DeleteOptions, "purge">,
  bucket: BucketDefaults & Urgency & { readonly resolve?: object | undefined },
  contentType: string,
  register?: Pick<RawPutOptions, "ifVersion" | "patch" | "keepsValue" | "isNextStep">,
): Open<RawPutOptions> {
  if (each !== NO_OPTIONS) checkOptions(each);
  const { signal, timeout, w, sloppy, context, idempotencyKey, ifAbsent, ttl, expires, explain = false } = each;
  return {
    signal,
    timeoutMs: msOf(timeout ?? bucket.timeout),
    w: w ?? bucket.w,
    sloppy: sloppy ?? bucket.sloppy,
    context: context === undefined ? undefined : context === null ? NO_CONTEXT : contextBytes(context),
    idempotencyKey,
    ifAbsent,
    ttl: secondsOf(ttl ?? (expires === undefined ? bucket.ttl : undefined)),
    expires,
    contentType,
    explain: explain !== false,
    purge: each.purge,
    consistent: register !== undefined,
    ifVersion: register?.ifVersion,
    patch: register?.patch,
    keepsValue: register?.keepsValue,
    // A request with `isNextStep` is sent before the new calls that wait in the client's queue. The writes of locks
    // (`isUrgent`) get this flag too, so that acquiring, renewing or releasing a lock does not wait behind the reads
    // with which other callers poll locks.
    isNextStep: register?.isNextStep ?? bucket.isUrgent,
    isUrgent: bucket.isUrgent,
    document: undefined,
    operationId: undefined,
    attempt: undefined,
    own: undefined,
    changes: undefined,
    group: undefined,
    isImpatient: undefined,
    limitMs: undefined,
    mayGrow: undefined,
  };
}
