/**
 * The cluster knows no schema. So the client applies a patch itself, to the value as a read shows it, and lets the schema see the
 * result before it is written (SPEC, I632, I1190).
 */
import {
  isJsonObject,
  MERGE_PATCH_TYPE,
  parsePatch,
  PATCH_VALUE,
  replacementProblem,
  sharedLimits,
  type Json,
  type Outcome,
  type PatchType,
  type Primitives,
} from "@kvorum/core/client";
import { utf8 } from "#platform";
import type { Pointer } from "../codecs/edits/defaults.js";
import { patchStoringNull, type Patchable, type PatchPaths } from "../codecs/edits/start.js";
import { JSON_TYPE } from "../codecs/json-codec.js";
import { schemaOf } from "../codecs/merge-aids.js";
import { SchemaIssues } from "../codecs/schema.js";
import { errorOf, ValidationError } from "../errors.js";
import { clusterKeyOf, type Key } from "../base/key.js";
import { nodeText, textOf } from "../base/primitives.js";
import { Recent } from "../transports/recent.js";
import type { Held, Requests, Target } from "../updating/target.js";
import { Update } from "../updating/update.js";
import { after } from "../waits/after.js";
import { inTime, type Deadline } from "../waits/deadline.js";
import type { PatchOptions } from "./options.js";
import { accepted, pointersOf, refuseValue, refusing, type Place } from "./values.js";

export type Typed = Pick<Held, "bytes" | "contentType">;

export interface PatchBody {
  readonly bytes: Uint8Array;
  readonly type: PatchType;
  /** It would replace the whole value, which its caller may not know. So it is checked against that value first. */
  readonly isSuspect: boolean;
  /** The caller has asked for a JSON Merge Patch, and so knows that `null` removes a field. */
  readonly isExplicit: boolean;
}

interface SentPatch {
  readonly patch: PatchBody;
  readonly old: Typed | undefined;
  readonly idempotencyKey: string | undefined;
  /** Called if the patch must start from another value than `old`. A read shows the same for both. */
  readonly storeStart: (start: Typed) => Promise<unknown>;
}

const NO_FIELDS: Typed = { bytes: /* @__PURE__ */ utf8("{}"), contentType: JSON_TYPE };

/** The calls with an idempotency key that have passed. A retry would be checked against its own result. */
const passed = new Recent<true>(sharedLimits.clientOwnWritesMax);

/** For a patch that is then sent as it is, so that another write can come between. Other faults are left to the cluster to name. */
export async function preparePatch<T>(
  place: Place<T>,
  key: Key,
  { patch, old, idempotencyKey, storeStart }: SentPatch,
  deadline: Deadline,
): Promise<void> {
  const call = idempotencyKey && `${JSON.stringify(idempotencyKey)} ${clusterKeyOf(place, key)}`;
  if (call && passed.get(call)) return;
  const start = await patchStart(place, patch, old, deadline);
  const result = applied(patch, start ?? old);
  if (!result.ok) return;
  await checked(place, patch, start, result.value, deadline);
  if (start !== undefined && start.bytes !== old?.bytes) await storeStart(start);
  if (call) passed.set(call, true);
}

/** An update has neither of these options. */
export function fitsUpdate({ idempotencyKey, expires }: PatchOptions): boolean {
  return idempotencyKey === undefined && expires === undefined;
}

/** The patch as an update, which writes exactly the value that the schema has seen. */
export function patchAsUpdate<T, Result>(
  place: Target<T>,
  requests: Requests,
  { key, patch, options }: { key: Key; patch: PatchBody; options: PatchOptions },
  deadline: Deadline,
): Update<unknown, Result> {
  const { name, transport, codec, options: defaults } = place;
  let bytes: Uint8Array;
  const change = (old: unknown): unknown =>
    after(patchStart(place, patch, old as Held | undefined, deadline), (start) => {
      const result = applied(patch, start ?? (old as Held | undefined));
      if (!result.ok) throw errorOf(result.failure);
      ({ bytes } = result.value);
      return checked(place, patch, start, result.value, deadline);
    });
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

type Start = Typed & Patchable;

/** Undefined without a schema, if that rejects `old`, or if it has no defaults for a missing value. */
export function patchStart<T>(
  place: Place<T>,
  patch: PatchBody,
  old: Typed | undefined,
  deadline: Deadline,
): Start | undefined | Promise<Start | undefined> {
  const { bytes, contentType } = old ?? NO_FIELDS;
  const given = schemaOf(place.codec)?.patchable(bytes, pathsOf(patch), pointersOf(place, deadline));
  return after(inTime(given, deadline), (start) =>
    start === undefined || start.bytes === NO_FIELDS.bytes ? undefined : { ...start, contentType },
  );
}

function checked<T>(
  place: Place<T>,
  patch: PatchBody,
  start: Start | undefined,
  result: Typed,
  deadline: Deadline,
): T | Promise<T> {
  const refuse = (cause: unknown): never => refuseValue(cause, adviceOnNull(patch, cause));
  return after(accepted(place.codec, result, deadline, refuse), (shown) =>
    after(
      refusing(() => start?.check(result.bytes, shown)),
      () => shown,
    ),
  );
}

/** A schema reports only that the field is missing, which puzzles a caller who has just given it the value `null`. */
function adviceOnNull(patch: PatchBody, cause: unknown): string {
  const names = cause instanceof SchemaIssues ? pathsOf(patch).nulls.find((path) => cause.isAbout(path)) : undefined;
  if (names === undefined) return "";
  return `; in a patch, null removes ${names.join(".")}: to store null, patch with ${patchStoringNull(names)}`;
}

function pathsOf({ type, bytes, isExplicit }: PatchBody): PatchPaths {
  const parsed = parsePatch(type, textOf(bytes));
  if (!parsed.ok) return { changed: [], nulls: [] };
  if (parsed.patch.type !== MERGE_PATCH_TYPE)
    return { changed: parsed.patch.operations.map(({ names }) => names), nulls: [] };
  const [changed, nulls]: [Pointer[], Pointer[]] = [[], []];
  const visit = (part: Json | undefined, names: Pointer): void => {
    if (isJsonObject(part)) for (const name of Object.keys(part)) visit(part[name], [...names, name]);
    else (part !== null ? changed : isExplicit ? [] : nulls).push(names);
  };
  visit(parsed.patch.value, []);
  return { changed, nulls };
}

function applied(patch: PatchBody, old: Typed | undefined): Outcome<Typed> {
  const problem = patch.isSuspect ? replacementProblem(textOf(patch.bytes), old && textOf(old.bytes)) : undefined;
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  return PATCH_VALUE.run({ patch, old, valueBytesMax: sharedLimits.clientFrameBytesMax }, {
    text: nodeText,
  } as Primitives);
}
