/** Decides how a write is done. Every write passes here, alone or in a batch, through whichever door it came. */
import { unreachable } from "../../base/assert.js";
import { fail, reasonTexts, type Failure } from "../../base/failure.js";
import type { Handled } from "../../base/handled.js";
import { isRegister, SLASH } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { isTableBucket, SYSTEM_BUCKET } from "../../base/names.js";
import { quorumProblem, type QuorumArg } from "../../base/quorum-arg.js";
import { followsRead, isCurrentContext } from "../../versions/context-token.js";
import type { ConflictMode } from "../../versions/key-state.js";
import { isJsonOrText } from "../../versions/reading/conflict.js";
import type { PutCommand } from "../../wire/messages.js";
import type { BucketConfig } from "../api/api.js";
import { isBlindDelete } from "./command-check.js";

/** The fields that {@link planWrite} looks at. */
type Deciding = "id" | "value" | "context" | "ifAbsent" | "operation" | "w" | "ttlSeconds" | "expiresAtMs" | "changes";
/** The fields that mean the same on every path. Both ways to compute a state, in writes.ts and fast-writes.ts, must honour each. */
type Carried = "kind" | "contentType" | "writer" | "touch" | "replacesOwn" | "sloppy" | "hops" | "explain";
/** Patches and documents have their own paths (functions/), which take the quorum from the plan. */
type Patching = "patch" | "document";
/** Only a consistent bucket can honour these. */
type OfRegisters = "ifMatch" | "ifNoneMatch" | "keepsValue";

export interface WritePlan {
  /**
   * - `fast`: this node's own copy is enough to make the new version.
   * - `quorum`: the write depends on what a quorum has, so it reads first.
   */
  readonly path: "fast" | "quorum";
  /** Whether the write replaces all that its read finds. */
  readonly replacesFound: boolean;
  /** Whether the value is above the limit. It is then taken only if the key's siblings together are as large (I922). */
  readonly isOversize: boolean;
  /** Whether its context is from a read or an answer that the writer has got. Otherwise it sets its counters (I628). */
  readonly followsRead: boolean;
  readonly w: QuorumArg;
  readonly mode: ConflictMode;
  /** The TTL from which the value's expiry follows, the bucket's if the write has none; undefined if it has no use for one. */
  readonly ttlSeconds: number | undefined;
  /** The version's change record: the one that the write has brought, or `compare` if the coordinator makes it. */
  readonly changes: Uint8Array | "compare" | undefined;
}

/** The write becomes an operation in the queue of a register. */
export interface RegisterPlan extends Pick<WritePlan, "ttlSeconds"> {
  readonly path: "register";
}

export interface RefusedWrite {
  readonly path: "refuse";
  readonly failure: Failure;
}

