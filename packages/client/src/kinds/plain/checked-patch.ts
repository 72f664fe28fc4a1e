/**
 * Validates a patch against the schema with which the program has opened the bucket, and which only the client knows.
 * The client reads the key, applies the patch itself, and runs the schema on the result before anything is written
 * (I632, I1190).
 *
 * In this file, a patch's *start* is the value to which it must be applied. That is the stored value, converted with
 * the option `migrate` if the schema rejects it, and with those of the schema's defaults that the patch needs.
 */
import {
  isJsonObject,
  MERGE_PATCH_TYPE,
  parsePatch,
  patchedAsWhole,
  pointerOf,
  printJson,
  sharedLimits,
  type Json,
  type Outcome,
  type PatchType,
  type Primitives,
} from "@kvorum/core/client";
import { base64url, sha256, utf8 } from "#platform";
import type { Pointer } from "../../values/codecs/edits/defaults.js";
import { patchStoringNull, type Patched } from "../../values/codecs/edits/patch-result.js";
import type { ParsedPatch } from "../../values/codecs/edits/patch-start.js";
import type { Path } from "../../values/codecs/edits/trees.js";
import { JSON_TYPE } from "../../values/codecs/json-codec.js";
import { schemaOf, type Patchable } from "../../values/codecs/merge-aids.js";
import { SchemaIssues } from "../../values/codecs/schema-issues.js";
import { errorOf, ValidationError } from "../../base/errors.js";
import { clusterKeyOf, type Key } from "../../base/key.js";
import { nodeText, textOf } from "../../base/primitives.js";
import { Recent } from "../../base/recent.js";
import type { Held, Requests, Target } from "../../calls/updating/target.js";
import { Update } from "../../calls/updating/update.js";
import { after } from "../../base/waits/after.js";
import { inTime, type Deadline } from "../../base/waits/deadline.js";
import type { PatchOptions } from "../../options/buckets.js";
import { accepted, pointersOf, refuseValue, refusing, type Place } from "../../calls/values.js";

export type Typed = Pick<Held, "bytes" | "contentType">;

export interface PatchBody {
  readonly bytes: Uint8Array;
  readonly type: PatchType;
  /**
   * Whether the caller has asked for a JSON Merge Patch (the option `mergePatch`). Such a caller knows that `null`
   * removes a field, so error messages need not explain that.
   */
  readonly isExplicit: boolean;
  /** A copy of the program's patch, if the bucket has a schema and the patch has values that JSON converts. */
  readonly given?: unknown;
}

interface SentPatch {
  readonly patch: PatchBody;
  readonly old: Typed | undefined;
  readonly idempotencyKey: string | undefined;
  /**
   * Writes `start`, the stored value (`old`) after the schema has migrated it or added defaults. It is called before
   * the patch is sent, and only if the schema has changed something. The owner does not know the program's schema, and
   * would otherwise apply the patch to `old`.
   */
  readonly storeStart: (start: Typed) => Promise<unknown>;
}

const NO_FIELDS: Typed = { bytes: /* @__PURE__ */ utf8("{}"), contentType: JSON_TYPE };

/**
 * Remembers recent patches with an idempotency key that have passed the schema's validation. If the program repeats
 * such a call, the patch must not be validated again, because the stored value may already contain its result. Each
 * entry is the patch to send if the schema has changed it, and otherwise `true`.
 */
const passed = new Recent<Uint8Array | true>(sharedLimits.clientOwnWritesMax);

/**
 * Applies a patch to the value that was read (`old`), and has the schema validate the result, before the patch is sent
 * to an owner. If the schema migrates `old` or adds defaults to it, that value is stored first (`storeStart`). Returns
 * the patch's bytes to send, with the values as the schema stores them. The check is not atomic with the patch, so
 * another write can come in between. If the patch cannot be applied at all, it is returned unchanged, and the cluster
 * reports the error.
 */
export async function preparePatch<T>(
  place: Place<T>,
  key: Key,
  { patch, old, idempotencyKey, storeStart }: SentPatch,
  deadline: Deadline,
): Promise<Uint8Array> {
  const call =
    idempotencyKey &&
    `${JSON.stringify(idempotencyKey)} ${clusterKeyOf(place, key)} ${base64url(sha256(patch.bytes, 8))}`;
  const known = call && passed.get(call);
  if (known) return known === true ? patch.bytes : known;
  const start = await patchStart(place, patch, old, deadline);
  const result = await checked(place, patch, start, old, deadline);
  if (!result.ok) return patch.bytes;
  const sent = { ...patch, bytes: await refusing(() => result.value.asPatch()) };
  if (start?.isConverted === true) await storeStart(await readableStart(place, sent, start, deadline));
  if (call) passed.set(call, sent.bytes === patch.bytes || sent.bytes);
  return sent.bytes;
}

