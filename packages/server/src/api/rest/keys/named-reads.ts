/**
 * Puts a random *read name* before the causal context of a document that the API returns, and removes it when the
 * context comes back. If the PUT that is based on that read has no idempotency key, the name serves as one, so that a
 * resend applies only once (decision 109).
 */
import {
  contextText,
  newReadName,
  READ_NAME_CHARS,
  readKinds,
  readNameIn,
  type ReadKind,
} from "@kvorum/client/internal";
import { peekLive, Reader, type Got } from "@kvorum/core";
import type { RestContext } from "../exchange.js";

const NAME_BYTES = (READ_NAME_CHARS * 3) / 4;

/**
 * Puts a new random prefix before the causal context `token`. The client sends it back with its next write, so that a
 * resend of that write can be recognized. No prefix is added to an empty context, as in a strongly consistent bucket.
 */
export function namedContext(token: Uint8Array, kind: ReadKind): Uint8Array {
  return token.length === 0 ? token : Buffer.concat([Buffer.from(newReadName(kind), "base64url"), token]);
}

export function kindOfRead({ primitives }: RestContext, { body }: Got): ReadKind {
  const hasValue = body.length > 0 && peekLive(new Reader(primitives.text, body)).valued > 0;
  return hasValue ? readKinds.value : readKinds.nothing;
}

export function namedRead(api: RestContext, got: Got): Got {
  return got.context.length === 0 ? got : { ...got, context: namedContext(got.context, kindOfRead(api, got)) };
}

/**
 * Splits a context that a client has sent into the causal context itself (`token`) and its random prefix, if it has one
 * (`readName`). The API adds that prefix when a document is read, so that it recognizes a resend of the write that
 * follows.
 */
export function splitContext(context: Uint8Array): {
  readonly readName: string | undefined;
  readonly token: Uint8Array;
} {
  const readName = context.length < NAME_BYTES ? undefined : readNameIn(contextText(context.subarray(0, NAME_BYTES)));
  return { readName, token: readName === undefined ? context : context.subarray(NAME_BYTES) };
}
