/**
 * What writing a resolution (a *decision*) and undoing it have in common. Their writes have idempotency keys that are
 * derived from the resolution's ID, by which their versions are recognized later.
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
 * The idempotency key with which an undo restores one version. `at` is that version's index among those that the
 * resolution replaced.
 */
export function undoWrite(resolution: string, at: number): string {
  return `undo ${resolution} ${at}`;
}

/**
 * Returns a function that tells which of the idempotency keys in `writes` created a version: its index, or undefined if
 * none did.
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
 * Returns a test for whether a version was created by one of the idempotency keys in `writes`, or is covered by
 * `leftWith`. That is the context, in base64url, which the write of a document has returned. It is needed because such
 * a write's versions may carry no idempotency key.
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
 * The versions of `state` that `context` covers, oldest first: those that the reader was shown. Versions that have
 * expired since `state` was read still count, so that each version keeps its index.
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
 * Awaits a step that comes after the request may have changed a key. If it fails, the error gets the effect `unknown`,
 * and its message begins with `state`, which says what has been done so far.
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
 * Awaits a step that comes before the key itself is written. If it fails, the key is unchanged, so the error gets the
 * effect `none`.
 */
export async function unharmed<T>(step: Promise<T>): Promise<T> {
  try {
    return await step;
  } catch (error) {
    if (error instanceof NodeFailure) throw new NodeFailure({ ...error.problem, effect: "none" });
    throw error;
  }
}
