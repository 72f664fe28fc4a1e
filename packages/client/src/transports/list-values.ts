/**
 * Lists keys with their values, as `kvorum export` does. It is not a method of `RawClient`, so that programs that do
 * not export need not load this code.
 */
import { decodeState, MalformedError, Reader, valued, type Message } from "@kvorum/core/client";
import { nodeText } from "../base/primitives.js";
import { checked, type RawClient } from "../connection/raw-client.js";
import { RawSibling } from "../base/results/read-result.js";
import type { CallOptions } from "../port/request-options.js";
import { ANY_PARTITION } from "../connection/router.js";
import type { KeyQuery } from "../port/transport.js";

export interface ValuePage {
  /**
   * Decodes the entries of the page. This is a function, so that the caller can request the next page first, and decode
   * while it waits. `value` is undefined for a key that must be read with a get of its own, for example because it has
   * siblings.
   */
  readonly entries: () => { readonly key: string; readonly value: RawSibling | undefined }[];
  readonly cursor: string | undefined;
}

/** Requests one page of a bucket's keys with their values, for `kvorum export`. */
export async function listValues(
  { session }: RawClient,
  bucket: string,
  { prefix, limit, cursor = "" }: KeyQuery,
  options: CallOptions = {},
): Promise<ValuePage> {
  const message = { kind: "client-states", bucket: checked(bucket), prefix, limit, cursor } as const;
  return session.ask({ message, partition: ANY_PARTITION, isRepeatable: true, accept: valuePageOf }, options);
}

function valuePageOf(answer: Message): ValuePage | undefined {
  if (answer.kind !== "client-states-said") return undefined;
  const { keys, cursor } = answer;
  return {
    entries: () => keys.map(({ key, state }) => ({ key, value: onlyValueIn(state) })),
    cursor: cursor || undefined,
  };
}

function onlyValueIn(body: Uint8Array): RawSibling | undefined {
  if (body.length === 0) return undefined;
  try {
    const [only, another] = valued(decodeState(new Reader(nodeText, body)));
    return only === undefined || another !== undefined ? undefined : new RawSibling(only);
  } catch (error) {
    // Return no value for a malformed state. The caller then reads this key with a get of its own, instead of losing
    // the whole page.
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}