/**
 * Returns a form of `start` that the schema accepts, so that it can be stored before the patch is sent. `start` is the
 * stored value after the schema's migration, with the defaults that the patch needs. It may lack required fields that
 * only the patch sets. If the schema rejects it, the patch is applied to it here, but without its increments and its
 * changes to sets. The real patch later sets the same fields again, which does no harm.
 */
async function readableStart<T>(place: Place<T>, patch: PatchBody, start: Typed, deadline: Deadline): Promise<Typed> {
  try {
    await accepted(place.codec, start, deadline);
    return start;
  } catch (error) {
    const result = error instanceof ValidationError ? applied(withoutCounting(patch), start) : undefined;
    if (result?.ok !== true) throw error;
    await accepted(place.codec, result.value, deadline);
    return result.value;
  }
}

/**
 * Returns the patch with all increments changed to 0, and with no elements to add or remove. `readableStart` applies it
 * to a value that lacks required fields which only the patch creates, so that the schema accepts that value and it can
 * be stored. The real patch is sent afterwards, so its increments must not be counted here too.
 */
function withoutCounting(patch: PatchBody): PatchBody {
  const parsed = parsePatch(patch.type, textOf(patch.bytes));
  if (!parsed.ok || parsed.patch.type === MERGE_PATCH_TYPE) return patch;
  const body: Record<string, Record<string, Json>> = {};
  for (const each of parsed.patch.operations)
    (body[each.verb] ??= {})[each.path] =
      each.verb === "rename"
        ? pointerOf(each.to)
        : each.verb === "set"
          ? each.value
          : each.verb === "increment"
            ? 0
            : [];
  return { ...patch, bytes: utf8(printJson(body)) };
}

/**
 * Whether the client can apply a patch with these options itself, instead of sending it to an owner. It would run as an
 * `update`, which supports neither `idempotencyKey` nor `expires`.
 */
export function fitsUpdate({ idempotencyKey, expires }: PatchOptions): boolean {
  return idempotencyKey === undefined && expires === undefined;
}

/**
 * Turns a patch into an update that applies it in the client, and writes exactly the value that the schema has
 * validated. If an owner applied the patch instead, another write could come between the validation and the patch, and
 * the result might be invalid.
 */
export function patchAsUpdate<T, Result>(
  place: Target<T>,
  requests: Requests,
  { key, patch, options }: { key: Key; patch: PatchBody; options: PatchOptions },
  deadline: Deadline,
): Update<unknown, Result> {
  const { name, transport, codec, options: defaults } = place;
  let bytes: Uint8Array;
  const change = (old: unknown): unknown =>
    after(patchStart(place, patch, old as Held | undefined, deadline), (start) =>
      after(checked(place, patch, start, old as Held | undefined, deadline), (result) => {
        if (!result.ok) throw errorOf(result.failure);
        ({ bytes } = result.value);
        return result.value.shown;
      }),
    );
  const target: Target<unknown> = {
    name,
    transport,
    codec,
    options: defaults,
    isOfClient: true,
    decoded: (held) => held,
    encoded: () => bytes,
  };
  return new Update(
    target,
    requests,
    key,
    change,
    { explain: options.explain, ifExists: options.ifExists, ttl: options.ttl ?? defaults.ttl },
    deadline,
  );
}

/** `isConverted` says whether the schema has migrated the value or added defaults to it. */
type Start = Typed & Patchable & { readonly isConverted: boolean };

/**
 * Asks the schema for the value to which the patch must be applied: `old`, migrated and with the defaults that the
 * patch needs. A missing value counts as `{}`. Returns undefined without a schema, and for a value that is not JSON.
 */
export function patchStart<T>(
  place: Place<T>,
  patch: PatchBody,
  old: Typed | undefined,
  deadline: Deadline,
): Start | undefined | Promise<Start | undefined> {
  const schema = schemaOf(place.codec);
  if (schema === undefined) return undefined;
  const { bytes, contentType } = old === undefined ? NO_FIELDS : renamedBy(patch, old);
  const parsed = partsOf(patch);
  const given = refusing(() => schema.patchable(bytes, parsed, pointersOf(place, deadline)));
  return after(
    inTime(given, deadline),
    (start) => start && { ...start, contentType, isConverted: start.bytes !== bytes },
  );
}

