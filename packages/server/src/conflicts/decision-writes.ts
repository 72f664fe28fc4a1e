/**
 * What writing a conflict's resolution (a *decision*) and undoing it have in common. Their writes normally have
 * idempotency keys that are derived from the resolution's ID, by which their versions are recognized later.
 */
import { conflictStory, peekContext, type KeyState, type Sibling } from "@kvorum/core";
import type { ShownVersion } from "@kvorum/core/checks";
import { valueDocument } from "../values/value-document.js";
import { type KeyWrite, type Name, type NodeKeys } from "./node-keys.js";
import { NodeFailure } from "../base/node-failure.js";

export function decisionWrite(resolution: string): string {
  return `resolve ${resolution}`;
}

/**
 * The idempotency key with which the undo of a conflict's resolution restores one version. `resolution` is the
 * resolution's ID. `at` numbers the restored version, normally by its index among those that the resolution replaced.
 */
export function undoWrite(resolution: string, at: number): string {
  return `undo ${resolution} ${at}`;
}

/**
 * Returns a function that tells which of the idempotency keys in `writes` created a version: its index, or undefined if
 * none did. By this, the versions that a resolution or its undo has written are told from those of other writers.
 */
export function writeAmong(
  keys: NodeKeys,
  name: Name,
  writes: readonly string[],
): (version: Sibling) => number | undefined {
  const nothing = new Uint8Array();
  const { node } = keys;
  const { id } = keys.keyOf(name);
  const write = { id, value: nothing, contentType: "", context: nothing, w: undefined, sloppy: true, ifAbsent: false };
  const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
  const places = new Map(writes.map((each, at) => [hex(node.operationOf(each, { ...write, hops: 0 }).id), at]));
  return ({ operation }) => operation && places.get(hex(operation.id));
}

/**
 * Returns a test for whether a version stems from certain writes of the key, such as a resolution and its undo. It does
 * if one of the idempotency keys in `writes` created it, or if `leftWith` covers it. `leftWith` is the context, in
 * base64url, that such a write has returned if it was the edit of a document, whose versions may carry no idempotency
 * key.
 */
export function isWrittenBy(
  keys: NodeKeys,
  name: Name,
  writes: readonly string[],
  leftWith?: string,
): (version: Sibling) => boolean {
  const placeOf = writeAmong(keys, name, writes);
  const left =
    leftWith === undefined ? undefined : peekContext(keys.primitives.text, Buffer.from(leftWith, "base64url"));
  return (version) => placeOf(version) !== undefined || left?.vector.covers(version.dot) === true;
}

/**
 * The versions of `state` that `context` covers, oldest first: those that were shown to the person who read that
 * context. A delete is included only if it conflicts with one of the values. Expiry is ignored, so that the same state
 * always gives the same list: an undo identifies the versions by their indexes in it.
 * @throws NodeFailure if the context is invalid
 */
export function shownIn(keys: NodeKeys, bucket: string, state: KeyState, context: Uint8Array): readonly Sibling[] {
  if (context.length === 0) return [];
  const seen = peekContext(keys.primitives.text, context);
  if (seen === undefined) {
    const detail = "the context did not come from a read of this key; read the key again";
    throw new NodeFailure({ code: "bad-context", detail, effect: "none" });
  }
  const siblings = state.siblings.filter(({ dot }) => seen.vector.covers(dot));
  return conflictStory(bucket, { ...state, siblings }, 0).versions;
}

export function shownVersion({ value, contentType, expiresAtMs, deleted }: Sibling): ShownVersion {
  return { ...valueDocument(value), contentType, expires: expiresAtMs, deleted };
}

/**
 * Turns an expiry into the fields of a write. `expires` is in milliseconds since the epoch; null means never, and
 * undefined applies the bucket's TTL.
 */
export function expiring(expires: number | null | undefined): Pick<KeyWrite, "ttlSeconds" | "expiresAtMs"> {
  return expires === null ? { ttlSeconds: 0 } : { expiresAtMs: expires };
}

/**
 * Awaits a step that runs after the request may already have changed a key. If the step fails with a `NodeFailure`, the
 * error gets the effect `unknown`, so that the client does not conclude that nothing was written. Its message then
 * begins with `state`, a text that says what has been done so far.
 */
export async function afterChanges<T>(state: string, step: Promise<T>): Promise<T> {
  try {
    return await step;
  } catch (error) {
    if (!(error instanceof NodeFailure)) throw error;
    const detail = error.message.startsWith(state) ? error.message : `${state}: ${error.message}`;
    throw new NodeFailure({ ...error.problem, detail, effect: "unknown" });
  }
}

/**
 * Awaits a step that prepares the write of a user's key, such as storing the data for its undo. If the step fails with
 * a `NodeFailure`, that key is still unchanged, so the error gets the effect `none`, whatever the step itself may have
 * written.
 */
export async function unharmed<T>(step: Promise<T>): Promise<T> {
  try {
    return await step;
  } catch (error) {
    if (error instanceof NodeFailure) throw new NodeFailure({ ...error.problem, effect: "none" });
    throw error;
  }
}
