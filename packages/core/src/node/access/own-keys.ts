/** Idempotency keys belong to the token that sends them, as over HTTP. So a retry is recognised at every entrance (I348). */
import type { Primitives } from "../../base/primitives.js";
import type { PutCommand } from "../../wire/messages.js";
import { callersTag, takesCallersTag } from "../../wire/operation-tag.js";

/** `caller`: the token's name, or empty if the cluster asks for no token. */
export function callersPut(primitives: Primitives, caller: string, put: PutCommand): PutCommand {
  if (put.operation === undefined || !takesCallersTag(put)) return put;
  return { ...put, operation: callersTag(primitives, caller, put.operation) };
}

export function callersTransaction<T extends { readonly idempotencyKey?: string | undefined }>(
  caller: string,
  command: T,
): T {
  const { idempotencyKey } = command;
  return caller === "" || idempotencyKey === undefined
    ? command
    : { ...command, idempotencyKey: `${caller}\n${idempotencyKey}` };
}
