/** Sends many puts in one message, a batch. `putMany` and `kvorum import` both use it (decision 36). */
import type { ClientPuts, ClientPutsSaid, Message } from "@kvorum/core/client";
import type { ClientSession } from "./client-session.js";
import type { CallOptions } from "../port/request-options.js";

/** The largest value that is sent in a batch, one message with many puts. Larger values gain little from batching. */
export const VALUE_BYTES_MAX = 16 * 1024;
/** Once a batch of puts has reached this size, no further value is added to it. */
export const BATCH_BYTES_MAX = 256 * 1024;

/**
 * Sends a batch of puts in one message, preferably to an owner of `partition`. The response says of each value whether
 * it was `stored`, was not written and must be sent as a single put (`alone`), or may have been written (`unknown`). A
 * batch that may have been written is never sent again as a whole. Its message cannot be marked as a retry, so a member
 * would not look for the earlier attempt.
 */
export function askPuts(
  session: ClientSession,
  partition: number,
  batch: Omit<ClientPuts, "kind" | "writer">,
  options: CallOptions,
): Promise<ClientPutsSaid> {
  const message: ClientPuts = { kind: "client-puts", writer: session.writer ?? "", ...batch };
  const accept = (answer: Message): ClientPutsSaid | undefined =>
    answer.kind === "client-puts-said" && answer.results.length === batch.entries.length ? answer : undefined;
  return session.ask({ message, partition, isRepeatable: false, accept }, options);
}
