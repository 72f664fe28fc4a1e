/** Sends many values in one message. `putMany` and `kvorum import` both do that (decision 36). */
import type { ClientPuts, ClientPutsSaid, Message } from "@kvorum/core/client";
import type { ClientSession } from "../connection/client-session.js";
import type { CallOptions } from "../connection/request-options.js";

/** Larger values gain nothing in a batch. */
export const VALUE_BYTES_MAX = 16 * 1024;
/** A batch of this size takes no further value. */
export const BATCH_BYTES_MAX = 256 * 1024;

/**
 * Asks an owner of `partition`. The results say which values need a put of their own. The message is never repeated,
 * because a member can't tell a repeated batch from a new one.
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
