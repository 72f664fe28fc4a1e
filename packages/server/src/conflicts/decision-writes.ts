/** What writing a decision and undoing it share. Their writes have names, by which their versions are recognised later. */
import { conflictStory, peekContext, type KeyState, type Sibling } from "@kvorum/core";
import type { ShownVersion } from "@kvorum/core/checks";
import { valueDocument } from "../values/value-document.js";
import { type KeyWrite, type Name, type NodeKeys } from "./node-keys.js";
import { NodeFailure } from "../base/node-failure.js";

export function decisionWrite(resolution: string): string {
  return `resolve ${resolution}`;
}

/** `at`: the place of the restored version among those that the decision replaced. */
export function undoWrite(resolution: string, at: number): string {
  return `undo ${resolution} ${at}`;
}

/** Returns a function that tells which of the writes with these names made a version; undefined if none did. */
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

/** `leftWith`: the context that a write of a document has returned, in base64url. Its versions may have no names. */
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
 * The versions of a read that a context covers, the oldest first. The read has left out those that had expired; the
 * others count also if they have expired since, so that each keeps its place.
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

/** `expires`: milliseconds since the epoch; null: never; undefined: by the TTL of the bucket. */
export function expiring(expires: number | null | undefined): Pick<KeyWrite, "ttlSeconds" | "expiresAtMs"> {
  return expires === null ? { ttlSeconds: 0 } : { expiresAtMs: expires };
}

/** Runs a step after the request may have changed a key. If it fails, the effect is "unknown", and `state` says what stands. */
export async function afterChanges<T>(state: string, step: Promise<T>): Promise<T> {
  try {
    return await step;
  } catch (error) {
    if (!(error instanceof NodeFailure)) throw error;
    const detail = error.message.startsWith(state) ? error.message : `${state}: ${error.message}`;
    throw new NodeFailure({ ...error.problem, detail, effect: "unknown" });
  }
}

/** Runs a step before the key itself is written. If it fails, the key is unchanged, so the effect is "none". */
export async function unharmed<T>(step: Promise<T>): Promise<T> {
  try {
    return await step;
  } catch (error) {
    if (error instanceof NodeFailure) throw new NodeFailure({ ...error.problem, effect: "none" });
    throw error;
  }
}
