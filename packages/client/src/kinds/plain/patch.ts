/**
 * Implements `Bucket.patch`. The patch is sent to an owner of the key, which reads the key, merges its siblings,
 * applies the patch and writes the result, as it does for an HTTP `PATCH`.
 */
import { lastExpiry } from "@kvorum/core/checks";
import { MERGE_PATCH_TYPE, mergeVersions, patchTypeFor } from "@kvorum/core/client";
import type { Codec } from "../../values/codecs/codec.js";
import { copyWithOrigins } from "../../values/codecs/edits/origins.js";
import { isPlain } from "../../values/codecs/edits/trees.js";
import { JSON_TYPE, jsonCodec } from "../../values/codecs/json-codec.js";
import { schemaOf } from "../../values/codecs/merge-aids.js";
import { withOwnBytes } from "../../values/codecs/own-bytes.js";
import { strictText } from "../../values/codecs/utf8.js";
import { contextText } from "../../base/results/context-text.js";
import { KvorumError, ValidationError } from "../../base/errors.js";
import type { Key } from "../../base/key.js";
import { MERGING } from "../../values/merging/conflicted.js";
import { NO_RULES } from "../../values/merging/rules.js";
import { rememberWritten } from "../../values/merging/recent-reads.js";
import { threeWayResolver } from "../../values/resolvers/three-way.js";
import type { Deadline } from "../../base/waits/deadline.js";
import { readingOf, writingOf } from "../../options/asked.js";
import { preparePatch, type PatchBody, type Typed } from "./checked-patch.js";
import { foundValue, tell, type Resolved } from "../../calls/found.js";
import { keeping, ownTypeOf } from "../../options/kept.js";
import type { PatchOptions } from "../../options/buckets.js";
import { rememberSource } from "../../calls/sources.js";
import { decoded, encoded } from "../../calls/values.js";
import type { Versions } from "./versions.js";

/**
 * The operations of a patch, each by the JSON Pointer of its field. In an eventually consistent bucket, `increment`
 * needs the merge rule `sum` for its path, and `add` and `remove` need the rule `set`.
 */
export interface Operations {
  /**
   * Moves each field to the path that it is mapped to, before all other operations. A missing field stays missing. The
   * patch fails if the new path has another value.
   */
  readonly rename?: Readonly<Record<`/${string}`, `/${string}`>>;
  /** Assigns values, including `null`. This happens before the operations below. */
  readonly set?: Readonly<Record<`/${string}`, unknown>>;
  /** Adds to numbers. A missing number counts as 0. */
  readonly increment?: Readonly<Record<string, number | bigint>>;
  readonly add?: Readonly<Record<string, readonly unknown[]>>;
  readonly remove?: Readonly<Record<string, readonly unknown[]>>;
}

/** The fields to set, also in nested objects; `null` removes one (RFC 7396). A list is replaced as a whole. */
export type MergePatch<T> = unknown extends T
  ? object
  : T extends readonly unknown[]
    ? T
    : T extends object
      ? { readonly [F in keyof T]?: MergePatch<T[F]> | null }
      : T;

