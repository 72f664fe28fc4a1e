/**
 * Decodes a command into one of the four kinds of write in plans.ts, or refuses it. Every write passes here, alone or
 * in a batch, through any API.
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import type { Handled } from "../../base/handled.js";
import { isRegister, SLASH } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { isTableBucket, SYSTEM_BUCKET } from "../../base/names.js";
import { quorumProblem } from "../../base/quorum-arg.js";
import { patchTypes } from "../../merging/values/patch.js";
import type { SentPatch } from "../../merging/write/patching.js";
import { followsRead, isCurrentContext } from "../../versions/context-token.js";
import { parseFollowingContext } from "../../versions/following-context.js";
import { isJsonOrText } from "../../versions/reading/conflict.js";
import type { PutCommand } from "../../wire/messages.js";
import type { DocumentWrite } from "../../wire/put-messages.js";
import type { BucketConfig } from "../api/api.js";
import { isBlindDelete } from "./command-check.js";
import type { DocumentPlan, PatchPlan, PutPlan, RegisterPlan, VersionPlan, WritePlan } from "./plans.js";

/** The fields of a command that only route it to its coordinator. No plan needs them. */
type Routing = "kind" | "id" | "hops" | "explain";
type OfAll =
  | "value"
  | "contentType"
  | "operation"
  | "writer"
  | "ttlSeconds"
  | "expiresAtMs"
  | "ifAbsent"
  | "patch"
  | "resultBytesMax"
  | "isRestored";
type OfAvailable = "context" | "w" | "sloppy" | "changes" | "touch" | "replacesOwn" | "document";
type OfRegisters = "ifMatch" | "ifNoneMatch" | "keepsValue";

export const NO_VERSIONS =
  "only a consistent bucket can honour a condition on the version, and this one is available; there, a write follows a read by its context";

const NEEDS_VERSIONS = fail("bad-parameter", NO_VERSIONS, "none", { reason: "needs-versions" });
const ONLY_PUTS = "only a put can have the condition that the key has no value";

/**
 * Returns the plan for a command. The types list every field of a command and of a bucket's settings, so a new field
 * causes a compile error here until this function handles it.
 */
export function planWrite(
  command: Handled<PutCommand, Routing | OfAll | OfAvailable | OfRegisters>,
  bucket: Handled<
    BucketConfig,
    "n" | "r" | "w" | "conflicts" | "ttl" | "merge" | "changes" | "indexes" | "consistency" | "ordered" | "schema"
  >,
  valueBytesMax: number,
): Outcome<WritePlan> {
  const { id, value, document, patch, ifAbsent, ifMatch, ifNoneMatch, keepsValue } = command;
  const refusal = sizeRefusal(command, valueBytesMax);
  if (refusal !== undefined) return refusal;
  if (isRegister(id)) return registerPlan(command, bucket);
  // An eventually consistent bucket supports only one of the version conditions: a patch or an update may require that
  // the key has a value (`If-Match: *`). All others need a strongly consistent bucket (I382).
  const startsFromValue = patch !== undefined || document?.action === "patch" || document?.action === "update";
  const isHonoured = ifMatch === undefined || (ifMatch === "any" && startsFromValue);
  if (!isHonoured || ifNoneMatch !== undefined || keepsValue === true) return NEEDS_VERSIONS;
  if (document !== undefined) return documentPlan(command, document, bucket);
  if (ifAbsent && (value === undefined || patch !== undefined))
    return fail("bad-parameter", `in an available bucket, ${ONLY_PUTS}`);
  return patch === undefined ? ok(putPlan(command, bucket, valueBytesMax)) : patchPlan(command, bucket);
}

function putPlan(command: PutCommand, bucket: BucketConfig, valueBytesMax: number): PutPlan {
  const { id, value, contentType, context, operation, writer, expiresAtMs, touch, sloppy, ifAbsent } = command;
  const isBlind = isBlindDelete(command);
  const replacesFound = ifAbsent || isBlind || isCurrentContext(context);
  const isOversize = isTooLarge(id, value, valueBytesMax);
  return {
    kind: "put",
    value,
    contentType,
    writer,
    operation,
    mode: bucket.conflicts,
    expiresAtMs,
    ttlSeconds: ttlOf(command, bucket),
    touch,
    // A write that replaces whatever its quorum read finds gets no change record: its client has not seen those values,
    // so no record could say what it has changed in them.
    changes: replacesFound || !keepsRecord(bucket, context.length > 0) ? undefined : changesOf(command),
    followsRead: followsRead(command),
    replacesOwn: command.replacesOwn === true,
    w: command.w ?? bucket.w,
    sloppy,
    ifAbsent,
    isBlindDelete: isBlind,
    // A possible retry must read first too, to look for its first attempt.
    readsFirst: replacesFound || isOversize || operation?.maybeRetry === true,
    replacesFound,
    isOversize,
  };
}

