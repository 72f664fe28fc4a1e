/**
 * A special context for a document write that builds on the same client's previous write, whose response has not
 * arrived yet. It names that write in place of the context that the response would bring. A client sends it when its
 * web page is about to close, and it cannot wait (I1491; docs/formats/key-state.md). Earlier releases refuse it as a
 * bad context.
 */
import { OPERATION_ID_BYTES } from "./operation.js";

/** The first byte of a {@link FollowingContext} in encoded form. No ordinary context token begins with it. */
const MARK = 2;
const TOKEN_AT = 1 + OPERATION_ID_BYTES;

/** The context of a write that builds on an earlier write whose response the client has not received yet. */
export interface FollowingContext {
  /** The operation id of the earlier write. */
  readonly follows: Uint8Array;
  /** The last context that the client has received. */
  readonly token: Uint8Array;
}

export function followingContext({ follows, token }: FollowingContext): Uint8Array {
  return Uint8Array.of(MARK, ...follows, ...token);
}

/** Decodes what {@link followingContext} has encoded. Returns undefined for any other kind of context. */
export function parseFollowingContext(context: Uint8Array): FollowingContext | undefined {
  if (context[0] !== MARK || context.length < TOKEN_AT) return undefined;
  return { follows: context.subarray(1, TOKEN_AT), token: context.subarray(TOKEN_AT) };
}
