/** Turns a version that a function has made into the put that creates it. */
import { assert } from "../../../base/assert.js";
import { Writer } from "../../../base/bytes.js";
import { ok, type Outcome } from "../../../base/failure.js";
import { limits } from "../../../base/limits.js";
import type { Primitives } from "../../../base/primitives.js";
import type { FunctionInput, Made, NewVersion } from "../../../merging/versions-function.js";
import { CURRENT_CONTEXT } from "../../../versions/context-token.js";
import { newestStamp, type KeyState } from "../../../versions/key-state.js";
import { isOfFunction, isRestoring, marked, type Operation } from "../../../versions/operation.js";
import { touchOf } from "../../../versions/touch.js";
import { encodeVector } from "../../../versions/vector-codec.js";
import { VersionVector } from "../../../versions/version-vector.js";
import { isKnown } from "../../../versions/write.js";
import type { PutCommand } from "../../../wire/messages.js";
import type { FunctionParts } from "../collaborators.js";
import { keepsRecord, planWrite } from "../write-plan.js";
import type { WriteOrder } from "../writes.js";
import type { Call } from "./call.js";

const NOTHING = new Uint8Array();

/** `input`: what the function was given. `state` also has the call's earlier versions. */
export function orderOf(
  { buckets, primitives, settings }: FunctionParts,
  { request, w, sloppy, copies, checksSize }: Call,
  version: NewVersion,
  input: FunctionInput<unknown>,
  state: KeyState,
): Outcome<WriteOrder> {
  const { value, contentType = "", replaces, expiresAtMs, ttlSeconds, writer, isTouch = false } = version;
  const { versions, vector } = input;
  const siblings = replaces ? versions.filter(({ dot }) => replaces.vector.covers(dot)) : versions;
  const context = replaces ?? { vector, stamp: newestStamp({ siblings, vector }) };
  const operation = isTouch ? touchOn(primitives, context.vector, value) : version.operation;
  const command: PutCommand = {
    kind: "put",
    id: request.key.id,
    value,
    contentType: value === undefined ? "" : contentType,
    ttlSeconds,
    expiresAtMs,
    context: context.vector.isEmpty ? NOTHING : CURRENT_CONTEXT,
    w,
    sloppy,
    ifAbsent: false,
    operation: operation && !isKnown(state, operation) ? { ...operation, maybeRetry: false } : undefined,
    writer,
    touch: isTouch ? touchOf(siblings.filter(({ deleted }) => !deleted)) : undefined,
    hops: 0,
  };
  const bucket = buckets.configOf(command.id);
  // An undo brings back versions that the key has held.
  const mayBeLarger = checksSize === true || isRestoring(operation);
  const plan = planWrite(command, bucket, mayBeLarger ? limits.valueBytesCeiling : settings.valueBytesMax);
  if (plan.path === "refuse") return { ok: false, failure: plan.failure };
  assert(plan.path !== "register", "a register has no siblings");
  const isRecorded = value !== undefined && (version.isCopy === true || keepsRecord(bucket, command));
  const changes = isRecorded && version.changes?.length !== 0 ? version.changes : undefined;
  return ok({ request, command, context, plan: { ...plan, changes, followsRead: !context.vector.isEmpty }, copies });
}

/** A worker's answer has the fields of a version vector, but not its class. */
export function reviveContexts({ versions }: Made): void {
  for (const { replaces } of versions)
    if (replaces) Object.assign(replaces, { vector: VersionVector.ofLifetimes(replaces.vector.lifetimes) });
}

/** Attempts that have replaced different versions are different writes: removing one of them would lose what it has replaced. */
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