function patchPlan(command: PutCommand, bucket: BucketConfig): Outcome<PatchPlan> {
  const { operation, writer, ttlSeconds, expiresAtMs, sloppy, w = bucket.w } = command;
  const patch = sentPatch(command);
  if (!patch.ok) return patch;
  const r = command.patch?.r ?? bucket.r;
  const ifExists = command.ifMatch === "any";
  return ok({ kind: "patch", patch: patch.value, ifExists, operation, writer, ttlSeconds, expiresAtMs, r, w, sloppy });
}

function documentPlan(command: PutCommand, document: DocumentWrite, bucket: BucketConfig): Outcome<DocumentPlan> {
  const { value, contentType, ifAbsent, ttlSeconds, expiresAtMs, writer, operation, context, sloppy } = command;
  const { action, r, read, only, initial, start, base, attempt, hasLost, isImmediate } = document;
  if (value === undefined || command.patch !== undefined)
    return fail("bad-parameter", "a write of a document has a value, and says itself whether that is a patch");
  if (initial !== undefined && action !== "update" && action !== "patch")
    return fail("bad-parameter", "only an update or a patch can start from an initial value");
  if (ifAbsent && action !== "put") return fail("bad-parameter", ONLY_PUTS);
  const patch = action === "patch" ? sentPatch(command) : undefined;
  if (patch?.ok === false) return patch;
  const following = action === "put" && operation !== undefined ? parseFollowingContext(context) : undefined;
  return ok({
    kind: "document",
    edit: {
      action,
      value,
      contentType,
      ifAbsent,
      ifExists: command.ifMatch === "any",
      isUnnamed: document.isUnnamed,
      ttlSeconds,
      expiresAtMs,
      writer,
      only,
      initial,
      base,
      start,
      operation: operation && { id: operation.id, check: operation.check },
    },
    patch: patch?.value,
    // If an HTTP caller has not said whether this is its update's first attempt (`unknown`), the update must be treated
    // as a possible retry.
    operation: operation && attempt === "unknown" ? { ...operation, maybeRetry: true } : operation,
    judgesAttempt: attempt !== undefined,
    context: following?.token ?? context,
    follows: following?.follows,
    read,
    r,
    w: command.w ?? bucket.w,
    sloppy,
    hasLost: hasLost === true,
    isImmediate: isImmediate === true && action === "update",
  });
}

function registerPlan(command: PutCommand, bucket: BucketConfig): Outcome<RegisterPlan> {
  const { value, contentType, writer, operation, expiresAtMs, ifAbsent, ifMatch, ifNoneMatch } = command;
  const problem = registerProblem(command);
  if (problem !== undefined) return fail("bad-parameter", problem);
  const patch = command.patch && sentPatch(command);
  if (patch?.ok === false) return patch;
  const keepsExpiry = command.ttlSeconds === undefined && expiresAtMs === undefined;
  return ok({
    kind: "register",
    change: patch ? { patch: patch.value, keepsExpiry } : command.keepsValue === true ? "touch" : "set",
    value,
    contentType,
    writer,
    operation,
    expiresAtMs,
    ttlSeconds: ttlOf(command, bucket),
    ifAbsent,
    ifMatch,
    ifNoneMatch,
  });
}

/**
 * Returns a message if the command asks for something that a strongly consistent bucket does not support (I352).
 * `sloppy` is accepted, because it only permits fallbacks, and the bucket uses none. The context `current` is accepted,
 * because every write there replaces the current value.
 */
function registerProblem(command: PutCommand): string | undefined {
  const { value, context, changes, ifMatch, ifNoneMatch } = command;
  if (command.document !== undefined)
    return "documents are the values of an available bucket, and this one is consistent";
  if ((context.length > 0 && !isCurrentContext(context)) || command.replacesOwn === true)
    return "a consistent bucket has versions instead of contexts: make the write conditional on the version that was read";
  if ((changes !== undefined && changes.length > 0) || command.touch !== undefined)
    return "a consistent bucket merges nothing, so a write cannot say what it has changed or repeated";
  if (command.keepsValue === true && value?.length !== 0) return "a write that only sets the expiry has an empty value";
  const listed = Math.max(typeof ifMatch === "object" ? ifMatch.length : 0, ifNoneMatch?.length ?? 0);
  if (listed > limits.conditionVersionsMax)
    return `the condition lists ${listed} versions, and the limit is ${limits.conditionVersionsMax}`;
  return quorumProblem("w", command.w) ?? quorumProblem("r", command.patch?.r);
}