/** It does not compile if a command or a bucket has a field, or a bucket a mode, that is not named here. */
export function planWrite(
  command: Handled<PutCommand, Deciding | Carried | Patching | OfRegisters>,
  bucket: Handled<
    BucketConfig,
    "n" | "r" | "w" | "conflicts" | "ttl" | "merge" | "changes" | "indexes" | "consistency" | "ordered"
  >,
  valueBytesMax: number,
): WritePlan | RegisterPlan | RefusedWrite {
  const { value, context, ifAbsent, operation, w = bucket.w, expiresAtMs } = command;
  const isOversize = value !== undefined && value.length > valueBytesMax && !hasOwnLimit(command.id, value);
  if (isOversize && !mayFollowMerge(command, value))
    return { path: "refuse", failure: tooLarge(value, valueBytesMax).failure };
  const initialBytes = command.document?.initial?.length ?? 0;
  if (initialBytes > valueBytesMax) {
    const detail = `the initial value is ${initialBytes} bytes, and the limit is ${valueBytesMax}`;
    return { path: "refuse", failure: fail("too-large", detail).failure };
  }
  const changesBytesMax = (value?.length ?? 0) + limits.changesBytesBeyondValue;
  if (command.changes !== undefined && command.changes.length > changesBytesMax) {
    const detail = `the change record is ${command.changes.length} bytes, and the limit for this value is ${changesBytesMax}`;
    return { path: "refuse", failure: fail("too-large", detail).failure };
  }
  const isOfRegister = isRegister(command.id);
  const unmet = documentProblem(command) ?? (isOfRegister ? registerProblem(command) : conditionProblem(command));
  if (unmet !== undefined)
    return { path: "refuse", failure: typeof unmet === "string" ? fail("bad-parameter", unmet).failure : unmet };
  const ttlSeconds = value === undefined || expiresAtMs !== undefined ? undefined : (command.ttlSeconds ?? bucket.ttl);
  if (isOfRegister) return { path: "register", ttlSeconds };
  const mode = bucket.conflicts;
  const changes = keepsRecord(bucket, command) ? changesOf(command) : undefined;
  switch (mode) {
    case "siblings":
    case "lww": {
      const replacesFound = ifAbsent || isBlindDelete(command) || isCurrentContext(context);
      // A retry looks for its first attempt.
      const path = replacesFound || isOversize || operation?.maybeRetry === true ? "quorum" : "fast";
      return { path, replacesFound, isOversize, followsRead: followsRead(command), w, mode, ttlSeconds, changes };
    }
    default:
      return unreachable(mode);
  }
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

/** With `changes: "off"`, only a key's first update may have a record, which tells its counters from those of a put. */
export function keepsRecord({ conflicts, changes }: BucketConfig, { context }: PutCommand): boolean {
  return conflicts !== "lww" && (changes !== "off" || context.length === 0);
}

export const NO_VERSIONS =
  "only a consistent bucket can honour a condition on the version, and this one is available; there, a write follows a read by its context";

const NEEDS_VERSIONS = fail("bad-parameter", NO_VERSIONS, "none", { reason: "needs-versions" }).failure;
const NOT_AN_UPDATE = fail("bad-parameter", reasonTexts["not-an-update"], "none", { reason: "not-an-update" }).failure;

function documentProblem({ id, document, value, patch, ifAbsent }: PutCommand): string | Failure | undefined {
  if (document === undefined) return undefined;
  if (isRegister(id)) return "documents are the values of an available bucket, and this one is consistent";
  if (value === undefined || patch !== undefined)
    return "a write of a document has a value, and says itself whether that is a patch";
  if (document.isRemembered === true && document.action !== "update") return NOT_AN_UPDATE;
  if (document.initial !== undefined && document.action !== "update" && document.action !== "patch")
    return "only an update or a patch can start from an initial value";
  return ifAbsent && document.action !== "put"
    ? "only a put can have the condition that the key has no value"
    : undefined;
}

/** What an available bucket cannot honour (I382). */
function conditionProblem({
  value,
  patch,
  ifAbsent,
  ifMatch,
  ifNoneMatch,
  keepsValue,
}: PutCommand): string | Failure | undefined {
  if (ifMatch !== undefined || ifNoneMatch !== undefined || keepsValue === true) return NEEDS_VERSIONS;
  if (!ifAbsent || (value !== undefined && patch === undefined)) return undefined;
  return "in an available bucket, only a put can have the condition that the key has no value";
}

/**
 * What a consistent bucket cannot honour (I352). `sloppy` only permits fallbacks, and it uses none. The context
 * `current` asks for what every write does there.
 */
function registerProblem(command: PutCommand): string | undefined {
  const { value, context, changes, ifMatch, ifNoneMatch } = command;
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

function changesOf({
  id,
  value,
  contentType,
  context,
  replacesOwn,
  ifAbsent,
  changes,
}: PutCommand): WritePlan["changes"] {
  // These writes replace more than their context covers, so no record could describe them.
  if (value === undefined || replacesOwn === true || ifAbsent || isCurrentContext(context)) return undefined;
  if (changes !== undefined) return changes.length > 0 ? changes : undefined;
  return context.length > 0 && isJsonOrText(contentType) && !isOfSystem(id) ? "compare" : undefined;
}

/** A lower limit is meant for clients' values: the records for undo and the history must still fit. So must a table's item, whose JSON can be several times its 400 KB. */
function hasOwnLimit(id: Uint8Array, value: Uint8Array): boolean {
  if (isOfSystem(id)) return value.length <= limits.valueBytesMax;
  return (
    value.length <= limits.valueBytesCeiling && isTableBucket(String.fromCharCode(...id.subarray(0, id.indexOf(SLASH))))
  );
}

const SYSTEM_PREFIX = Array.from(`${SYSTEM_BUCKET}/`, (letter) => letter.charCodeAt(0));

function isOfSystem(id: Uint8Array): boolean {
  return SYSTEM_PREFIX.every((byte, at) => id[at] === byte);
}
