/** How an entrance lets the node name a write (I610). `token` is the name of the sender's token, or empty if it has none. */
import type { ClientPuts } from "../../wire/client-messages.js";
import type { PutCommand, Transact } from "../../wire/messages.js";

export interface Names {
  /** A client has drawn the id, or has hashed its idempotency key. */
  put(token: string, put: PutCommand): PutCommand;
  /** `attempt` is 1 for the first attempt, and undefined if there may have been earlier ones. */
  keyedPut(token: string, put: PutCommand, idempotencyKey: string, attempt: number | undefined): PutCommand;
  puts(token: string, batch: ClientPuts): ClientPuts;
  transaction(token: string, command: Transact): Transact;
}
