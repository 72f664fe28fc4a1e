/**
 * JSON documents that the nodes store about conflicts, such as the history of resolutions. They are ordinary keys in
 * the cluster's internal bucket, and so are replicated and repaired like any other. If two nodes change one at the same
 * time, it has siblings, which each reader merges until the next change replaces them.
 */
import { SYSTEM_BUCKET, live } from "@kvorum/core";
import type { z } from "zod";
import type { Name, NodeKeys } from "./node-keys.js";

export interface DocumentKind<T> {
  readonly empty: T;
  /**
   * Validates a stored document; one that fails counts as missing. The schema should accept unknown fields, which later
   * releases may add.
   */
  readonly schema: z.ZodType<T>;
  /**
   * Combines two versions of the document that nodes have written concurrently. It must be commutative, associative and
   * idempotent, because siblings are merged in any order.
   */
  merge(a: T, b: T): T;
}

interface Found<T> {
  readonly value: T;
  readonly context: Uint8Array;
}

const utf8 = new TextDecoder();

export async function readDocument<T>(keys: NodeKeys, name: string, kind: DocumentKind<T>): Promise<Found<T>> {
  const { state, context } = await keys.read(at(name));
  const versions = live(state, keys.nowMs()).flatMap(({ value }) => parsed(kind.schema, value) ?? []);
  return { value: versions.reduce((a, b) => kind.merge(a, b), kind.empty), context };
}

/**
 * Parses one of the JSON documents that the nodes store about conflicts, such as the history of resolutions. Returns it
 * in a list of one, or undefined if it is invalid, so that it counts as missing. A bad document must not break the work
 * on conflicts: clients of a cluster without tokens can overwrite these documents, and so can a faulty member in any
 * cluster.
 */
export function parsed<T>(schema: z.ZodType<T>, value: Uint8Array): [T] | undefined {
  try {
    return [schema.parse(JSON.parse(utf8.decode(value)))];
  } catch {
    return undefined;
  }
}

/**
 * Reads one of the nodes' internal JSON documents, and replaces it by the result of `change.to`. Nothing is written if
 * that returns its argument. With a `ttlSeconds` of 0, the document never expires.
 */
export async function changeDocument<T>(
  keys: NodeKeys,
  name: string,
  kind: DocumentKind<T>,
  change: { readonly ttlSeconds: number; readonly to: (value: T) => T },
): Promise<T> {
  const { value: before, context } = await readDocument(keys, name, kind);
  const after = change.to(before);
  if (after === before) return before;
  const value = new TextEncoder().encode(JSON.stringify(after));
  await keys.write(at(name), { value, contentType: "application/json", context, ttlSeconds: change.ttlSeconds });
  return after;
}

function at(key: string): Name {
  return { bucket: SYSTEM_BUCKET, key };
}