export async function patched<T>(
  versions: Versions<T>,
  key: Key,
  patch: unknown,
  options: PatchOptions,
  deadline: Deadline,
): Promise<Resolved<T>> {
  const { codec, name, transport } = versions;
  const body = patchBody(codec, patch, options.mergePatch);
  const { type } = body;
  let { bytes } = body;
  const {
    r = versions.options.r,
    w,
    sloppy,
    signal,
    timeout,
    explain,
    idempotencyKey,
    ttl,
    expires,
    ifExists,
  } = options;
  const each = { w, sloppy, signal, timeout, explain, idempotencyKey, ttl, expires };
  if (versions.hasSchema) {
    const read = await versions.read(key, { r, sloppy, signal, timeout: deadline.left("read") });
    const merge =
      read.versions.length === 0 ? undefined : mergeVersions(read.versions, read.merging.merge ?? NO_RULES, MERGING);
    const old = merge?.bytes && { bytes: merge.bytes, contentType: merge.contentType };
    const storeStart = (start: Typed): Promise<unknown> => {
      const expiry = old === undefined ? { ttl, expires } : keeping(lastExpiry(read.siblings));
      const place = old === undefined ? { ifAbsent: true } : { context: read.contextText };
      const asked = { w, sloppy, signal, timeout: deadline.left("codec"), ...expiry, ...place };
      const writing = writingOf(asked, versions.options, start.contentType);
      return versions
        .send(key, start.bytes, writing, old && versions.basisOf(read), "assign")
        .catch((error: unknown) => {
          // Ignore `exists`: another writer has created the key since the read, and the patch is then applied to that
          // writer's value.
          if (!(error instanceof KvorumError && error.code === "exists")) throw error;
        });
    };
    // Skip the validation if the owner will reject the patch anyway: because the siblings do not merge, or because the
    // key is missing and `ifExists` is set.
    if (merge === undefined ? !ifExists : old !== undefined)
      bytes = await preparePatch(versions, key, { patch: body, old, idempotencyKey, storeStart }, deadline);
    each.timeout = deadline.left("codec");
  }
  const writing = { ...writingOf(each, versions.options, type), patch: { r }, ifVersion: ifExists ? "*" : undefined };
  const written = await transport.put(name, key, bytes, writing).catch(async (error: unknown) => {
    // The owner could not merge the key's siblings, and its error only names the paths in conflict. So read and merge
    // the key here. If the conflicts still exist, that throws a ConflictError with everything that the program needs to
    // resolve them.
    if (error instanceof KvorumError && error.code === "siblings" && error.effect === "none") {
      const reading = readingOf({ r, sloppy, signal, timeout: deadline.left("write") }, versions.options);
      const read = await transport.get(name, key, { ...reading, isNextStep: true });
      versions.remember(versions.basisOf(read));
      await versions.resolvedOf(key, read, threeWayResolver({}));
    }
    throw error;
  });
  tell(options, written.trace);
  const context = contextText(written.context);
  const stored = written.value as Uint8Array;
  if (versions.hasSchema) rememberWritten(context, stored);
  const version = { value: stored, received: stored, contentType: JSON_TYPE, dot: "after the patch" };
  const value = await afterPatch(() => {
    const given = decoded(codec, version, context);
    return given instanceof Promise ? deadline.within("codec", given) : given;
  });
  rememberSource(codec, context, stored, value);
  return foundValue({ value, context, siblings: written.siblings }, written.expires, written.trace);
}

/**
 * Encodes a patch for sending, and determines its media type.
 * @throws ValidationError if the bucket's codec does not write JSON.
 */
export function patchBody<T>(codec: Codec<T>, patch: unknown, isMergePatch = false): PatchBody {
  const codecOfPatch = withOwnBytes(jsonCodec(true, true));
  if (codecOfPatch.writes?.(ownTypeOf(codec)) !== true && codec.writes?.(JSON_TYPE) !== true) {
    throw new ValidationError("bad-parameter", `only JSON can be patched, and this codec writes ${ownTypeOf(codec)}`);
  }
  if (typeof patch === "function")
    throw new ValidationError("bad-parameter", "patch takes the fields to set; to run a function, use update");
  const bytes = encoded(codecOfPatch, patch, undefined) as Uint8Array;
  const type = isMergePatch ? MERGE_PATCH_TYPE : patchTypeFor(strictText.decode(bytes));
  const given = schemaOf(codec) === undefined || isPlain(patch) ? undefined : copyWithOrigins(patch);
  return { bytes, type, isExplicit: isMergePatch, given };
}

/**
 * Runs `decode` on the value that a patch or another write has produced. If that fails, the error gets the `effect`
 * "unknown" instead of "none": the write has been applied, so the program must not think that it can safely send it
 * again.
 */
export async function afterPatch<T>(decode: () => T | Promise<T>): Promise<T> {
  try {
    return await decode();
  } catch (error) {
    if (error instanceof KvorumError) Object.defineProperty(error, "effect", { value: "unknown" });
    throw error;
  }
}
