/** Checks the bucket and key of a command that arrived over the peer protocol. The HTTP interface checks its own. */
import { MalformedError } from "../../base/bytes.js";
import { namesOf, SLASH } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { bucketProblem, contentTypeProblem, keyNamesProblem, writerProblem } from "../../base/names.js";
import { expiresProblem, ttlProblem } from "../../base/ttl.js";
import type { Primitives } from "../../base/primitives.js";
import { isCurrentContext } from "../../versions/context-token.js";
import { parseTouch } from "../../versions/touch.js";
import type { GetCommand, PutCommand } from "../../wire/messages.js";
import { idProblem } from "../rpc/message-check.js";

/**
 * Whether the command is a DELETE without a context (or with the context `current`). It removes whichever versions a
 * quorum of owners has now.
 */
export function isBlindDelete({ value, context }: PutCommand): boolean {
  return value === undefined && (context.length === 0 || isCurrentContext(context));
}

const ID_BYTES_MAX = limits.bucketBytesMax + 3 + limits.orderedKeyBytesMax + limits.sortKeyBytesMax;

/** Returns a message for people that says what is wrong with the command, or undefined if it is valid. */
export function commandProblem(
  primitives: Primitives,
  command: GetCommand | PutCommand,
  isOrdered = false,
): string | undefined {
  if (idProblem(primitives, command.id, isOrdered) !== undefined)
    return namesProblem(primitives, command.id, isOrdered);
  if (command.kind === "get") return undefined;
  const problemOfType = contentTypeProblem(command.contentType);
  if (problemOfType !== undefined) return problemOfType;
  const problemOfWriter = command.writer === undefined ? undefined : writerProblem(command.writer);
  if (problemOfWriter !== undefined) return problemOfWriter;
  const { ttlSeconds, expiresAtMs, value, touch } = command;
  if (touch !== undefined && !isTouch(touch)) return "the touch does not name the versions that it repeats";
  if (ttlSeconds === undefined && expiresAtMs === undefined) return undefined;
  if (value === undefined) return "a tombstone does not expire: a DELETE takes no TTL";
  return expiresAtMs === undefined ? ttlProblem(ttlSeconds as number) : expiresProblem(expiresAtMs);
}

function isTouch(bytes: Uint8Array): boolean {
  try {
    return bytes.length <= limits.vectorBytesMax && !parseTouch(bytes).repeats.isEmpty;
  } catch (error) {
    if (error instanceof MalformedError) return false;
    throw error;
  }
}

/** Explains what is wrong with a key's id, in a message that speaks of the bucket and the key, which users know. */
function namesProblem(primitives: Primitives, id: Uint8Array, isOrdered: boolean): string {
  if (id.length > ID_BYTES_MAX) return `the key's id is ${id.length} bytes, and the limit is ${ID_BYTES_MAX}`;
  if (!id.includes(SLASH)) return "the key's id is not bucket/key";
  const { bucket, key, sort } = namesOf(primitives, id);
  return bucketProblem(bucket) ?? keyNamesProblem({ key, sort }, isOrdered) ?? "the key is not UTF-8";
}