/** The schema must see a value after the patch's renames, or its default for a new name would be in their way. */
function renamedBy(patch: PatchBody, old: Typed): Typed {
  const parsed = parsePatch(patch.type, textOf(patch.bytes));
  const operations = parsed.ok && parsed.patch.type !== MERGE_PATCH_TYPE ? parsed.patch.operations : [];
  const renames = operations.flatMap((each) =>
    each.verb === "rename" ? [[each.path, pointerOf(each.to)] as const] : [],
  );
  if (renames.length === 0) return old;
  const result = applied({ ...patch, bytes: utf8(printJson({ rename: Object.fromEntries(renames) })) }, old);
  return result.ok ? { ...old, bytes: result.value.bytes } : old;
}

/**
 * Returns the value to apply a patch to. That is `start`, the stored value after the schema has migrated it and added
 * defaults, or if there is no `start`, the stored value `old` itself. For a missing document, `start` is made from `{}`
 * (`NO_FIELDS`). If the schema has added nothing to that, the result is undefined, so the document still counts as
 * missing.
 */
export function startOr(start: Start | undefined, old: Typed | undefined): Typed | undefined {
  return start === undefined || start.bytes === NO_FIELDS.bytes
    ? old
    : { bytes: start.bytes, contentType: start.contentType };
}

/**
 * Applies the patch to `start`, or without that to `old`, and has the schema check the result. It fails if the patch
 * does not fit the value.
 * @throws ValidationError if the schema refuses the result.
 */
function checked<T>(
  place: Place<T>,
  patch: PatchBody,
  start: Start | undefined,
  old: Typed | undefined,
  deadline: Deadline,
): Outcome<Patched> | Promise<Outcome<Patched>> {
  const refuse = (cause: unknown): never => refuseValue(cause, adviceOnNull(patch, cause));
  if (start === undefined) {
    const result = applied(patch, old);
    if (!result.ok) return result;
    return after(accepted(place.codec, result.value, deadline, refuse), (shown) => ({
      ok: true,
      value: { bytes: result.value.bytes, shown, asPatch: () => patch.bytes },
    }));
  }
  try {
    const result = start.apply();
    return result instanceof Promise ? deadline.within("codec", result.catch(refuse)) : result;
  } catch (error) {
    return refuse(error);
  }
}

/**
 * Returns advice to append to a schema's error, if that is about a field which the patch has set to `null`. In a merge
 * patch, `null` removes the field. The schema then only reports that the field is missing, which would puzzle the
 * caller. A caller that has set the option `mergePatch` gets no advice.
 */
function adviceOnNull(patch: PatchBody, cause: unknown): string {
  const names = cause instanceof SchemaIssues ? partsOf(patch).nulls.find((path) => cause.isAbout(path)) : undefined;
  if (names === undefined) return "";
  return `; in a patch, null removes ${names.join(".")}: to store null, patch with ${patchStoringNull(names)}`;
}

function partsOf(patch: PatchBody): ParsedPatch {
  const { type, bytes, isExplicit, given } = patch;
  const assigned: [Pointer, Path][] = [];
  const counted: Pointer[] = [];
  const sets: [Pointer, Path][] = [];
  const objects: Pointer[] = [];
  const nulls: Pointer[] = [];
  const visit = (part: Json | undefined, names: Pointer): void => {
    if (isJsonObject(part)) {
      objects.push(names);
      for (const name of Object.keys(part)) visit(part[name], [...names, name]);
    } else if (part !== null) assigned.push([names, names]);
    else if (!isExplicit) nulls.push(names);
  };
  const parsed = parsePatch(type, textOf(bytes));
  if (parsed.ok && parsed.patch.type !== MERGE_PATCH_TYPE && parsed.patch.initial !== undefined)
    throw new ValidationError(
      "bad-parameter",
      "with a schema, a patch takes no initial: use the option of kv.documents, or defaults",
    );
  if (parsed.ok && parsed.patch.type === MERGE_PATCH_TYPE) visit(parsed.patch.value, []);
  for (const { verb, path, names } of parsed.ok && parsed.patch.type !== MERGE_PATCH_TYPE
    ? parsed.patch.operations
    : []) {
    if (verb === "set") assigned.push([names, [verb, path]]);
    else if (verb !== "rename") counted.push(names);
    if (verb === "add" || verb === "remove") sets.push([names, [verb, path]]);
  }
  const apply = (body: Uint8Array, value: Uint8Array): Outcome<Typed> =>
    applied(
      { ...patch, bytes: body },
      value === NO_FIELDS.bytes ? undefined : { bytes: value, contentType: JSON_TYPE },
    );
  return { bytes, assigned, counted, sets, objects, given, nulls, apply };
}

function applied(patch: PatchBody, old: Typed | undefined): Outcome<Typed> {
  return patchedAsWhole({ patch, old, valueBytesMax: sharedLimits.clientFrameBytesMax }, {
    text: nodeText,
  } as Primitives);
}
