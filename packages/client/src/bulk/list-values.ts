/** Lists keys with their values, as `kvorum export` does. Separate from RawClient, so that other programs need not load it. */
import { decodeState, MalformedError, Reader, valued, type Message } from "@kvorum/core/client";
import { nodeText } from "../base/primitives.js";
import { checked, type RawClient } from "../connection/raw-client.js";
import { RawSibling } from "../results/read-result.js";
import type { CallOptions } from "../connection/request-options.js";
import { ANY_PARTITION } from "../connection/router.js";
import type { KeyQuery } from "../transports/transport.js";

export interface ValuePage {
  /**
   * Decodes the values of the page, so that the caller can ask for the next page first. `value` is undefined for a key that must be read alone, because it has
   * siblings, for example.
   */
  readonly entries: () => { readonly key: string; readonly value: RawSibling | undefined }[];
  readonly cursor: string | undefined;
}

/** Lists keys with their states. */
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
    // A read of the key alone says which member sent a state that can't be decoded.
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}
