/**
 * Derives a write's operation id from the name of its sender's token and the id that the sender gave (I610). The result
 * is the same in every API, so a retry is recognised wherever it arrives. A client that guesses another client's
 * idempotency key neither disturbs that client's writes nor learns of them. The derivation uses no secret of the
 * cluster, because receipts survive a restore, which changes the cluster's secret.
 */
import { equalBytes } from "../../base/bytes.js";
import { isRegister } from "../../base/key-id.js";
import type { Primitives } from "../../base/primitives.js";
import { scratchFor } from "../../base/scratch.js";
import { isCurrentContext } from "../../versions/context-token.js";
import { followingContext, parseFollowingContext } from "../../versions/following-context.js";
import { OPERATION_CLIENT_BYTES, OPERATION_ID_BYTES } from "../../versions/operation.js";
import type { ClientPuts } from "../../wire/client-messages.js";
import type { OperationTag, PutCommand, Transact } from "../../wire/messages.js";
import { operationTag, operationTagOf, saveIdOf } from "../api/operation-tag.js";
import type { Names } from "../api/names.js";

const NOTHING: Uint8Array = new Uint8Array();

export class WriteNames implements Names {
  /**
   * `#idOf` scopes an operation id to a token by hashing the id's first bytes, `head`. This caches its last result. It
   * often hits, because all operation ids of one client begin with the same bytes, and they arrive in bursts.
   */
  #last = { token: "", head: NOTHING, hash: NOTHING };

  constructor(readonly primitives: Primitives) {}

  put(token: string, put: PutCommand): PutCommand {
    const sent = put.operation;
    if (sent === undefined || token === "") return put;
    const operation = this.#tagOf(token, put, sent);
    return { ...put, operation, context: this.#contextOf(token, put) };
  }

  keyedPut(token: string, put: PutCommand, idempotencyKey: string, attempt: number | undefined): PutCommand {
    // For a write without a causal context, the command line sends the special context `current` ("replace whatever is
    // there"), whereas a program sends none. Compute the write's checksum as if both had sent none, so that a retry
    // through the other interface is recognised as the same write.
    const checked = isPlain(put) && isCurrentContext(put.context) ? { ...put, context: NOTHING } : put;
    const sent = operationTag(this.primitives, idempotencyKey, checked, attempt);
    const operation = this.#tagOf(token, put, sent);
    return { ...put, operation, context: this.#contextOf(token, put) };
  }

  save(token: string, put: PutCommand, readName: string, attempt: number | undefined): PutCommand {
    const operation = operationTagOf(this.primitives, saveIdOf(this.primitives, readName), put, attempt);
    return this.put(token, { ...put, operation });
  }

  puts(token: string, batch: ClientPuts): ClientPuts {
    const entries = batch.entries.map(({ key, value, operationId }) => {
      return { key, value, operationId: this.#idOf(token, operationId, OPERATION_CLIENT_BYTES) };
    });
    return { ...batch, entries };
  }

  transaction(token: string, command: Transact): Transact {
    const { idempotencyKey } = command;
    if (idempotencyKey === undefined || token === "") return command;
    return { ...command, idempotencyKey: `${token}\n${idempotencyKey}` };
  }

  /**
   * Returns the write's causal context. A context may refer to an earlier write by its operation id, if the client
   * builds on that write before it has the response. That id is scoped to the sender's token here, as the earlier
   * write's own id was. So a write can build only on a write that was sent with the same token.
   */
  #contextOf(token: string, { context }: PutCommand): Uint8Array {
    const sent = parseFollowingContext(context);
    if (sent === undefined) return context;
    return followingContext({ follows: this.#idOf(token, sent.follows, OPERATION_CLIENT_BYTES), token: sent.token });
  }

  #tagOf(token: string, put: PutCommand, { id, check, maybeRetry, ageMs }: OperationTag): OperationTag {
    const maskedBytes = isPlain(put) ? OPERATION_CLIENT_BYTES : OPERATION_ID_BYTES;
    return { id: this.#idOf(token, id, maskedBytes), check, maybeRetry, ageMs };
  }

  /**
   * Scopes an operation id to a token, by replacing its first `maskedBytes` bytes with a hash of those bytes and the
   * token's name.
   */
  #idOf(token: string, id: Uint8Array, maskedBytes: number): Uint8Array {
    if (token === "") return id;
    const name = new Uint8Array(id);
    const head = name.slice(0, maskedBytes);
    if (token !== this.#last.token || !equalBytes(head, this.#last.head)) {
      const writer = scratchFor(this.primitives.text);
      writer.string(token);
      writer.raw(head);
      this.#last = { token, head, hash: this.primitives.keyedHash(NOTHING, writer.view()).slice(0, maskedBytes) };
    }
    name.set(this.#last.hash);
    return name;
  }
}

/**
 * Whether the write is a put or delete of an eventually consistent key. Its operation id ends with the client's counter
 * of its writes, and that part must stay readable when the id is scoped to a token. The option `replacesOwn` uses the
 * counter to find and replace the same client's earlier writes.
 */
function isPlain({ id, patch }: PutCommand): boolean {
  return patch === undefined && !isRegister(id);
}
