/**
 * The context of a write of a document that is sent before the response to the write that it edits, because its page is about to end
 * (SPEC, I1491; docs/formats/key-state.md). Earlier releases refuse it as a bad context.
 */
import { OPERATION_ID_BYTES } from "./operation.js";

/** No sealed context begins with this byte. */
const MARK = 2;
const TOKEN_AT = 1 + OPERATION_ID_BYTES;

export interface FollowingContext {
  /** The operation id of the earlier write. */
  readonly follows: Uint8Array;
  /** The last context that the client has received. */
  readonly token: Uint8Array;
}

export function followingContext({ follows, token }: FollowingContext): Uint8Array {
  return Uint8Array.of(MARK, ...follows, ...token);
}

/** Undefined for any other context. */
export function parseFollowingContext(context: Uint8Array): FollowingContext | undefined {
  if (context[0] !== MARK || context.length < TOKEN_AT) return undefined;
  return { follows: context.subarray(1, TOKEN_AT), token: context.subarray(TOKEN_AT) };
}
