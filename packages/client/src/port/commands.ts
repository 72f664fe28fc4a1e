/** Converts calls into commands, and responses into results. */
import {
  asPurging,
  expiresProblem,
  operationTag,
  operationTagOf,
  sharedLimits,
  ttlProblem,
  utf8Length,
  versionOfTag,
} from "@kvorum/core/client";
import { bucketProblem, keyNamesProblem } from "@kvorum/core/client";
import type { Got, KeyKind, OperationTag, Primitives, PutCommand, PutDone } from "@kvorum/core/client";
import { ValidationError } from "../base/errors.js";
import { itemKeyOf, type ItemKey, type Key } from "../base/key.js";
import { nodeText } from "../base/primitives.js";
import { ReadResult } from "../base/results/read-result.js";
import type { DeleteOptions, KindOptions, PutOptions, WriteResult } from "./request-options.js";
import type { EntryPage, FindPage, RangePage } from "./transport.js";

/** What a write stores, and the context that says which versions it replaces. Quorums and conditions are separate. */
export type Write = Pick<PutCommand, "value" | "contentType" | "ttlSeconds" | "expiresAtMs" | "context">;

export const DEFAULT_CONTENT_TYPE = "application/octet-stream";
export const NO_CONTEXT = new Uint8Array(0);

/** @throws ValidationError for an invalid bucket, key or sort key. */
export function checkedKey(bucket: string, named: Key): ItemKey {
  const names = itemKeyOf(named);
  const problem = bucketProblem(bucket) ?? keyNamesProblem(names);
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  return names;
}

export function tooLarge(bytes: number, bytesMax: number): ValidationError {
  return new ValidationError("too-large", `the value is ${bytes} bytes, and the limit is ${bytesMax}`);
}

export function entryPageOf(items: readonly (ItemKey & { readonly got: Got })[], cursor: string | null): EntryPage {
  return { entries: items.map(({ key, sort, got }) => ({ key, sort, read: new ReadResult(nodeText, got) })), cursor };
}

export function findPageOf(
  found: readonly (ItemKey & { readonly got: Got; readonly cursor: string })[],
  next: string | null,
): FindPage {
  const items = found.map(({ key, sort, got, cursor }) => ({ key, sort, read: new ReadResult(nodeText, got), cursor }));
  return { items, cursor: next };
}

export function rangePageOf(
  items: readonly { readonly sort?: string | undefined; readonly got: Got }[],
  cursor: string | null,
): RangePage {
  return { items: items.map(({ sort = "", got }) => ({ sort, read: new ReadResult(nodeText, got) })), cursor };
}

export function kindOf(options: KindOptions | undefined): KeyKind {
  return options?.consistent === true ? "consistent" : "plain";
}

/**
 * Builds the command for a put, a patch or a delete. `writer` is the client's option `name`, which is stored with the
 * new version to show who wrote it.
 * @throws ValidationError for an invalid idempotency key.
 */
export function putCommandOf(
  primitives: Primitives,
  id: Uint8Array,
  write: Write,
  options: PutOptions,
  writer?: string,
): PutCommand {
  const { w, sloppy = true, ifAbsent = false, ifVersion, explain, own, changes, touch, patch, keepsValue } = options;
  const { value, contentType, ttlSeconds, expiresAtMs, context } = write;
  const { document } = options;
  const ifMatch = ifVersion === undefined ? undefined : ifMatchOf(ifVersion);
  const named = { id, value, contentType, ttlSeconds, expiresAtMs, context, ifMatch, keepsValue, document };
  const operation = aged(operationOf(primitives, named, options), options);
  return {
    kind: "put",
    id,
    value,
    contentType,
    ttlSeconds,
    expiresAtMs,
    context: own ?? context,
    replacesOwn: own !== undefined,
    w,
    sloppy,
    ifAbsent,
    ifMatch,
    keepsValue,
    operation: options.purge === true && operation !== undefined ? asPurging(operation, "key") : operation,
    writer,
    changes,
    touch,
    patch,
    document,
    hops: 0,
    explain,
  };
}

/**
 * Converts the option `ifVersion` into the command's condition. The version may be in quotes, if the program took it
 * from an `ETag` header.
 */
function ifMatchOf(version: string): PutCommand["ifMatch"] {
  return version === "*" ? "any" : [versionOfTag(version)];
}

function aged(operation: OperationTag | undefined, { ageMs }: DeleteOptions): OperationTag | undefined {
  return operation === undefined || ageMs === undefined ? operation : { ...operation, ageMs: Math.ceil(ageMs) };
}

export function writeResult(done: PutDone): WriteResult {
  const { context, siblings, version, value, expiresAtMs, needed, received, fallbacks, trace } = done;
  // Copy the context and the value, because a view of the receive buffer would keep that whole buffer in memory.
  const result = {
    context: context.slice(),
    siblings,
    version,
    value: value?.slice(),
    expires: expiresAtMs,
    after: done.after && new ReadResult(nodeText, done.after),
    quorum: { needed, received, fallbacks },
  };
  return trace === undefined ? result : { ...result, trace };
}

/**
 * Converts the options `ttl` and `expires` into the command's fields.
 * @throws ValidationError if one of them is invalid, or both are given.
 */
export function expiryOf({ ttl, expires }: PutOptions): Pick<PutCommand, "ttlSeconds" | "expiresAtMs"> {
  const problem =
    ttl !== undefined && expires !== undefined
      ? "ttl and expires both set the value's expiry: pass only one"
      : ttl !== undefined
        ? ttlProblem(ttl)
        : expires === undefined
          ? undefined
          : expiresProblem(expires);
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  return { ttlSeconds: ttl, expiresAtMs: expires };
}

/**
 * Returns the tag by which members recognize a retry of this write. It is derived from the program's idempotency key,
 * or from the ID that the client has generated. If the write has neither, this returns undefined, and the write must
 * not be retried.
 */
function operationOf(
  primitives: Primitives,
  write: Parameters<typeof operationTag>[2],
  { idempotencyKey, operationId, attempt }: DeleteOptions,
): OperationTag | undefined {
  if (idempotencyKey === undefined) return operationId && operationTagOf(primitives, operationId, write, attempt);
  checkIdempotencyKey(idempotencyKey);
  return operationTag(primitives, idempotencyKey, write, attempt);
}

/** @throws ValidationError for an idempotency key that nodes would reject. */
export function checkIdempotencyKey(idempotencyKey: string): void {
  const bytes = utf8Length(idempotencyKey);
  if (bytes > 0 && bytes <= sharedLimits.idempotencyKeyBytesMax) return;
  const detail = `an idempotency key is 1-${sharedLimits.idempotencyKeyBytesMax} bytes of UTF-8, not ${bytes}`;
  throw new ValidationError("bad-parameter", detail);
}
