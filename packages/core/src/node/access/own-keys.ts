/**
 * Idempotency keys belong to the token that sends them: a client that guesses another's key neither disturbs it nor learns of its writes. All entrances
 * share these functions, so each recognises a retry of the others (I348). `caller` is the token's name, or empty if the cluster asks for no token.
 */
import type { Primitives } from "../../base/primitives.js";
import type { PutCommand } from "../../wire/messages.js";
import { callersTag, takesCallersTag } from "../../wire/operation-tag.js";

export function callersKey(caller: string, idempotencyKey: string): string {
  return caller === "" ? idempotencyKey : `${caller}\n${idempotencyKey}`;
}

export function callersPut(primitives: Primitives, caller: string, put: PutCommand): PutCommand {
  if (put.operation === undefined || !takesCallersTag(put)) return put;
  return { ...put, operation: callersTag(primitives, caller, put.operation) };
}

export function callersTransaction<T extends { readonly idempotencyKey?: string | undefined }>(
  caller: string,
  command: T,
): T {
  const { idempotencyKey } = command;
  return idempotencyKey === undefined ? command : { ...command, idempotencyKey: callersKey(caller, idempotencyKey) };
}
