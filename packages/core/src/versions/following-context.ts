/**
 * A special context for a document write that builds on the same client's previous write, whose response has not
 * arrived yet. It names that write in place of the context that the response would bring. A client sends it when its
 * web page is about to close, and it cannot wait (I1491; design/formats/key-state.md). Earlier releases refuse it as a
 * bad context.
 */
import { OPERATION_ID_BYTES } from "./operation.js";

/**
 * A client that writes again before it has the response to its previous write sends a special context, which names that
 * previous write ({@link FollowingContext}). This is the first byte of such a context. No ordinary causal context
 * begins with it.
 */
const MARK = 2;
const TOKEN_AT = 1 + OPERATION_ID_BYTES;

/** The context of a write that builds on an earlier write whose response the client has not received yet. */
export interface FollowingContext {
  /**
   * A client may send a write on top of its own previous write of the key, before it has the response to that one. This
   * is the operation id of the previous write.
   */
  readonly follows: Uint8Array;
  /** The last context that the client has received. */
  readonly token: Uint8Array;
}

export function followingContext({ follows, token }: FollowingContext): Uint8Array {
  return Uint8Array.of(MARK, ...follows, ...token);
}

/**
 * A client that sends a write before it has the response to its previous one has no causal context for it yet. It sends
 * a special context instead, which names that previous write. This decodes such a context, and returns undefined for
 * any other kind.
 */
export function parseFollowingContext(context: Uint8Array): FollowingContext | undefined {
  if (context[0] !== MARK || context.length < TOKEN_AT) return undefined;
  return { follows: context.subarray(1, TOKEN_AT), token: context.subarray(TOKEN_AT) };
}
