/**
 * Lets an API derive the operation IDs by which retries of writes are recognized. The same token and idempotency key
 * identify the same write in every API (I610). In all methods, `token` is the name of the sender's access token, or
 * empty if it has none.
 */
import type { ClientPuts } from "../../wire/client-messages.js";
import type { PutCommand, Transact } from "../../wire/messages.js";

export interface Names {
  /**
   * Scopes a put's operation ID to the sender's token. The command already has an ID, which the client generated at
   * random or hashed from its idempotency key.
   */
  put(token: string, put: PutCommand): PutCommand;
  /**
   * Gives a put an operation ID that is derived from `idempotencyKey` and from `token`, the name of the sender's access
   * token. `attempt` is 1 for the first attempt, and undefined if there may have been earlier ones.
   */
  keyedPut(token: string, put: PutCommand, idempotencyKey: string, attempt: number | undefined): PutCommand;
  /** Like `keyedPut`, for a write of a document that is identified by the name of its read. */
  save(token: string, put: PutCommand, readName: string, attempt: number | undefined): PutCommand;
  puts(token: string, batch: ClientPuts): ClientPuts;
  transaction(token: string, command: Transact): Transact;
}
