/**
 * Turns a version that a function, such as a patch, has returned into a `WriteOrder`: the instructions from which
 * writes/new-version.ts creates that version and its dot.
 */
import { equalBytes, Writer } from "../../../base/bytes.js";
import { ok, type Outcome } from "../../../base/failure.js";
import { limits } from "../../../base/limits.js";
import type { Primitives } from "../../../base/primitives.js";
import type { FunctionInput, Made, NewVersion } from "../../../merging/write/versions-function.js";
import { newestStamp, type KeyState } from "../../../versions/key-state.js";
import { isOfFunction, isRestoring, marked, type Operation } from "../../../versions/operation.js";
import { touchOf } from "../../../versions/touch.js";
import { encodeVector } from "../../../versions/vector-codec.js";
import { VersionVector } from "../../../versions/version-vector.js";
import { isKnown } from "../../../versions/write.js";
import type { OperationTag } from "../../../wire/messages.js";
import type { FunctionParts } from "../collaborators.js";
import type { VersionPlan } from "../../plans/plans.js";
import { isTooLarge, keepsRecord, tooLarge, ttlOf } from "../../plans/write-plan.js";
import type { WriteOrder } from "../../writes/write-order.js";
import type { Call } from "./call.js";

const NOTHING = new Uint8Array();

/**
 * A function, such as a patch, returns one or more new versions. This builds the instructions for creating one of them.
 * `input` is what the function was given, and `state` is the key's state including the versions that the same call has
 * created so far.
 *
 * One of a call's versions must record the call's operation id, so that a retry is recognized. The caller passes the id
 * as `name` for that version only. If the function has already given the version this id as its `operation`, that is
 * enough. Otherwise the id is added to the version's receipts.
 */
export function orderOf(
  { buckets, primitives, settings }: FunctionParts,
  { request, copies, checksSize }: Call,
  version: NewVersion,
  input: FunctionInput<unknown>,
  state: KeyState,
  { name, passedOnMax }: { readonly name: OperationTag | undefined; readonly passedOnMax: number },
): Outcome<WriteOrder<VersionPlan>> {
  const { value, contentType = "", replaces, expiresAtMs, writer, isTouch = false } = version;
  const { versions, vector } = input;
  const siblings = replaces ? versions.filter(({ dot }) => replaces.vector.covers(dot)) : versions;
  const context = replaces ?? { vector, stamp: newestStamp({ siblings, vector }) };
  const operation = isTouch ? touchOn(primitives, context.vector, value) : version.operation;
  // An undo may exceed the node's size limit, because it only brings back versions that the key has held before.
  const bytesMax = checksSize === true || isRestoring(operation) ? limits.valueBytesCeiling : settings.valueBytesMax;
  if (value !== undefined && isTooLarge(request.key.id, value, bytesMax)) return tooLarge(value, bytesMax);
  const bucket = buckets.configOf(request.key.id);
  const followsRead = !context.vector.isEmpty;
  const isRecorded = value !== undefined && (version.isCopy === true || keepsRecord(bucket, followsRead));
  const own = operation && !isKnown(state, operation) ? operation : undefined;
  const isNamed = own !== undefined && name !== undefined && equalBytes(own.id, name.id);
  const plan: VersionPlan = {
    value,
    contentType: value === undefined ? "" : contentType,
    writer,
    operation: own && { id: own.id, check: own.check, maybeRetry: false },
    receipt: isNamed ? undefined : name,
    passedOnMax,
    mode: bucket.conflicts,
    expiresAtMs,
    ttlSeconds: ttlOf(version, bucket),
    touch: isTouch ? touchOf(siblings.filter(({ deleted }) => !deleted)) : undefined,
    changes: isRecorded && version.changes?.length !== 0 ? version.changes : undefined,
    followsRead,
    replacesOwn: false,
  };
  return ok({ request, plan, context, copies });
}

/**
 * Restores the class of the version vectors in a worker's result. They arrive from the worker's process as plain
 * objects.
 */
export function reviveContexts({ versions }: Made): void {
  for (const { replaces } of versions)
    if (replaces) Object.assign(replaces, { vector: VersionVector.ofLifetimes(replaces.vector.lifetimes) });
}

/**
 * The operation id to store in the version that a call computes from the key's versions `seen`. Two attempts of the
 * call get different ids if they have replaced different versions. With equal ids, one of their two results would be
 * dropped as a duplicate, and the data from the versions that only it had replaced would be lost.
 */
export function attemptOn(
  primitives: Primitives,
  { id, check }: Operation,
  seen: VersionVector,
): Operation | undefined {
  return isOfFunction(check) ? marked({ id, check }, primitives.hash64(bytesOf(primitives, seen)) >> 32n) : undefined;
}

function touchOn(primitives: Primitives, seen: VersionVector, value: Uint8Array = NOTHING): Operation {
  return { id: primitives.keyedHash(NOTHING, bytesOf(primitives, seen)).slice(0, 16), check: primitives.hash64(value) };
}

function bytesOf({ text }: Primitives, vector: VersionVector): Uint8Array {
  const writer = new Writer(text, 64);
  encodeVector(writer, vector);
  return writer.view();
}