function sentPatch({ contentType, value, touch, keepsValue, resultBytesMax }: PutCommand): Outcome<SentPatch> {
  const type = patchTypes.find((each) => each === contentType);
  if (type === undefined || value === undefined || touch !== undefined || keepsValue === true)
    return fail("bad-parameter", `a patch is ${patchTypes.join(" or ")}`);
  return ok({ type, bytes: value, resultBytesMax });
}

export function ttlOf(
  { value, ttlSeconds, expiresAtMs }: Pick<PutCommand, "value" | "ttlSeconds" | "expiresAtMs">,
  bucket: BucketConfig,
): number | undefined {
  return value === undefined || expiresAtMs !== undefined ? undefined : (ttlSeconds ?? bucket.ttl);
}

/**
 * Whether a new version gets a change record, which tells a later merge what the write has changed. No version does in
 * a last-write-wins bucket.
 *
 * The bucket setting `changes: "off"` turns change records off too, except for a write without a context. Such a write
 * may come from an update that found the key absent, and so had no context to send. If that update counts from 0 to 1,
 * only its change record tells the merge that the 1 is an increment, and not a value that a put has set.
 */
export function keepsRecord({ conflicts, changes }: BucketConfig, hasContext: boolean): boolean {
  return conflicts !== "lww" && (changes !== "off" || !hasContext);
}

function changesOf({ id, value, contentType, context, replacesOwn, changes }: PutCommand): VersionPlan["changes"] {
  if (value === undefined || replacesOwn === true) return undefined;
  if (changes !== undefined) return changes.length > 0 ? changes : undefined;
  return context.length > 0 && isJsonOrText(contentType) && !isOfSystem(id) ? "compare" : undefined;
}

function sizeRefusal(command: PutCommand, valueBytesMax: number): Outcome<never> | undefined {
  const { id, value, changes, document } = command;
  if (value && isTooLarge(id, value, valueBytesMax) && !mayFollowMerge(command, value))
    return tooLarge(value, valueBytesMax);
  const initialBytes = document?.initial?.length ?? 0;
  if (initialBytes > valueBytesMax)
    return fail("too-large", `the initial value is ${initialBytes} bytes, and the limit is ${valueBytesMax}`);
  // `start` holds the document from which the client's edit started in two forms: as stored, and as the client's schema
  // showed it. Each may be a merge of siblings that exceeds the size limit for a value, so four times that limit is
  // allowed.
  if ((document?.start?.length ?? 0) > 4 * valueBytesMax) return tooLarge(document?.start as Uint8Array, valueBytesMax);
  const most = (value?.length ?? 0) + limits.changesBytesBeyondValue;
  if (changes === undefined || changes.length <= most) return undefined;
  return fail("too-large", `the change record is ${changes.length} bytes, and the limit for this value is ${most}`);
}

export function tooLarge({ length }: Uint8Array, bytesMax: number): ReturnType<typeof fail> {
  return fail("too-large", `the value is ${length} bytes, and the limit is ${bytesMax}`);
}

function mayFollowMerge(command: PutCommand, { length }: Uint8Array): boolean {
  if (isRegister(command.id) || length > limits.valueBytesCeiling) return false;
  return command.document === undefined
    ? followsRead(command) && command.patch === undefined
    : command.document.action !== "patch";
}

/**
 * Whether a value is too large for its key. A `valueBytesMax` that the operator has lowered is meant for clients'
 * values, so it has two exceptions. The system bucket keeps the default limit, so that the records for undo and the
 * history still fit. And a table's item may reach `valueBytesCeiling`, because its JSON can be several times DynamoDB's
 * 400 KB.
 */
export function isTooLarge(id: Uint8Array, value: Uint8Array | undefined, valueBytesMax: number): boolean {
  if (value === undefined || value.length <= valueBytesMax) return false;
  if (isOfSystem(id)) return value.length > limits.valueBytesMax;
  return (
    value.length > limits.valueBytesCeiling || !isTableBucket(String.fromCharCode(...id.subarray(0, id.indexOf(SLASH))))
  );
}

const SYSTEM_PREFIX = Array.from(`${SYSTEM_BUCKET}/`, (letter) => letter.charCodeAt(0));

function isOfSystem(id: Uint8Array): boolean {
  return SYSTEM_PREFIX.every((byte, at) => id[at] === byte);
}
