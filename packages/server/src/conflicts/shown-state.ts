/**
 * The key's state as it was shown to a person. A person takes minutes to resolve a conflict, and meanwhile any write of
 * the document replaces the versions that were shown. So the client gets the encoded state, unless that is too large,
 * and sends it back with the resolution. The resolution's change record can then say exactly what the person has
 * changed, and writes to other paths are not lost (I641).
 */
import { MalformedError, limits, peekContext, type KeyState } from "@kvorum/core";
import { NodeFailure } from "../base/node-failure.js";
import type { NodeKeys } from "./node-keys.js";

export function returnable(body: Uint8Array): Uint8Array | undefined {
  return body.length <= limits.shownStateBytesMax ? body : undefined;
}

/**
 * Decodes a key's state that a client was given with a conflict, and has sent back with its resolution to show which
 * versions the person saw.
 * @throws NodeFailure unless `body` is a state with at least one version, and `context` covers all of them
 */
export function returnedState(keys: NodeKeys, body: Uint8Array, context: Uint8Array): KeyState {
  try {
    const state = keys.stateOf(body);
    const seen = peekContext(keys.primitives.text, context)?.vector;
    if (state.siblings.length > 0 && state.siblings.every(({ dot }) => seen?.covers(dot))) return state;
  } catch (error) {
    if (!(error instanceof MalformedError)) throw error;
  }
  const detail = '"state" is not the one that came with this context; read the conflict again';
  throw new NodeFailure({ code: "bad-parameter", detail, effect: "none" });
}
